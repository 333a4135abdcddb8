//go:build cgo

package memstore

// uffdTracker is the tracker in which the kernel marks written pages. It reads the marks by scanning all page tables
// after every message. It uses no signals: the kernel handles every fault.
type uffdTracker struct{ m *Memory }

func (t *uffdTracker) Attach() error {
	if _, err := uffd(); err != nil {
		return err
	}
	if t.m.tracked == 0 {
		return nil
	}
	if err := t.m.lay(); err != nil {
		return err
	}
	return t.watchFrom(0)
}

func (t *uffdTracker) watchFrom(from PageCount) error {
	r := PageRun{uint32(from), uint32(t.m.tracked)}
	if err := t.m.watch(r); err != nil {
		return err
	}
	return t.m.arm(r)
}

func (t *uffdTracker) begin() error { return nil }

func (t *uffdTracker) Collect(runs []PageRun) ([]PageRun, error) {
	t.m.stats.FullScans++
	return t.m.scan(runs, PageRun{0, uint32(t.m.tracked)}, queryRearmFast)
}

func (t *uffdTracker) committed(_ []PageIndex, grown PageCount) error { return t.resized(grown) }

func (t *uffdTracker) resized(grown PageCount) error {
	if grown == t.m.tracked {
		return nil
	}
	return t.watchFrom(grown)
}

func (t *uffdTracker) Rollback() error {
	m := t.m
	m.stats.FullScans++
	runs, err := m.scan(m.runs[:0], PageRun{0, uint32(m.tracked)}, queryWritten)
	if err != nil {
		return err
	}
	m.runs = runs
	return m.restore(runs)
}

func (t *uffdTracker) advance(pages []PageIndex) error { return t.m.restore(pageRuns(pages)) }

func (t *uffdTracker) abandon() {}

func (t *uffdTracker) detach() error {
	if t.m.tracked == 0 {
		return nil
	}
	return t.m.unwatch(PageRun{0, uint32(t.m.tracked)})
}

// restore copies the version's contents back into the given pages of a write-protected memory, and protects them again.
func (m *Memory) restore(runs []PageRun) error {
	for _, r := range runs {
		for i := r.Start; i < r.End; i++ {
			m.load(i)
		}
		if err := m.rearm(r); err != nil {
			return err
		}
	}
	return nil
}

// pageRuns converts ascending pages to runs.
func pageRuns(pages []PageIndex) (runs []PageRun) {
	for _, i := range pages {
		runs = appendRun(runs, uint32(i), uint32(i)+1)
	}
	return runs
}
