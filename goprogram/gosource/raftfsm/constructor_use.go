package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// dependence is an argument of the constructor on which the results of entries depend. Tests give all machines the
// same, but a server may pass each replica its own, such as its ID.
type dependence struct {
	// name is that of a parameter, or of a field in it, as in config.ID.
	name string
	use  effects.Use
}

// dependences returns those of the machine, in the order of the parameters.
// It misses values that pass through channels, package variables, options or most libraries.
func (r *replicated) dependences() (found []dependence) {
	s, constructor := r.source, r.realConstructor()
	if constructor == nil {
		return nil
	}

	tracker := s.Whole().NewTracker(r.isState)
	for i, param := range slices.Collect(constructor.Signature().Params().Variables()) {
		for _, fields := range s.plainParts(param.Type(), configDepth) {
			d := dependence{name: param.Name()}
			for _, f := range fields {
				d.name += "." + f.Name()
			}
			for _, place := range tracker.Kept(s.FuncDecl(constructor), effects.Argument{Param: i, Fields: fields}) {
				d.use = max(d.use, r.useOf(tracker, place))
			}
			if d.use != effects.Unused {
				found = append(found, d)
			}
		}
	}
	return found
}

// useOf returns what entries do with the value at a place in the machine.
func (r *replicated) useOf(tracker *effects.Tracker, place []*types.Var) (use effects.Use) {
	if r.written[place[len(place)-1]] { // it is the first value of some state, or a part of a store that was passed in
		return effects.Unused
	}

	// A field that no snapshot can hold, such as the path of an item's file, may rightly differ between replicas.
	isVisible := func(f *types.Var) bool { return r.saved[f] || f.Exported() }
	for _, method := range []*types.Func{r.Apply, r.ApplyBatch} {
		if decl := r.source.FuncDecl(method); decl != nil {
			use = max(use, tracker.UseOf(decl, place, isVisible))
		}
	}

	// The receiver of a promoted Apply is an embedded field.
	if place[0].Embedded() && len(place) > 1 {
		use = max(use, r.useOf(tracker, place[1:]))
	}
	return use
}

// realConstructor returns the constructor that a server would call, or nil. For Function, it is the nearest that this
// calls outside the tests.
func (m *Machine) realConstructor() *types.Func {
	s, all := m.source, m.allConstructors()
	for _, n := range s.Reach(m.Constructor) {
		if decl, ok := n.(*ast.FuncDecl); ok && decl.Body != nil && !s.IsTest(decl.Pos()) {
			if fn := s.Info.Defs[decl.Name].(*types.Func); slices.Contains(all, fn) {
				return fn
			}
		}
	}
	return nil
}

// configDepth limits the nesting of structs in a configuration.
const configDepth = 2

// plainParts returns the lists of fields that lead from a t to strings, numbers, and lists of those.
func (s *Source) plainParts(t types.Type, depth int) (parts [][]*types.Var) {
	within := gotypes.WithElements(t)
	if gotypes.IsBasicWith(within[len(within)-1], types.IsString|types.IsNumeric) && mayHoldState(t) {
		return [][]*types.Var{nil}
	}
	if depth == 0 || !mayHoldState(t) {
		return nil
	}

	for _, f := range gotypes.Fields(gotypes.WithoutPointer(t)) {
		if f.Exported() || s.Owns(f.Pkg()) {
			for _, rest := range s.plainParts(f.Type(), depth-1) {
				parts = append(parts, append([]*types.Var{f.Origin()}, rest...))
			}
		}
	}
	return parts
}
