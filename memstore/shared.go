package memstore

import "github.com/lockstep-raft/lockstep/pagetrie"

// Shared lists versions of one memory that are kept for an unlimited time. Keeping a version costs nothing by itself:
// each page that a later version replaces is looked up in the list, and is retired only if it is not found.
//
// This relies on a handle having the same index in all versions, and on no other memory naming it. To give up a kept
// version v, Drop what Without leaves of it, given the other kept versions and the newest one.
type Shared []Version

func (s Shared) has(page uint64, h pagetrie.Value) bool {
	for i := range s {
		if have, _ := s[i].Pages.Get(page); have == h {
			return true
		}
	}
	return false
}

// Without returns the pages of v that no version of s has. The cost is proportional to the difference between v and the
// last version of s.
func (s Shared) Without(v Version) Version {
	if len(s) == 0 {
		return v
	}
	var own []pagetrie.Entry
	last := len(s) - 1
	for c := range pagetrie.Diff(v.Pages, s[last].Pages) {
		if c.HasOld && !s[:last].has(c.Key, c.Old) {
			own = append(own, pagetrie.Entry{Key: c.Key, Value: c.Old})
		}
	}
	return Version{Size: v.Size, Pages: pagetrie.FromSorted(own)}
}

// SupersedeShared is like Supersede, but leaves the pages of the kept versions alive.
func (s *Store) SupersedeShared(old, next Version, kept Shared) {
	var handles []pagetrie.Value
	for c := range pagetrie.Diff(old.Pages, next.Pages) {
		if c.HasOld && !kept.has(c.Key, c.Old) {
			handles = append(handles, c.Old)
		}
	}
	s.retire(handles)
}

// Copy returns a version with the contents of v in new pages, for use as another memory.
func (s *Store) Copy(v Version) (Version, error) {
	var entries []pagetrie.Entry
	for page, h := range v.Pages.All() {
		own, err := s.Add(s.Page(h))
		if err != nil {
			return Version{}, err
		}
		entries = append(entries, pagetrie.Entry{Key: page, Value: own})
	}
	return Version{Size: v.Size, Pages: pagetrie.FromSorted(entries)}, nil
}
