package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// argumentUse is an argument of the constructor on which the results of entries depend. Tests give all machines the
// same value, but a server may pass each replica its own, such as its ID. The replicas would then diverge.
type argumentUse struct {
	// name is the name of the parameter, or of a field in it, as in config.ID.
	name string
	// use is the strongest use that Apply or ApplyBatch makes of the value.
	use effects.Use
}

// argumentUses returns the arguments that entries depend on, in the order of the parameters. It follows each into the
// fields where the constructor stores it, and from there through Apply. It misses values that pass through channels,
// package variables, options or most libraries.
func (r *replicatedState) argumentUses() (found []argumentUse) {
	s, constructor := r.source, r.realConstructor()
	if constructor == nil {
		return nil
	}

	tracker := s.Whole().NewTracker(r.isState)
	for i, param := range slices.Collect(constructor.Signature().Params().Variables()) {
		for _, fields := range s.scalarFields(param.Type(), configDepth) {
			arg := argumentUse{name: param.Name()}
			for _, f := range fields {
				arg.name += "." + f.Name()
			}
			for _, place := range tracker.Kept(s.FuncDecl(constructor), effects.Argument{Param: i, Fields: fields}) {
				arg.use = max(arg.use, r.useOf(tracker, place))
			}
			if arg.use != effects.Unused {
				found = append(found, arg)
			}
		}
	}
	return found
}

// useOf returns what entries do with the value at a place in the machine.
func (r *replicatedState) useOf(tracker *effects.Tracker, place []*types.Var) (use effects.Use) {
	// If entries write the field, the argument is the initial value of some state, or a part of a store that was
	// passed in.
	if r.written[place[len(place)-1]] {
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

// realConstructor returns the constructor that a server would call, or nil. If lockstepFSM creates the machine, that is
// the first constructor outside the tests that lockstepFSM reaches.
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

// scalarFields returns the paths of fields that lead from a t to strings, numbers, and collections of those. If t is
// itself such a type, the result is one empty path.
func (s *Source) scalarFields(t types.Type, depth int) (parts [][]*types.Var) {
	within := gotypes.WithElements(t)
	if gotypes.IsBasicWith(within[len(within)-1], types.IsString|types.IsNumeric) && mayHoldState(t) {
		return [][]*types.Var{nil}
	}
	if depth == 0 || !mayHoldState(t) {
		return nil
	}

	for _, f := range gotypes.Fields(gotypes.WithoutPointer(t)) {
		if f.Exported() || s.Owns(f.Pkg()) {
			for _, rest := range s.scalarFields(f.Type(), depth-1) {
				parts = append(parts, append([]*types.Var{f.Origin()}, rest...))
			}
		}
	}
	return parts
}
