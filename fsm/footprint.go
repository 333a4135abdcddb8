package fsm

import (
	"errors"

	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Footprint says what MapCheckpoint would gain. It is not replicated. All fields are in bytes, and count only pages
// that are not zero.
type Footprint struct {
	// Large is the size of the memories of more than the given size.
	Large uint64
	// Private is their part that is not mapped from files, and Unsaved their part that the last checkpoint lacks.
	Private, Unsaved uint64
	// Changed counts the pages of all memories that differ from those at the previous call. It is 0 if Large is.
	Changed uint64
	// Mapped is today's size of the memories that were mapped from a checkpoint, whether they count as large or not.
	Mapped uint64
	// Replaced is the size of the mapped files that newer checkpoints have replaced. They still take disk space. The
	// files of a restored state count only if Large is not 0.
	Replaced uint64
}

// Footprint measures the newest state. above is as in MapCheckpoint. The cost is proportional to the pages that have
// changed. Only one goroutine may call it at a time.
func (m *Machine) Footprint(above uint64) (f Footprint, err error) {
	p, err := m.acquire()
	if err != nil {
		return f, err
	}
	defer func() {
		m.stopIfUnreadable(err)
		err = errors.Join(err, m.release(p))
	}()
	defer pagetrie.CatchUnreadable(&err)

	w := p.world
	memories, saved, before := w.memories(&p.state), w.since(), w.measured
	for _, memory := range memories {
		v := memory.version
		size := memstore.PageCount(v.Pages.Len()).Bytes()
		if _, isMapped := w.mapped[memory.name]; isMapped {
			f.Mapped += size
		}
		if v.Size.Bytes() > above {
			f.Large += size
			f.Private += newPages(w.mapped[memory.name].version, v).Bytes()
			f.Unsaved += newPages(saved[memory.name].version, v).Bytes()
		}
	}
	if w.checkpoint != nil && (f.Large > 0 || w.isCopy) {
		f.Replaced = w.checkpoint.ReplacedBytes()
	}
	if f.Large == 0 {
		w.measured = nil
		return f, nil
	}

	w.measured = byName(memories)
	for _, memory := range memories {
		f.Changed += newPages(before[memory.name].version, memory.version).Bytes()
	}
	return f, nil
}

// newPages counts the pages of v that base lacks, or has under another handle. The pages of base may have been freed.
func newPages(base, v memstore.Version) (n memstore.PageCount) {
	if base.Pages.Len() == 0 {
		return memstore.PageCount(v.Pages.Len())
	}
	for c := range pagetrie.Diff(base.Pages, v.Pages) {
		if c.HasNew {
			n++
		}
	}
	return n
}
