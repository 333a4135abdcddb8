package memstore

import "github.com/lockstep-raft/lockstep/pagetrie"

// unionRun is the average length of the runs of dirty pages from which pagetrie.Union is faster than inserting them. It
// takes whole leaves from long runs, but must first build a trie of the dirty pages. See BenchmarkMerge.
const unionRun = 128

// mergePages returns pages with the handle of each page in changed, which ascends, replaced by the corresponding
// element of handles. A page whose handle is 0 is removed.
func (s *Store) mergePages(pages pagetrie.Map, changed []PageIndex, handles []pagetrie.Value) pagetrie.Map {
	runs := 1
	for k := 1; k < len(changed); k++ {
		if changed[k] != changed[k-1]+1 {
			runs++
		}
	}

	if len(changed) >= runs*s.batchSize(unionRun) {
		return mergeByUnion(pages, changed, handles)
	}
	return mergeByInsert(pages, changed, handles)
}

func mergeByInsert(pages pagetrie.Map, changed []PageIndex, handles []pagetrie.Value) pagetrie.Map {
	b := pages.Edit()
	for k, i := range changed {
		if handles[k] != 0 {
			b.Insert(uint64(i), handles[k])
		} else {
			b.Remove(uint64(i))
		}
	}
	return b.Map()
}

func mergeByUnion(pages pagetrie.Map, changed []PageIndex, handles []pagetrie.Value) pagetrie.Map {
	// A union cannot remove a key, so pages that became zero are removed from the old map first.
	b := pages.Edit()
	delta := make([]pagetrie.Entry, 0, len(changed))
	for k, i := range changed {
		if handles[k] != 0 {
			delta = append(delta, pagetrie.Entry{Key: uint64(i), Value: handles[k]})
		} else {
			b.Remove(uint64(i))
		}
	}
	return pagetrie.Union(pagetrie.FromSorted(delta), b.Map())
}
