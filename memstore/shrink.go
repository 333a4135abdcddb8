//go:build cgo

package memstore

import (
	"fmt"
	"slices"
)

// shrinker is implemented by the trackers that can follow a memory that becomes smaller between messages.
type shrinker interface {
	// shrunk forgets the pages from m.tracked up to the previous size, which is the argument.
	shrunk(old PageCount) error
}

var _ = []shrinker{(*adaptive)(nil), (*protectTracker)(nil), (*cowTracker)(nil), (*uffdTracker)(nil),
	(*compareTracker)(nil)}

// Shrink is like Advance, for a version that is smaller than the memory. Afterwards the caller must replace the engine's
// pages from v.Size on by a new mapping, so that they are zero when the memory grows again.
//
// Shrink changes nothing and returns ErrSize if the tracker cannot follow, or if a checkpoint file is mapped beyond
// v.Size. The caller must then Detach, and attach a new Memory.
func (m *Memory) Shrink(v Version) error {
	m.hold()
	defer m.letGo()
	if err := m.want(idle, "Shrink"); err != nil {
		return err
	}

	builtIn := m.between.(*fallbackTracker)
	tracker, follows := builtIn.Mechanism.(shrinker)
	cutsFile := slices.ContainsFunc(m.layout.extents, func(e extent) bool { return PageCount(e.end()) > v.Size })
	if !follows || cutsFile || v.Size >= m.tracked || v.Size%pagesPerWasm != 0 {
		return fmt.Errorf("shrink memory of %d pages to a version of %d: %w", m.size, v.Size, ErrSize)
	}

	old := m.tracked
	m.size, m.tracked = v.Size, v.Size
	pages := m.setVersion(v)
	if err := builtIn.after(tracker.shrunk(old)); err != nil {
		return m.fail("shrink", err)
	}
	if err := m.tracker.advance(pages); err != nil {
		return m.fail("shrink", err)
	}
	return nil
}

func (t *compareTracker) shrunk(PageCount) error { return nil }

// The kernel drops the write protection of a range together with its mapping.
func (t *uffdTracker) shrunk(PageCount) error { return nil }

// shrunk zeroes the end of the image. A later move writes only the pages that were touched, and maps the others from it.
func (t *cowTracker) shrunk(PageCount) error {
	if t.image == nil {
		return nil
	}
	for _, size := range []PageCount{t.m.tracked, t.m.reserved} {
		if err := t.image.Truncate(int64(size.Bytes())); err != nil {
			return fmt.Errorf("memory image: %w", err)
		}
	}
	return nil
}

// shrunk drops the hot and the predicted pages beyond the end. Dense chunks may stay: their users stop at the end.
func (t *adaptive) shrunk(PageCount) error {
	end := uint32(t.m.tracked)
	for len(t.hot) > 0 && t.hot[len(t.hot)-1].page >= end {
		t.isHot.clear(t.hot[len(t.hot)-1].page)
		t.hot = t.hot[:len(t.hot)-1]
	}

	for _, k := range t.kinds {
		below, _ := slices.BinarySearch(k.last, end)
		k.last = k.last[:below]
	}
	return nil
}

// shrunk leaves faults beyond the end to the engine, which turns them into traps.
func (t *protectTracker) shrunk(old PageCount) error {
	if t.region == nil {
		return nil
	}
	t.open = clip(t.open, uint32(t.m.tracked))
	clear(t.region.state[t.m.tracked:old])
	return t.region.extend(t.m.tracked)
}
