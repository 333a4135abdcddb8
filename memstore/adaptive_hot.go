//go:build cgo

package memstore

import "slices"

// heatUp appends page p to the list of hot pages, which are left unprotected. The caller must call sortHot afterwards.
// gap initializes hotPage.gap. It returns false if the list is full.
func (t *adaptive) heatUp(p uint32, gap uint8) bool {
	if t.isHot.has(p) {
		return true
	}
	if len(t.hot) >= t.limits.hotPages {
		return false
	}
	t.hot = append(t.hot, hotPage{page: p, gap: gap})
	t.isHot.set(p)
	t.hotKind = t.m.kind
	return true
}

// recentWrite records the number of the last message that faulted on a page.
type recentWrite struct{ page, message uint32 }

// recentWrites is the size of the table of recent writes. It is prime, so that regular strides do not collide.
const recentWrites = 127

// writeGap records that the running message wrote page p. It returns the number of messages since the page's last
// recorded write, or 0 if that is unknown or more than hotGap.
func (t *adaptive) writeGap(p uint32) uint8 {
	now := recentWrite{p, uint32(t.m.stats.Messages)}
	before := t.recent[p%recentWrites]
	t.recent[p%recentWrites] = now
	if gap := now.message - before.message; before.page == p && before.message != 0 && gap <= t.limits.hotGap {
		return uint8(gap)
	}
	return 0
}

// markSilent marks the hot pages among those that the running message has written, if it has left them unchanged.
func (t *adaptive) markSilent(written []uint32) {
	for _, p := range written {
		k, isHot := slices.BinarySearchFunc(t.hot, p, func(h hotPage, p uint32) int { return int(h.page) - int(p) })
		if isHot && PageCount(p) < t.m.size && t.m.unchanged(p) {
			t.hot[k].isSilent = true
		}
	}
}

func (t *adaptive) sortHot() {
	slices.SortFunc(t.hot, func(a, b hotPage) int { return int(a.page) - int(b.page) })
}

// withHot appends the hot pages to pages and sorts the result, which may contain duplicates. If lately is set, it adds
// only the hot pages that changed in the last commit or were just added.
func (t *adaptive) withHot(pages []uint32, lately bool) []uint32 {
	for _, h := range t.hot {
		if !lately || h.idle == 0 {
			pages = append(pages, h.page)
		}
	}
	slices.Sort(pages)
	return pages
}

// coolAll empties the list of hot pages. It does not write-protect them; the caller must ensure that they are
// protected.
func (t *adaptive) coolAll() {
	for _, h := range t.hot {
		t.isHot.clear(h.page)
	}
	t.hot = t.hot[:0]
}

// closeHot write-protects all hot pages again and clears the hot list.
func (t *adaptive) closeHot() error {
	var again []PageRun
	for _, h := range t.hot {
		if t.dense.has(h.page >> chunkShift) {
			continue
		}
		n := len(again)
		if n > 0 && h.page < again[n-1].End+rearmGap && !t.denseBetween(again[n-1].End, h.page) {
			again[n-1].End = h.page + 1
		} else {
			again = append(again, PageRun{h.page, h.page + 1})
		}
	}
	t.coolAll()
	return t.rearmAll(again)
}

// denseBetween reports whether page from or page to lies in a dense chunk. The pages must be at most a chunk apart, so
// that this covers all pages between them.
func (t *adaptive) denseBetween(from, to uint32) bool {
	return t.nDense > 0 && (t.dense.has(from>>chunkShift) || t.dense.has(to>>chunkShift))
}

func (t *adaptive) rearmAll(runs []PageRun) error {
	for _, r := range runs {
		if err := t.m.rearm(r); err != nil {
			return err
		}
	}
	return nil
}

// searchIdle replaces adaptiveLimits.hotIdle during fuzzing (after Store.Branch). A fuzzer alternates between updates
// and queries and revisits states, so more messages pass between two writes to the same page.
const searchIdle = 48

// silentIdle replaces adaptiveLimits.hotIdle for a silent page. Only a fault can show that it is still being written.
// With adaptiveLimits.hotSweep, it must fit hotPage.idle.
const silentIdle = 240

// coolHot updates the idle counts of the hot pages, given the pages that the message changed. It write-protects those
// that have been idle too long, or all hot pages if many of them did not change.
//
// While the hot pages are few, comparing them is cheap, so each may stay idle for three times its longest gap. They are
// also protected in batches: each system call interrupts the other CPUs that run the process.
func (t *adaptive) coolHot(changed []PageIndex) error {
	idle, few := int(t.limits.hotIdle), len(t.hot) <= t.limits.hotShared
	if t.m.store.branching.Load() {
		idle = searchIdle
	}
	isStale := func(h hotPage) bool {
		if few && h.isSilent {
			return h.idle >= silentIdle
		}
		return int(h.idle) >= idle && (!few || int(h.idle) >= 3*int(h.gap))
	}
	stale, unchanged := 0, 0
	for k := range t.hot {
		h := &t.hot[k]
		for len(changed) > 0 && changed[0] < PageIndex(h.page) {
			changed = changed[1:]
		}
		if len(changed) > 0 && changed[0] == PageIndex(h.page) {
			h.idle, h.gap = 0, max(h.gap, min(h.idle+1, uint8(t.limits.hotGap)))
			continue
		}
		unchanged++
		if h.idle++; isStale(*h) {
			stale++
		}
	}
	if stale > t.limits.hotShared || unchanged > max(t.limits.hotShared, len(t.hot)/2) {
		return t.closeHot()
	}
	if stale == 0 || few && t.m.stats.Messages%t.limits.hotSweep != 0 {
		return nil
	}
	var again []PageRun
	t.hot = slices.DeleteFunc(t.hot, func(h hotPage) bool {
		if !isStale(h) {
			return false
		}
		if t.isHot.clear(h.page); !t.dense.has(h.page >> chunkShift) {
			again = t.appendRearm(again, h.page)
		}
		return true
	})
	return t.rearmAll(again)
}
