//go:build cgo

package memstore

import "slices"

// heatUp adds a page to the hot list, unsorted; the caller must call sortHot. It returns false if the list is full.
func (t *adaptive) heatUp(p uint32) bool {
	if t.isHot.has(p) {
		return true
	}
	if len(t.hot) >= t.limits.hotPages {
		return false
	}
	t.hot = append(t.hot, hotPage{page: p})
	t.isHot.set(p)
	t.hotKind = t.m.kind
	return true
}

func (t *adaptive) sortHot() {
	slices.SortFunc(t.hot, func(a, b hotPage) int { return int(a.page) - int(b.page) })
}

// withHot merges the hot pages into an ascending list; with lately, only those that changed recently. The result may
// contain duplicates.
func (t *adaptive) withHot(pages []uint32, lately bool) []uint32 {
	for _, h := range t.hot {
		if !lately || h.idle == 0 {
			pages = append(pages, h.page)
		}
	}
	slices.Sort(pages)
	return pages
}

// coolAll clears the hot list. The caller must ensure that the pages are armed.
func (t *adaptive) coolAll() {
	for _, h := range t.hot {
		t.isHot.clear(h.page)
	}
	t.hot = t.hot[:0]
}

// closeHot arms all hot pages again.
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

// denseBetween reports whether a short range touches a dense chunk.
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

// searchIdle replaces hotIdle during a fuzzing search. A search alternates between updates and queries and revisits
// states, so it rewrites the same few pages after longer pauses.
const searchIdle = 48

// coolHot re-arms hot pages that have not changed recently, or all hot pages if most have not.
func (t *adaptive) coolHot(changed []PageIndex) error {
	stale, unchanged, idle := 0, 0, t.limits.hotIdle
	if t.m.store.branching.Load() {
		idle = searchIdle
	}
	for k := range t.hot {
		h := &t.hot[k]
		for len(changed) > 0 && changed[0] < PageIndex(h.page) {
			changed = changed[1:]
		}
		if len(changed) > 0 && changed[0] == PageIndex(h.page) {
			h.idle = 0
		} else {
			unchanged++
			if h.idle++; h.idle >= idle {
				stale++
			}
		}
	}
	if stale > t.limits.hotShared || unchanged > max(t.limits.hotShared, len(t.hot)/2) {
		return t.closeHot()
	}
	if stale == 0 {
		return nil
	}
	keep := t.hot[:0]
	for _, h := range t.hot {
		if h.idle < idle {
			keep = append(keep, h)
			continue
		}
		t.isHot.clear(h.page)
		if !t.dense.has(h.page >> chunkShift) {
			if err := t.m.rearm(PageRun{h.page, h.page + 1}); err != nil {
				return err
			}
		}
	}
	t.hot = keep
	return nil
}
