//go:build cgo

package memstore

import (
	"math/bits"
	"slices"
	"time"
)

// compareWaste is the approximate cost of comparing a page that did not change.
const compareWaste = 300 * time.Nanosecond

func (t *adaptive) committed(changed []PageIndex, grown PageCount) error {
	m := t.m
	t.earn(changed)
	t.ownOpened()

	if t.warm {
		if t.sampler == nil {
			t.kind.astray = mostly(int(m.searched.Load()), len(changed))
		}
		if err := t.coolHot(changed); err != nil {
			return err
		}
		t.thinDense(changed)
		return t.watchFrom(grown)
	}

	t.learn(changed)
	return t.payRent(countPages(m.runs) - len(changed))
}

func (t *adaptive) resized(grown PageCount) error {
	if !t.warm {
		return nil
	}
	return t.watchFrom(grown)
}

func (t *adaptive) watchFrom(from PageCount) error {
	r := PageRun{uint32(from), uint32(t.m.tracked)}
	if r.Start >= r.End {
		return nil
	}
	t.isHot.extend(t.m.tracked)
	if err := t.m.watch(r); err != nil {
		return err
	}
	return t.m.arm(r)
}

// remember updates t.kind with found, the pages that the message wrote. The next message of this kind is expected to
// write them again. A chunk joins the kind's dense set if it had denseOpen written pages twice in a row, or twice
// that many once. A chunk that the prefaulter opened counts as having denseOpen.
func (t *adaptive) remember(found []uint32) {
	k := t.kind
	k.count = len(found)
	if len(found) > 0 {
		k.same = 2*common(found, k.last) > max(len(found), len(k.last))
	}

	k.last = k.last[:0]
	if len(found)+len(t.hot) <= t.limits.rememberMax {
		k.last = append(k.last, found...)
		if len(t.hot) > 0 {
			k.last = slices.Compact(t.withHot(k.last, true))
		}
	}

	once := t.spare
	clear(once)
	many := func(c uint32, surely bool) {
		once.set(c)
		if surely || k.once.has(c) {
			k.dense.set(c)
		}
	}

	for i := 0; i < len(found); {
		c, n := found[i]>>chunkShift, 0
		for ; i < len(found) && found[i]>>chunkShift == c; i++ {
			n++
		}
		if n >= t.limits.denseOpen {
			many(c, n >= 2*t.limits.denseOpen)
		}
	}
	for _, r := range t.opened {
		for c := r.Start >> chunkShift; c<<chunkShift < r.End; c++ {
			many(c, false)
		}
	}
	k.once, t.spare = once, k.once
}

// noteOpened adds the chunks that the prefaulter opened during the message to the dense set, so that all their pages
// are candidates. It registers them with userfaultfd again, so that setDense can protect them.
func (t *adaptive) noteOpened() error {
	if t.prefaulter == nil {
		return nil
	}
	if t.opened = t.prefaulter.takeOpened(t.opened[:0]); len(t.opened) == 0 {
		return nil
	}
	for _, r := range t.opened {
		t.dense.setChunks(r)
	}
	t.nDense = t.dense.count()
	return t.m.watch(PageRun{t.opened[0].Start, t.opened[len(t.opened)-1].End})
}

// ownOpened keeps copy-in away from the pages that the prefaulter opened, which it has usually copied.
func (t *adaptive) ownOpened() {
	for _, r := range t.opened {
		t.owns(r)
	}
}

// mostly reports whether n is more than a quarter of the second argument, a total.
func mostly(n, of int) bool { return 4*n > of }

// common returns the size of the intersection of two ascending lists.
func common(a, b []uint32) (n int) {
	for i, j := 0, 0; i < len(a) && j < len(b); {
		switch {
		case a[i] < b[j]:
			i++
		case a[i] > b[j]:
			j++
		default:
			n, i, j = n+1, i+1, j+1
		}
	}
	return n
}

