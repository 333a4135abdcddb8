//go:build !cgo

package memstore

import (
	"io"
	"os"
)

// Tracking selects how dirty pages are found. Without cgo there are no live memories to track.
type Tracking interface{ tracks() }

func (Tracker) tracks() {}

// Telling returns t: without cgo there are no live memories.
func (t Tracker) Telling(func(error)) Tracking { return t }

// heapSlots is the capacity of a Store without cgo, in pages: 256 MiB. Their metadata tables are allocated up front.
const heapSlots = 1 << 16

// arena holds the Store's pages in the Go heap, a slab at a time.
type arena struct {
	slotTables
	slabs [][]byte // nil for slabs that are unused or were released
}

func (a *arena) open(_, limit uint32) error {
	a.slots = min(limit, heapSlots)
	a.slabs = make([][]byte, a.slots/chunkPages)
	a.tables[0] = slotTable{gens: make([]uint32, a.slots), hashed: make([]uint32, a.slots), hashes: make([][32]byte, a.slots)}
	return nil
}

// grow only checks the number of slots: without cgo the arena has a fixed size.
func (a *arena) grow(slots uint64) error {
	if slots > uint64(a.slots) {
		return ErrStoreFull
	}
	return nil
}

func (a *arena) close() error {
	*a = arena{}
	return nil
}

func (a *arena) adviseHuge(uint32) {}

func (a *arena) openSlab(slab uint32) error {
	a.touchSlab(slab)
	return nil
}

func (a *arena) touchSlab(slab uint32) {
	if a.slabs[slab] == nil {
		a.slabs[slab] = make([]byte, slabBytes)
	}
}

// drainSlab does nothing: without cgo a free slab keeps its memory for reuse.
func (a *arena) drainSlab(uint32) {}

// mapFile reads a file's pages into its slabs.
func (a *arena) mapFile(b *backing, from io.ReaderAt) error {
	for i := range b.slabCount {
		slab := make([]byte, min(slabBytes, b.pages.Bytes()-uint64(i)*slabBytes))
		if _, err := from.ReadAt(slab, b.off+int64(i)*slabBytes); err != nil {
			return err
		}
		a.slabs[b.firstSlab+i] = slab
	}
	return nil
}

func (a *arena) unmapFile(b *backing) error {
	clear(a.slabs[b.firstSlab : b.firstSlab+b.slabCount])
	return nil
}

// slotBytes returns the page in a slot, without checking its generation.
func (a *arena) slotBytes(slot uint32) []byte {
	at := slot % chunkPages * PageSize
	return a.slabs[slot/chunkPages][at : at+PageSize : at+PageSize]
}

// ownFile returns nil: the file's pages are copied, so it is not needed again.
func ownFile(*os.File) (*os.File, error) { return nil, nil }

// canary is empty: no file is mapped.
type canary struct{}

func (*backing) plantCanary() error { return nil }
func (*canary) isLost() bool        { return false }
func (*canary) free()               {}

// copyQueue is empty: there are no live memories.
type copyQueue struct{}

// Probe reports that there is no choice of trackers without cgo.
func Probe() Choice {
	return Choice{Tracker: TrackerCompare, Why: "built without cgo: there are no live memories whose pages could be tracked"}
}

// Fastest returns the tracker that Probe chooses.
func Fastest() Tracker { return Probe().Tracker }
