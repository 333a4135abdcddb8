package raftfsm

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// WebAssembly has neither files nor cgo. This file finds a machine that needs one of them, so that the build can refuse
// it with advice on a native run.

// inMemory matches the names by which a database is opened without files. The user's own option may have such a name
// too, so any object counts. That errs towards building a machine whose entries then fail.
var inMemory = regexp.MustCompile(`^(WithInMemory|InMemory|NewMem|NewMemStorage)$`)

func isDatabase(fn *types.Func) bool {
	return fn.Pkg() != nil && library.OfMain(fn.Pkg().Path()).Is(library.Database, library.Mapper)
}

// usesFiles returns a predicate for the library functions that use files directly, and not through a database. least
// says how sure that must be. For example, os.File.Write is only effects.Likely, since it may write to standard output.
func (s *Source) usesFiles(least effects.Certainty) func(*types.Func) bool {
	return func(fn *types.Func) bool { return !isDatabase(fn) && s.OfLibrary(effects.Files, fn) >= least }
}

// obstacle returns the refusal of a machine that keeps its state on disk or needs cgo, or nil. It errs towards building
// the machine: only functions that its code names count, and those of an unknown library do not.
func (m *Machine) obstacle(constructors ...*types.Func) *Refusal {
	s := m.source
	creation := s.Reach(constructors...)
	applying := s.reachWith(creation, m.Apply, m.ApplyBatch)
	saving := s.reachWith(creation, m.snapshotCode()...)

	// A database counts as a disk, unless the creation seems to open it in memory.
	usesDatabase := func(fn *types.Func) bool { return s.Declaration(fn) == nil && isDatabase(fn) }
	id, fn := s.firstCall(applying, usesDatabase)
	for _, o := range s.Uses(creation...) {
		if inMemory.MatchString(o.Name()) {
			id = nil
		}
	}

	// Files count only if snapshots use them too. A file that only Apply writes may be a log that nothing depends on.
	if saved, _ := s.firstCall(saving, s.usesFiles(effects.Yes)); id == nil && saved != nil {
		id, fn = s.firstCall(applying, s.usesFiles(effects.Likely))
	}
	if id != nil {
		return &Refusal{Pos: id.Pos(), Reason: OnDisk(m.Name(), qualifiedName(fn)), Advice: m.NativeAdvice()}
	}

	needsCgo := func(fn *types.Func) bool { return slices.Contains(s.NeedsCgo, fn.Pkg().Path()) }
	if id, fn := s.firstCall(slices.Concat(applying, saving), needsCgo); id != nil {
		return &Refusal{Pos: id.Pos(), Reason: NeedsCgo(m.Name(), qualifiedName(fn)), Advice: m.NativeAdvice()}
	}
	return nil
}

// firstCall returns the first use in code of a function that is wanted, or nil.
func (s *Source) firstCall(code []ast.Node, wanted func(*types.Func) bool) (*ast.Ident, *types.Func) {
	for id, o := range s.Uses(code...) {
		if fn, ok := o.(*types.Func); ok && fn.Pkg() != nil && wanted(fn) {
			return id, fn
		}
	}
	return nil, nil
}
