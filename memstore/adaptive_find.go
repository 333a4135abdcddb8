//go:build cgo

package memstore

import (
	"math/bits"
	"slices"
)

// find appends the armed (write-protected) pages that the message wrote to found, in ascending order. It arms each of
// them again or makes it hot. faults is the thread's number of page faults during the message, and known reports
// whether t.addrs has the address of every one.
func (t *adaptive) find(found []uint32, faults uint64, known bool) ([]uint32, error) {
	// The methods are tried from the cheapest to the most expensive; see adaptive.
	if faults == 0 {
		return found, nil
	}
	if known && t.few(len(t.addrs)) {
		return t.findSampled(found)
	}

	guess, done, err := t.findPredicted(found, faults)
	if done || err != nil {
		return guess, err
	}

	if max(faults, uint64(len(t.hot))) <= uint64(t.limits.hotShared) {
		return t.findFew(found)
	}
	return t.findAll(found)
}

// few reports whether checking this many pages individually is cheaper than a full scan.
func (t *adaptive) few(pages int) bool { return pages*t.limits.walkPages <= int(t.m.tracked) }

// findSampled implements find from the sampled fault addresses: it takes every page that faulted as written, without
// scanning the page tables.
func (t *adaptive) findSampled(found []uint32) ([]uint32, error) {
	base, end := t.m.base, t.m.addr(uint32(t.m.tracked))
	for _, a := range t.addrs {
		if a >= base && a < end {
			if p := uint32((a - base) >> pageShift); !t.dense.has(p >> chunkShift) {
				found = append(found, p)
			}
		}
	}
	slices.Sort(found)
	found = slices.Compact(found)
	return found, t.settle(found)
}

// settle write-protects the written pages in found again. Pages that the last message of this kind also wrote usually
// become hot and stay unprotected instead. While there are few hot pages, so do pages that any recent message wrote,
// and the page after a hot one, where a bump allocator writes next. During fuzzing (after Store.Branch) any page can.
func (t *adaptive) settle(found []uint32) error {
	var again []PageRun
	last, few := t.kind.last, t.limits.hotShared
	if len(last) > 4*len(found)+few { // the last message wrote far more pages, so it predicts nothing
		last = nil
	}

	for k, p := range found {
		for len(last) > 0 && last[0] < p {
			last = last[1:]
		}
		repeated := len(last) > 0 && last[0] == p
		hot := repeated || t.m.store.branching.Load() && len(t.hot) < few/2

		var gap uint8
		if len(found) <= few && len(t.hot) < few {
			gap = t.writeGap(p)
			followsHot := p > 0 && t.isHot.has(p-1) && (k == 0 || found[k-1] != p-1)
			hot = hot || gap > 0 || followsHot
		}

		if !hot || !t.heatUp(p, gap) {
			again = t.appendRearm(again, p)
		}
	}

	t.sortHot()
	return t.rearmAll(again)
}

// appendRearm adds page p to ascending ranges that are to be write-protected. It extends the last range if p is near.
func (t *adaptive) appendRearm(runs []PageRun, p uint32) []PageRun {
	if n := len(runs); n > 0 && p < runs[n-1].End+rearmGap && !t.opensBetween(runs[n-1].End, p) {
		runs[n-1].End = p + 1
		return runs
	}
	return append(runs, PageRun{p, p + 1})
}

// rearmGap is the largest gap, in pages, across which two ranges are merged for scanning or re-arming. Covering the
// clean pages in between is cheaper than a second system call.
const rearmGap = 128

// opensBetween reports whether the pages [from, to) include a hot page or part of a dense chunk, which must not be
// write-protected. The range must be shorter than a chunk.
func (t *adaptive) opensBetween(from, to uint32) bool {
	if len(t.hot) > 0 {
		for p := from; p < to; p++ {
			if t.isHot.has(p) {
				return true
			}
		}
	}
	return t.nDense > 0 && from < to && (t.dense.has(from>>chunkShift) || t.dense.has((to-1)>>chunkShift))
}

// findPredicted implements find by scanning only the pages that the last message of this kind wrote. done is true if
// the number found dirty equals the number of faults, so that no other page can have been written. A page that is marked
// as written but has its old bytes accounts for no fault: the kernel may have dropped its protection.
func (t *adaptive) findPredicted(found []uint32, faults uint64) (_ []uint32, done bool, err error) {
	last := t.kind.last
	if len(last) == 0 || uint64(len(last)) < faults || !t.few(len(last)) {
		return found, false, nil
	}

	// Scan pages that are near each other with one system call. The query leaves out the file pages of dense chunks,
	// which on some kernels look written only while they are resident.
	n := len(found)
	var runs []PageRun
	for k := 0; k < len(last); {
		first := last[k]
		for k++; k < len(last) && last[k] < last[k-1]+rearmGap; k++ {
		}
		if runs, err = t.m.scan(runs, PageRun{first, last[k-1] + 1}, queryOwnedOpen); err != nil {
			return found, false, err
		}
	}

	found = t.appendArmed(found, runs)
	if uint64(len(found)-n) != faults || slices.ContainsFunc(found[n:], t.m.unchanged) {
		return found[:n], false, nil
	}
	return found, true, t.settle(found)
}

func (t *adaptive) isOpen(p uint32) bool {
	return t.dense.has(p>>chunkShift) || t.isHot.has(p)
}

// findFew implements find for few faults and few hot pages. It scans the page tables of everything except dense chunks.
// Unlike findAll, it keeps the hot pages.
func (t *adaptive) findFew(found []uint32) ([]uint32, error) {
	runs, err := t.scanClosed(queryWritten)
	if err != nil {
		return nil, err
	}
	found = t.appendArmed(found, runs)
	return found, t.settle(found)
}

// appendArmed appends the pages of runs that are not open.
func (t *adaptive) appendArmed(pages []uint32, runs []PageRun) []uint32 {
	for _, r := range runs {
		for p := r.Start; p < r.End; p++ {
			if !t.isOpen(p) {
				pages = append(pages, p)
			}
		}
	}
	return pages
}

// scanClosed returns the pages outside the dense chunks that q selects. The result is valid until the next call.
func (t *adaptive) scanClosed(q scanQuery) ([]PageRun, error) {
	t.m.stats.FullScans++
	t.runs = t.runs[:0]
	err := t.closedRanges(func(r PageRun) (err error) {
		t.runs, err = t.m.scan(t.runs, r, q)
		return err
	})
	return t.runs, err
}

// findAll implements find by scanning the page tables of everything except dense chunks. It empties the hot list
// first, so the result includes the formerly hot pages. If messages of this kind keep writing the same pages, those
// become the new hot pages. Otherwise every page is write-protected again.
func (t *adaptive) findAll(found []uint32) ([]uint32, error) {
	t.coolAll()
	query := queryRearm
	if t.kind.same {
		query = queryWritten
	}

	runs, err := t.scanClosed(query)
	if err != nil {
		return nil, err
	}
	found = t.appendArmed(found, runs)
	if t.kind.same {
		err = t.settle(found)
	}
	return found, err
}

// closedRanges calls f with each range of the memory that lies outside the dense chunks.
func (t *adaptive) closedRanges(f func(PageRun) error) error {
	end := uint32(t.m.tracked)
	start := uint32(0)
	for w, x := range t.dense {
		for ; x != 0; x &= x - 1 {
			c := uint32(w<<6 + bits.TrailingZeros64(x))
			if err := f(PageRun{start, max(start, min(c<<chunkShift, end))}); err != nil {
				return err
			}
			start = min((c+1)<<chunkShift, end)
		}
	}
	return f(PageRun{start, end})
}
