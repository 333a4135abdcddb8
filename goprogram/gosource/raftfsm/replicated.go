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

// replicatedState has the fields of a machine that must be equal on all replicas, as far as the source shows them. Its
// methods find the ways in which replicas may diverge although no test does. They accuse the user's code, so they need
// a write that is at least effects.Likely, and find nothing if the effects are unknown.
type replicatedState struct {
	*Machine
	// written is true for the fields that entries or Restore write, unless they are local.
	written map[*types.Var]bool
	// saved is true for the fields that snapshots read, unless they are local.
	saved map[*types.Var]bool
	// isState reports whether a field would count as replicated if an entry wrote it.
	isState effects.State
}

// replicated returns the replicated fields of m. isLocal is as for IsGetter.
func (m *Machine) replicated(isLocal func(types.Object) bool) *replicatedState {
	s := m.source
	r := &replicatedState{Machine: m, written: map[*types.Var]bool{}, saved: map[*types.Var]bool{}}
	mayBeState := func(f *types.Var) bool { return !isLocal(f) && m.mayReplicate(f.Type()) }

	for _, f := range m.savedFields() {
		r.saved[f] = mayBeState(f)
	}

	// A field that may hold watchers is state only if snapshots save it. That Apply writes it proves nothing, since
	// Apply removes the watchers that it has notified.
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

// has reports whether a field is replicated.
func (r *replicatedState) has(f *types.Var) bool { return r.written[f] || r.saved[f] }

// mayReplicate reports whether t, and each type of its elements, may hold state and is not Raft itself.
func (m *Machine) mayReplicate(t types.Type) bool {
	return !slices.ContainsFunc(gotypes.WithElements(t), func(t types.Type) bool {
		return !mayHoldState(t) || gotypes.IsNamed(t, m.logType.Obj().Pkg().Path(), "Raft")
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

	// A function with an interface parameter, such as json.Marshal, may encode all exported fields within its
	// arguments.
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
