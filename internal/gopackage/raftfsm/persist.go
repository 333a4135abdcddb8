package raftfsm

import (
	"go/types"
	"regexp"
	"strings"
)

var (
	// encodingMethod matches the methods that an encoder calls by reflection.
	encodingMethod = regexp.MustCompile(`Marshal|Encode|^String$|^WriteTo$|^Read$`)
	// lockFreeLibrary matches the import paths of libraries that take no lock of the machine's.
	lockFreeLibrary = regexp.MustCompile(`/raft$|msgpack|/codec$|protobuf|errors$|log(rus)?$|/zap$`)
)

// PersistLocks reports whether Persist may synchronize with Apply. In doubt it does: a function value, or a library's
// container, may take a lock.
func (m *Machine) PersistLocks() bool {
	s := m.source
	creation := s.Reach(m.Constructor, m.Apply, m.Snapshot)
	roots := []*types.Func{methodOf(resultOf(m.Snapshot), "Persist")}
	if len(s.reachWith(creation, roots...)) == 0 { // it is a library's
		return true
	}
	for o := range s.declarations {
		if fn, ok := o.(*types.Func); ok && fn.Signature().Recv() != nil && encodingMethod.MatchString(fn.Name()) {
			roots = append(roots, fn)
		}
	}

	for _, o := range s.Uses(s.reachWith(creation, roots...)...) {
		if s.maySynchronize(o) {
			return true
		}
	}
	return false
}

func (s *Source) maySynchronize(o types.Object) bool {
	switch o := o.(type) {
	case *types.Var:
		switch o.Type().Underlying().(type) {
		case *types.Chan, *types.Signature:
			return true
		}
	case *types.Func:
		if o.Pkg() == nil || o.Pkg() == s.Root || s.declarationOf(o) != nil {
			return false
		}
		first, _, _ := strings.Cut(o.Pkg().Path(), "/")
		return first == "sync" || strings.Contains(first, ".") && !lockFreeLibrary.MatchString(o.Pkg().Path())
	}
	return false
}
