package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// NeverSnapshots reports whether Snapshot or its Persist fails in every state. An upgrade from such a machine can pass
// without snapshots, so in doubt it returns false.
func (m *Machine) NeverSnapshots() bool { return m.source.alwaysFails(m.Snapshot, nil) }

// alwaysFails reports whether no return of fn can succeed. The results of fn are an error, or a snapshot and an error.
// callers has the functions that are being examined, and ends a recursion.
func (s *Source) alwaysFails(fn *types.Func, callers []*types.Func) bool {
	if fn == nil || slices.Contains(callers, fn) {
		return false
	}

	decl := s.FuncDecl(fn)
	// Of the functions without a body, only those that create an error always return one.
	if decl == nil || decl.Body == nil {
		return fn.Name() == "Errorf" || fn.Name() == "New" && fn.Pkg().Name() == "errors"
	}

	for exit := range gosource.Nodes[*ast.ReturnStmt](decl.Body) {
		isOwn := gosource.Around[*ast.FuncLit](s.Code, exit) == nil
		if isOwn && !s.isFailure(exit.Results, append(callers, fn)) {
			return false
		}
	}
	return true
}

// isFailure reports whether the operands of a return statement always mean a failure: no snapshot, a snapshot whose
// Persist always fails, or an error that is new or in a package variable.
func (s *Source) isFailure(results []ast.Expr, callers []*types.Func) bool {
	if len(results) == 0 {
		return false
	}
	if len(results) == 2 {
		snapshot := s.Info.Types[results[0]]
		if snapshot.IsNil() || s.alwaysFails(gotypes.Method(gotypes.WithoutPointer(snapshot.Type), "Persist"), callers) {
			return true
		}
	}

	err := results[len(results)-1]
	if call, ok := err.(*ast.CallExpr); ok {
		return s.alwaysFails(s.Callee(call), callers)
	}
	sentinel := s.Info.Uses[gosource.NameOf(err)]
	return sentinel != nil && gotypes.IsPackageVariable(sentinel)
}
