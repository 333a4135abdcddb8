package memstore

import "github.com/lockstep-raft/lockstep/pagetrie"

// Shared lists old versions of one memory that are kept indefinitely, such as canister snapshots. Keeping a version
// copies nothing. Instead, each page that a commit replaces is looked up in these versions, and is freed only if none
// has it.
//
// This relies on a handle being at the same page index in all versions, and on no other memory using it. To release a
// kept version v, call Store.Drop with others.Without(v), where others lists the remaining kept versions and the newest
// one.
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

// SupersedeShared is like Supersede, but does not free pages that a version in kept still uses.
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
		if err := s.Verify(h); err != nil {
			return Version{}, err
		}
		own, err := s.Add(s.Page(h))
		if err != nil {
			return Version{}, err
		}
		entries = append(entries, pagetrie.Entry{Key: page, Value: own})
	}
	return Version{Size: v.Size, Pages: pagetrie.FromSorted(entries)}, nil
}
