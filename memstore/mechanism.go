//go:build cgo

package memstore

// Tracking creates the dirty-page tracking mechanism of each attached memory. Tracker implements it.
type Tracking interface {
	// Track returns the mechanism for m, which is about to be attached with configuration c.
	Track(m *Memory, c MemoryConfig) (Mechanism, error)
}

// Mechanism tracks the dirty pages of one Memory, which calls it on the goroutine that uses the Memory. An error breaks
// the Memory, except that a host limit causes a fallback to TrackerCow. Only this package implements Mechanism, but
// another package can wrap one by embedding it. Wrapping disables copy-in between messages.
type Mechanism interface {
	// Attach loads the memory's version into its address range and starts tracking.
	Attach() error
	// begin arms tracking for a message.
	begin() error
	// Collect appends, in ascending order, runs of pages below the memory's size that cover every page written since
	// begin.
	Collect(runs []PageRun) ([]PageRun, error)
	// committed follows Collect when the message's changes are in m.version. Pages from grown on are new to the
	// tracker. changed are the pages that differ from the version before.
	committed(changed []PageIndex, grown PageCount) error
	// Rollback restores the bytes of every page written since begin. Collect was not called.
	Rollback() error
	// abandon ends a message without commit or rollback. Only detach may follow.
	abandon()
	// advance brings pages to m.version, which is already the new one. All of them are below m.size.
	advance(pages []PageIndex) error
	// detach stops tracking; the range's contents no longer matter.
	detach() error
}

// idleMechanism is the work that a tracker does between messages, bypassing any wrappers. It is separate from
// Mechanism, whose method set is released API.
type idleMechanism interface {
	// resized starts tracking the pages from grown on, which were added between messages, possibly before the first.
	resized(grown PageCount) error
	// inspect calls read for all pages of r that have live bytes. It leaves tracking and resident memory as they were.
	// r is not empty and has at most AuditSlice pages.
	inspect(r PageRun, read func(PageRun)) error
}

var _ = []idleMechanism{(*signalTracker)(nil), (*cowTracker)(nil), (*uffdTracker)(nil), (*adaptive)(nil),
	(*compareTracker)(nil)}

// mechanisms maps tracker names to their implementations.
var mechanisms = map[Tracker]func(*Memory) Mechanism{
	TrackerNaive: func(m *Memory) Mechanism { return newFaulting(m, faultingOptions{}) },
	TrackerPrefetch: func(m *Memory) Mechanism {
		return newFaulting(m, faultingOptions{mapFiles: true, readWriteBit: true, ahead: true})
	},
	TrackerWholePage: func(m *Memory) Mechanism {
		return newFaulting(m, faultingOptions{mapFiles: true, readWriteBit: true, whole: true})
	},
	TrackerCow:           newCopying,
	TrackerUffd:          func(m *Memory) Mechanism { return &uffdTracker{m: m} },
	TrackerAdaptive:      newAdaptive,
	TrackerCompare:       func(m *Memory) Mechanism { return &compareTracker{m: m} },
	trackerPrefetchMap:   func(m *Memory) Mechanism { return newFaulting(m, faultingOptions{mapFiles: true}) },
	trackerPrefetchQuery: func(m *Memory) Mechanism { return newFaulting(m, faultingOptions{readWriteBit: true}) },
	trackerPrefetchAhead: func(m *Memory) Mechanism { return newFaulting(m, faultingOptions{ahead: true}) },
}

// Track implements Tracking.
func (t Tracker) Track(m *Memory, _ MemoryConfig) (Mechanism, error) {
	if t == TrackerAuto {
		t = Fastest()
	}
	if mechanism := mechanisms[t]; mechanism != nil {
		return &fallbackTracker{Mechanism: mechanism(m), m: m}, nil
	}
	_, err := ParseTracker(string(t))
	return nil, err
}
