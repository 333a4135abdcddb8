package raftfsm

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// IsProposer reports whether a method may propose an entry to the machine's Raft, by reaching Raft.Apply. An interface
// may hold any of the user's types. It misses a proposal that another goroutine makes for the method, which errs
// towards a pass.
func (m *Machine) IsProposer(method *types.Func) bool {
	s := m.source
	var all []ast.Node
	for _, decl := range s.Functions() {
		all = append(all, decl)
	}

	for _, o := range s.Uses(s.reachWith(all, method)...) {
		if m.proposes(o) {
			return true
		}
	}
	return false
}

// proposes reports whether o is Raft.Apply or Raft.ApplyLog, or an interface's method or a function variable that
// returns a raft.ApplyFuture.
func (m *Machine) proposes(o types.Object) bool {
	raft := m.logType.Obj().Pkg()
	if fn, ok := o.(*types.Func); ok && !gotypes.IsAbstract(fn) {
		receiver := fn.Signature().Recv()
		isOfRaft := receiver != nil && gotypes.IsNamed(gotypes.WithoutPointer(receiver.Type()), raft.Path(), "Raft")
		return isOfRaft && (fn.Name() == "Apply" || fn.Name() == "ApplyLog")
	}

	signature, ok := o.Type().Underlying().(*types.Signature)
	return ok && signature.Results().Len() == 1 &&
		gotypes.IsNamed(signature.Results().At(0).Type(), raft.Path(), "ApplyFuture")
}
