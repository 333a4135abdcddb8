package raftfsm

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// replicated is the part of a machine that must be equal on all replicas, as far as the source shows it. Its methods
// find the ways in which replicas may diverge although no test does. They accuse the user's code, so they need a write
// that is at least effects.Likely, and find nothing if the effects are unknown.
type replicated struct {
	*Machine
	// written has the fields that entries or Restore write, and saved those that snapshots read. None is local.
	written, saved map[*types.Var]bool
	// isState reports whether a field is replicated if an entry writes it.
	isState effects.State
}

// replicated returns that part of m. isLocal is as for IsGetter.
func (m *Machine) replicated(isLocal func(types.Object) bool) *replicated {
	s := m.source
	r := &replicated{Machine: m, written: map[*types.Var]bool{}, saved: map[*types.Var]bool{}}
	mayBeState := func(f *types.Var) bool { return !isLocal(f) && m.mayReplicate(f.Type()) }

	for _, f := range m.savedFields() {
		r.saved[f] = mayBeState(f)
	}

	// Apply also removes the watchers that it has notified.
	known := maps.Clone(r.saved)
	r.isState = func(f *types.Var) bool {
		if _, isKnown := known[f]; !isKnown {
			known[f] = mayBeState(f) && !canNotify(f.Type())
		}
		return known[f]
	}

	for _, method := range []*types.Func{m.Apply, m.ApplyBatch, m.Restore} {
		if decl := s.FuncDecl(method); decl != nil {
			fields, _ := s.Whole().WrittenFields(decl, r.isState)
			for _, f := range fields {
				r.written[f] = true
			}
		}
	}
	return r
}

func (r *replicated) has(f *types.Var) bool { return r.written[f] || r.saved[f] }

// mayReplicate reports whether t, and each type of its elements, may hold state and is not Raft itself.
func (m *Machine) mayReplicate(t types.Type) bool {
	return !slices.ContainsFunc(gotypes.WithElements(t), func(t types.Type) bool {
		return !mayHoldState(t) || gotypes.IsNamed(t, m.log.Obj().Pkg().Path(), "Raft")
	})
}

// savedFields returns the fields that Snapshot and Persist mention, and those that a codec may encode for them.
func (m *Machine) savedFields() (fields []*types.Var) {
	s := m.source
	code := s.reachWith(s.Reach(m.Constructor), m.Snapshot, gotypes.Method(resultOf(m.Snapshot), "Persist"))
	for _, o := range s.Uses(code...) {
		if v, ok := o.(*types.Var); ok && v.IsField() {
			fields = append(fields, v.Origin())
		}
	}

	var encoded []types.Type
	takesAny := func(param *types.Var) bool { return types.IsInterface(param.Type()) }
	for call := range gosource.Nodes[*ast.CallExpr](code...) {
		if fn := s.Callee(call); fn != nil && slices.ContainsFunc(gotypes.Params(fn), takesAny) {
			for _, arg := range call.Args {
				encoded = append(encoded, s.Info.TypeOf(arg))
			}
		}
	}
	encoded = slices.DeleteFunc(encoded, func(t types.Type) bool { return t == nil }) // the source has an error

	ordered.Closure(func(t types.Type) (parts []types.Type) {
		record, isStruct := t.Underlying().(*types.Struct)
		if !isStruct {
			return gotypes.Parts(t)
		}
		for i, f := range gotypes.Fields(record) {
			if gotypes.IsSent(record, i) {
				fields = append(fields, f.Origin())
				parts = append(parts, f.Type())
			}
		}
		return parts
	}, encoded...)
	return fields
}

// canNotify reports whether a t may lead to a channel, a function or an interface with methods, as a watcher does.
func canNotify(t types.Type) bool {
	return slices.ContainsFunc(ordered.Closure(gotypes.Parts, t), func(part types.Type) bool {
		i, isInterface := part.Underlying().(*types.Interface)
		isObserver := isInterface && i.NumMethods() > 0 && !gotypes.IsError(part)
		return isObserver || gotypes.Is[*types.Chan](part) || gotypes.Is[*types.Signature](part)
	})
}
