package raftfsm

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// lockCall is a call of a method of package sync, on a field or a variable.
type lockCall struct {
	lock   types.Object
	method string
}

// LockedStarts returns a clause for each function that calls raft.NewRaft, directly or not, while it holds a lock that
// Restore takes. NewRaft calls Restore if a snapshot exists, unless NoSnapshotRestoreOnStart is set.
// It sees only the searched package and its imports, and follows no call through an interface or a function value.
func (m *Machine) LockedStarts() (clauses []string) {
	s := m.source
	newRaft, _ := m.log.Obj().Pkg().Scope().Lookup("NewRaft").(*types.Func)

	for _, start := range s.awaitedCallsOf(newRaft) {
		for _, taken := range s.locksOf(m.restoreAt(start)) {
			callers := func(call *ast.CallExpr) []*ast.CallExpr {
				if s.heldAt(call, taken.lock) != "" { // it may release the lock of its caller
					return nil
				}
				return s.awaitedCallsOf(s.FuncAround(call))
			}
			for _, call := range ordered.Closure(callers, start) {
				if held := s.heldAt(call, taken.lock); held == "Lock" || held == "RLock" && taken.method == "Lock" {
					clauses = ordered.Add(clauses, fmt.Sprintf("%s holds %s during raft.NewRaft, and Restore locks it "+
						"too, so a start from a snapshot may deadlock", s.FuncAround(call).Name(), taken.lock.Name()))
				}
			}
		}
	}
	return clauses
}

// restoreAt returns the Restore that a call of NewRaft may run, or nil if its store of snapshots begins empty.
func (m *Machine) restoreAt(start *ast.CallExpr) *types.Func {
	s := m.source
	const machineArg, storeArg = 1, 4
	if len(start.Args) <= storeArg {
		return m.Restore
	}

	store, raft := gotypes.WithoutPointer(s.Info.TypeOf(start.Args[storeArg])), m.log.Obj().Pkg().Path()
	if gotypes.IsNamed(store, raft, "InmemSnapshotStore") || gotypes.IsNamed(store, raft, "DiscardSnapshotStore") {
		return nil
	}
	if machine := s.Info.TypeOf(start.Args[machineArg]); !types.IsInterface(machine) {
		return gotypes.Method(machine, "Restore")
	}
	return m.Restore
}

// awaitedCallsOf returns the calls of fn for which isAwaited holds. fn may be nil.
func (s *Source) awaitedCallsOf(fn *types.Func) (calls []*ast.CallExpr) {
	if fn == nil {
		return nil
	}
	for _, id := range s.References(fn) {
		call := gosource.Around[*ast.CallExpr](s.Code, id)
		if call != nil && gosource.NameOf(call.Fun) == id && s.isAwaited(call) {
			calls = append(calls, call)
		}
	}
	return calls
}

// isAwaited reports whether a declared function outside the tests makes a call in place, and waits for it.
func (s *Source) isAwaited(call *ast.CallExpr) bool {
	switch s.Parent(call).(type) {
	case *ast.GoStmt, *ast.DeferStmt:
		return false
	}
	return s.FuncAround(call) != nil && !s.IsTest(call.Pos())
}

// locksOf returns the locks that fn, which may be nil, waits for. Reach would add those of its goroutines.
func (s *Source) locksOf(fn *types.Func) (locks []lockCall) {
	ordered.Closure(func(decl *ast.FuncDecl) (callees []*ast.FuncDecl) {
		if decl == nil {
			return nil
		}
		for call := range gosource.Nodes[*ast.CallExpr](decl) {
			if !s.isAwaited(call) {
				continue
			}
			if c := s.lockCallOf(call); c.method == "Lock" || c.method == "RLock" {
				locks = ordered.Add(locks, c)
			}
			callees = append(callees, s.FuncDecl(s.Callee(call)))
		}
		return callees
	}, s.FuncDecl(fn))
	return locks
}

// lockCallOf returns the zero value for any other call.
func (s *Source) lockCallOf(call *ast.CallExpr) lockCall {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !strings.HasPrefix(s.CalleeName(call), "(*sync.") {
		return lockCall{}
	}

	// The lock may be an embedded field. If its struct has no other, that is a lock of which the user may have many.
	lock, t := s.Info.Uses[gosource.NameOf(selector.X)], s.Info.TypeOf(selector.X)
	_, path, _ := types.LookupFieldOrMethod(t, true, nil, selector.Sel.Name)
	for _, i := range path[:len(path)-1] {
		fields := gotypes.Fields(gotypes.WithoutPointer(t))
		if len(fields) > 1 {
			lock = fields[i]
		}
		t = fields[i].Type()
	}
	if lock == nil {
		return lockCall{}
	}
	return lockCall{lock: lock, method: selector.Sel.Name}
}

// heldAt returns the last method of a lock that the function around a call has called before it, or "". Taking the
// lock counts if each way to the call does so, and releasing it if any does.
func (s *Source) heldAt(target *ast.CallExpr, lock types.Object) (method string) {
	releases := func(call *ast.CallExpr) bool {
		c := s.lockCallOf(call)
		return c.lock == lock && strings.HasSuffix(c.method, "Unlock")
	}

	for call := range gosource.Nodes[*ast.CallExpr](s.FuncDecl(s.FuncAround(target))) {
		if call.End() >= target.End() || !s.isAwaited(call) {
			continue
		}
		block := s.Parent(s.Parent(call))
		isOnEachWay := gosource.Has(block, target.Pos())
		helper := s.FuncDecl(s.Callee(call))

		switch c := s.lockCallOf(call); {
		case c.lock == lock && isOnEachWay:
			method = c.method
		case !isOnEachWay && endsInReturn(block):
		case releases(call), helper != nil && gosource.First(helper, releases) != nil:
			method = "Unlock"
		}
	}
	return method
}

func endsInReturn(n ast.Node) bool {
	block, ok := n.(*ast.BlockStmt)
	return ok && slices.ContainsFunc(block.List, func(statement ast.Stmt) bool {
		_, returns := statement.(*ast.ReturnStmt)
		return returns
	})
}
