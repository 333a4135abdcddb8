package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// PersistLocks reports whether the Persist of the machine's snapshot may synchronize with Apply. A snapshot that
// contains later entries is then a warning, not a violation, provided that applying those entries again does no harm.
// Without a lock, Persist's reads of their writes are a data race. The answer is conservative: a function value, or a
// library's container, may take a lock.
func (m *Machine) PersistLocks() bool {
	s, persist := m.source, gotypes.Method(resultOf(m.Snapshot), "Persist")

	// code is all that Persist may call, and only its locks count. creation is the code that can have created the
	// values which Persist uses: the constructor, Apply, which stores values, and Snapshot, which builds Persist's
	// receiver. It only supplies the targets of indirect calls, such as the types that an interface may hold.
	creation := s.Reach(m.Constructor, m.Apply, m.Snapshot)
	code := s.reachWith(creation, persist)
	if len(code) == 0 { // Persist belongs to a library
		return true
	}

	for _, lock := range s.Within(slices.Concat(creation, code)).Sites(effects.Locks, code...) {
		endsEarly := func(decl ast.Node) bool { return gosource.Has(decl, lock.Pos) && s.returnsLiveMap(decl) }
		isOfRaft := lock.Callee != nil && lock.Callee.Pkg() == m.logType.Obj().Pkg() // it has no lock of the machine's
		if !isOfRaft && !slices.ContainsFunc(code, endsEarly) {
			return true
		}
	}
	return false
}

// returnsLiveMap reports whether decl is an accessor that returns a map of its receiver without copying it. Its lock
// protects nothing, since it is released before the caller reads the map. Only a final `return x.field` is recognized,
// so this errs towards a lock that counts.
func (s *Source) returnsLiveMap(decl ast.Node) bool {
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