// setDense makes want the set of dense chunks: it removes the write protection of the chunks in want, and restores it
// for chunks that are no longer dense.
func (t *adaptive) setDense(want bitset) error {
	if slices.Equal(t.dense, want) {
		return nil
	}
	end := uint32(t.m.tracked)
	var open, shut []PageRun
	for w := range want {
		for x := want[w] ^ t.dense[w]; x != 0; x &= x - 1 {
			c := uint32(w<<6 + bits.TrailingZeros64(x))
			r := PageRun{min(c<<chunkShift, end), min((c+1)<<chunkShift, end)}
			if want.has(c) {
				open = appendRun(open, r.Start, r.End)
			} else {
				shut = appendRun(shut, r.Start, r.End)
			}
		}
	}
	for _, r := range open {
		if err := t.m.open(r); err != nil {
			return err
		}
	}
	for _, r := range shut {
		if err := t.m.arm(r); err != nil { // pages that are not mapped would otherwise look written
			return err
		}
	}
	copy(t.dense, want)
	t.nDense = want.count()
	return nil
}

// setChunks adds the chunks that overlap r to a set of chunks.
func (b bitset) setChunks(r PageRun) {
	for c := r.Start >> chunkShift; c<<chunkShift < r.End; c++ {
		b.set(c)
	}
}

func (b bitset) count() (n int) {
	for _, x := range b {
		n += bits.OnesCount64(x)
	}
	return n
}

// thinDense removes the chunks with few changed pages from this kind's dense set, so that they are write-protected
// again before the next message of this kind.
func (t *adaptive) thinDense(changed []PageIndex) {
	if t.nDense == 0 {
		return
	}
	i := 0
	for w, x := range t.dense {
		for ; x != 0; x &= x - 1 {
			c := uint32(w<<6 + bits.TrailingZeros64(x))
			for i < len(changed) && uint32(changed[i])>>chunkShift < c {
				i++
			}
			n := 0
			for ; i < len(changed) && uint32(changed[i])>>chunkShift == c; i++ {
				n++
			}
			if n < t.limits.denseClose {
				t.kind.dense.clear(c)
			}
		}
	}
}

func (t *adaptive) Rollback() error {
	faults, known, err := t.endFaults()
	if err != nil {
		return err
	}
	if !t.warm {
		return t.rollbackCold()
	}

	// The candidates are found as for a commit, and the next message of this kind learns from them too.
	found, err := t.find(t.pages[:0], faults, known)
	if err != nil {
		return err
	}
	t.pages = found
	t.remember(found)
	t.ownOpened()
	for _, p := range found {
		t.owns(PageRun{p, p + 1})
	}
	if t.m.query {
		t.markSilent(found)
	}
	t.m.runs = t.join(t.m.runs[:0], found)

	// find has protected most written pages again. Restoring one is another write, so it must be protected once more.
	var changed []PageIndex
	var again []PageRun
	for _, r := range t.m.runs {
		for i := r.Start; i < r.End; i++ {
			if !t.m.put(i) {
				continue
			}
			changed = append(changed, PageIndex(i))
			if !t.isOpen(i) {
				again = appendRun(again, i, i+1)
			}
		}
	}
	if err := t.rearmAll(again); err != nil {
		return err
	}

	t.thinDense(changed)
	return t.coolHot(changed)
}

func (t *adaptive) advance(pages []PageIndex) error {
	if !t.warm {
		return t.cow.advance(pages)
	}
	var again []PageRun
	for _, i := range pages {
		t.owns(PageRun{uint32(i), uint32(i) + 1})
		if t.m.load(uint32(i)); !t.isOpen(uint32(i)) {
			again = appendRun(again, uint32(i), uint32(i)+1)
		}
	}
	for _, r := range again {
		if err := t.m.rearm(r); err != nil {
			return err
		}
	}
	return nil
}

func (t *adaptive) abandon() { t.unlock() }

func (t *adaptive) detach() error {
	t.unlock()
	t.freePrefaulter()
	t.bring.release()
	if !t.warm {
		return nil
	}
	return t.m.unwatch(PageRun{0, uint32(t.m.tracked)})
}
