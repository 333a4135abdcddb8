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

// raft.NewRaft calls Restore before it returns, if a snapshot exists and NoSnapshotRestoreOnStart is not set. A server
// that holds one of Restore's locks at that time deadlocks. Tests do not run the server, so this file looks for that
// mistake in the source.

// lockCall is a call of a method of package sync, such as s.mu.Lock().
type lockCall struct {
	// lock is the field or the variable.
	lock types.Object
	// method is the name of the method, such as "RLock".
	method string
}

// LockedStarts returns a clause for each function that calls raft.NewRaft, directly or not, while it holds a lock that
// Restore takes. It sees only the searched package and its imports, and follows no call through an interface or a
// function value.
func (m *Machine) LockedStarts() (clauses []string) {
	s := m.source
	newRaft, _ := m.logType.Obj().Pkg().Scope().Lookup("NewRaft").(*types.Func)

	for _, start := range s.synchronousCallsOf(newRaft) {
		for _, taken := range s.locksOf(m.restoreAt(start)) {
			callers := func(call *ast.CallExpr) []*ast.CallExpr {
				// A function that uses the lock itself decides its state: it may release the lock of its caller.
				if s.lockStateAt(call, taken.lock) != "" {
					return nil
				}
				return s.synchronousCallsOf(s.FuncAround(call))
			}

			// Two read locks do not block each other.
			for _, call := range ordered.Closure(callers, start) {
				held := s.lockStateAt(call, taken.lock)
				if held == "Lock" || (held == "RLock" && taken.method == "Lock") {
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

	store, raft := gotypes.WithoutPointer(s.Info.TypeOf(start.Args[storeArg])), m.logType.Obj().Pkg().Path()
	if gotypes.IsNamed(store, raft, "InmemSnapshotStore") || gotypes.IsNamed(store, raft, "DiscardSnapshotStore") {
		return nil
	}
	if machine := s.Info.TypeOf(start.Args[machineArg]); !types.IsInterface(machine) {
		return gotypes.Method(machine, "Restore")
	}
	return m.Restore
}

// synchronousCallsOf returns the calls of fn for which isSynchronous holds. fn may be nil.
func (s *Source) synchronousCallsOf(fn *types.Func) (calls []*ast.CallExpr) {
	if fn == nil {
		return nil
	}
	for _, id := range s.References(fn) {
		call := gosource.Around[*ast.CallExpr](s.Code, id)
		if call != nil && gosource.NameOf(call.Fun) == id && s.isSynchronous(call) {
			calls = append(calls, call)
		}
	}
	return calls
}

// isSynchronous reports whether a call runs where it stands: it is no go or defer statement, and is not in a function
// literal. A call in a test never counts.
func (s *Source) isSynchronous(call *ast.CallExpr) bool {
	switch s.Parent(call).(type) {
	case *ast.GoStmt, *ast.DeferStmt:
		return false
	}
	return s.FuncAround(call) != nil && !s.IsTest(call.Pos())
}

// locksOf returns the locks that fn and its synchronous callees take. fn may be nil. Reach would also find the locks of
// the goroutines that fn starts, for which fn does not wait.
func (s *Source) locksOf(fn *types.Func) (locks []lockCall) {
	ordered.Closure(func(decl *ast.FuncDecl) (callees []*ast.FuncDecl) {
		if decl == nil {
			return nil
		}
		for call := range gosource.Nodes[*ast.CallExpr](decl) {
			if !s.isSynchronous(call) {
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

// lockCallOf returns the lock and the method of a call such as s.mu.Lock(), and the zero value for any other call.
func (s *Source) lockCallOf(call *ast.CallExpr) lockCall {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !strings.HasPrefix(s.CalleeName(call), "(*sync.") {
		return lockCall{}
	}

	// The method may be promoted from an embedded mutex, which is then the lock. But a struct with no other field is a
	// lock type of the user's, which may have many instances, so the field or variable of that type is the lock.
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

// lockStateAt returns the last method of a lock that the function around target has called before target, such as
// "Lock", or "". Taking the lock counts if it must happen before target, and releasing it counts if it may.
func (s *Source) lockStateAt(target *ast.CallExpr, lock types.Object) (method string) {
	releases := func(call *ast.CallExpr) bool {
		c := s.lockCallOf(call)
		return c.lock == lock && strings.HasSuffix(c.method, "Unlock")
	}

	for call := range gosource.Nodes[*ast.CallExpr](s.FuncDecl(s.FuncAround(target))) {
		if call.End() >= target.End() || !s.isSynchronous(call) {
			continue
		}
		block := s.Parent(s.Parent(call))
		isOnEachWay := gosource.Has(block, target.Pos())
		helper := s.FuncDecl(s.Callee(call))

		// A call in a block around target is on each way to it. A call in another block that returns is on none.
		switch c := s.lockCallOf(call); {
		case c.lock == lock && isOnEachWay:
			method = c.method
		case !isOnEachWay && hasReturn(block):
		case releases(call), helper != nil && gosource.First(helper, releases) != nil:
			method = "Unlock"
		}
	}
	return method
}

// hasReturn reports whether n is a block with a return among its own statements.
func hasReturn(n ast.Node) bool {
	block, ok := n.(*ast.BlockStmt)
	return ok && slices.ContainsFunc(block.List, func(statement ast.Stmt) bool {
		_, returns := statement.(*ast.ReturnStmt)
		return returns
	})
}
