package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// PersistLocks reports whether Persist may synchronize with Apply. If that is unknown, it does: a function value, or a
// library's container, may take a lock. A snapshot with later entries is then a warning, not a violation.
func (m *Machine) PersistLocks() bool {
	s, persist := m.source, gotypes.Method(resultOf(m.Snapshot), "Persist")
	creation := s.Reach(m.Constructor, m.Apply, m.Snapshot)
	code := s.reachWith(creation, persist)
	if len(code) == 0 { // it is a library's
		return true
	}

	for _, lock := range s.Within(slices.Concat(creation, code)).Sites(effects.Locks, code...) {
		endsEarly := func(decl ast.Node) bool { return gosource.Has(decl, lock.Pos) && s.leaksUnlocked(decl) }
		isOfRaft := lock.Callee != nil && lock.Callee.Pkg() == m.log.Obj().Pkg() // it has no lock of the machine's
		if !isOfRaft && !slices.ContainsFunc(code, endsEarly) {
			return true
		}
	}
	return false
}

// leaksUnlocked reports whether decl is an accessor that returns a map without copying it. Its lock has ended when the
// caller reads the map. Only the plainest form is known, so this errs towards a lock.
func (s *Source) leaksUnlocked(decl ast.Node) bool {
	fn, ok := decl.(*ast.FuncDecl)
	if !ok || fn.Body == nil || len(fn.Body.List) == 0 {
		return false
	}
	exit, ok := fn.Body.List[len(fn.Body.List)-1].(*ast.ReturnStmt)
	if !ok || len(exit.Results) == 0 {
		return false
	}

	receiver := s.Info.Defs[fn.Name].(*types.Func).Signature().Recv()
	_, isField := exit.Results[0].(*ast.SelectorExpr)
	variable, _ := s.VariableOf(exit.Results[0])
	isLive := receiver != nil && s.Info.Uses[variable] == receiver
	return isField && isLive && gotypes.Is[*types.Map](s.Info.TypeOf(exit.Results[0]))
}
