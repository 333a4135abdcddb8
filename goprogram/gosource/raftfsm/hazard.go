package raftfsm

import "go/types"

// RemovesFolders reports whether Apply may reach a library's RemoveAll, such as that of package os. A generated entry
// could then remove a folder with its contents.
func (m *Machine) RemovesFolders() bool {
	s := m.source
	_, found := s.firstCall(s.reachWith(s.Reach(m.Constructor), m.Apply, m.ApplyBatch), func(fn *types.Func) bool {
		return fn.Name() == "RemoveAll" && !s.Owns(fn.Pkg())
	})
	return found != nil
}
