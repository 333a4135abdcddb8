package memstore

import (
	"math/bits"
	"os"
	"sync"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// slab is a 2 MiB part of the arena. It holds 512 page slots or a part of a mapped checkpoint file, or is unused.
type slab struct {
	free    [chunkPages / 64]uint64 // bitmap of the free slots
	nfree   uint16
	listed  bool // the slab is in Store.partial
	drained bool // all slots are free and not backed by memory
	file    *backing
}

// slabRange is a run of slabs that were part of an unmapped checkpoint file.
type slabRange struct{ first, count uint32 }

// The Store keeps some empty slabs resident for later commits, instead of returning their memory to the kernel. The
// limit is normally keepEmpty. A large commit raises it to the number of slabs that it used, and later commits lower it
// gradually. It never exceeds StoreConfig.SpareSlabs, by default keepMost. The reason is cost: in a virtual machine
// that returns free memory to its host, the first touch of a slab takes ten times as long as copying its pages.
const (
	keepEmpty = 64
	keepMost  = 256
)

// keepLocked updates s.keep, the number of empty slabs that stay resident, after an allocation of n pages. It returns
// the memory of any further empty slabs to the kernel.
func (s *Store) keepLocked(n int) {
	s.keep = min(max(keepEmpty, s.keep-1, n/chunkPages), s.spareSlabs)
	for k := 0; s.empty > s.keep && k < len(s.partial); k++ {
		if i := s.partial[k]; s.slabs[i].nfree == chunkPages && !s.slabs[i].drained {
			s.drainLocked(i)
			s.empty--
		}
	}
}

// drainLocked returns an empty slab's memory to the kernel.
func (s *Store) drainLocked(i uint32) {
	s.arena.drainSlab(i)
	s.slabs[i].drained = true
}

// allocate fills dst with free slots, ascending where it can.
func (s *Store) allocate(dst []uint32) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range dst {
		slot, err := s.takeLocked()
		if err != nil {
			s.freeLocked(dst[:i])
			return err
		}
		dst[i] = slot
		s.live++
	}
	s.noteBranchedLocked(dst)
	s.keepLocked(len(dst))
	return nil
}

func (s *Store) takeLocked() (uint32, error) {
	if s.closed {
		return 0, ErrClosed
	}
	for s.current < 0 || s.slabs[s.current].nfree == 0 {
		if err := s.nextSlabLocked(); err != nil {
			return 0, err
		}
	}
	b := &s.slabs[s.current]
	if b.nfree == chunkPages && !b.drained {
		s.empty--
	}
	b.drained = false
	for w, x := range b.free {
		if x != 0 {
			bit := bits.TrailingZeros64(x)
			b.free[w] &^= 1 << bit
			b.nfree--
			return uint32(s.current)*chunkPages + uint32(w*64+bit), nil
		}
	}
	panic("memstore: slab counts free slots that it does not have")
}

// nextSlabLocked makes a partly used or new slab the current one, from which slots are allocated. If the only available
// slab is being prefaulted, it waits for that and returns nil without choosing a slab. The caller must then call it
// again.
func (s *Store) nextSlabLocked() error {
	begun := s.current >= 0
	if n := len(s.partial); n > 0 {
		s.current = int(s.partial[n-1])
		s.partial = s.partial[:n-1]
		s.slabs[s.current].listed = false
	} else {
		i, err := s.newSlabLocked()
		if err != nil && s.warming {
			s.awaitWarmLocked() // the last available slab is being prefaulted; the caller tries again
			return nil
		}
		if err != nil {
			return err
		}
		s.current = int(i)
	}
	if begun {
		fresh := len(s.slabs)
		if s.current == fresh-1 {
			fresh--
		}
		s.arena.adviseHuge(uint32(fresh))
		s.warmLocked()
	}
	return nil
}

// newSlabLocked creates a slab of free slots. It adds the slab to no list.
func (s *Store) newSlabLocked() (uint32, error) {
	i, err := s.takeSlabsLocked(1)
	if err != nil {
		return 0, err
	}
	if err := s.arena.openSlab(i); err != nil {
		s.ranges = append(s.ranges, slabRange{i, 1})
		return 0, err
	}
	s.slabs[i] = freeSlab()
	return i, nil
}

// freeSlab returns a slab of free slots that are not yet backed by memory.
func freeSlab() slab {
	b := slab{nfree: chunkPages, drained: true}
	for w := range b.free {
		b.free[w] = ^uint64(0)
	}
	return b
}

// takeSlabsLocked reserves count consecutive unused slabs, and returns the index of the first.
func (s *Store) takeSlabsLocked(count uint32) (uint32, error) {
	for i := range s.ranges {
		if r := &s.ranges[i]; r.count >= count {
			first := r.first
			r.first += count
			if r.count -= count; r.count == 0 {
				s.ranges = append(s.ranges[:i], s.ranges[i+1:]...)
			}
			return first, nil
		}
	}
	first := uint32(len(s.slabs))
	if err := s.arena.grow(uint64(first+count) * chunkPages); err != nil {
		return 0, err
	}
	s.slabs = append(s.slabs, make([]slab, count)...)
	return first, nil
}

// release frees slots that were allocated but never given a handle.
func (s *Store) release(slots []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.freeLocked(slots)
}

// freeLocked frees slots for reuse. It does not invalidate their handles; freeHandlesLocked does. A slot counts as
// live until it is freed here, so that a leak shows in StoreStats.
func (s *Store) freeLocked(slots []uint32) {
	s.live -= uint64(len(slots))
	for _, slot := range slots {
		i := slot >> chunkShift
		b := &s.slabs[i]
		in := slot & (chunkPages - 1)
		if b.free[in>>6]>>(in&63)&1 != 0 {
			panic("memstore: page slot freed twice")
		}
		b.free[in>>6] |= 1 << (in & 63)
		if int(slot>>6) < len(s.branched) {
			s.branched.clear(slot)
		}
		b.nfree++
		if !b.listed && int(i) != s.current {
			b.listed = true
			s.partial = append(s.partial, i)
		}
		if b.nfree == chunkPages {
			s.emptiedLocked(i)
		}
	}
}

// emptiedLocked is called when slab i has become empty. The slab stays resident if the Store keeps fewer empty slabs
// than its limit; otherwise its memory is returned to the kernel.
func (s *Store) emptiedLocked(i uint32) {
	if s.empty < min(max(s.keep, keepEmpty), s.spareSlabs) {
		s.empty++
		return
	}
	s.drainLocked(i)
}

// freeHandlesLocked frees the pages behind handles, whether they are in slots or in a file.
func (s *Store) freeHandlesLocked(handles []pagetrie.Value) {
	var one [1]uint32
	for _, h := range handles {
		slot := s.check(h)
		s.arena.bump(slot)
		if f := s.slabs[slot>>chunkShift].file; f != nil {
			s.live--
			s.filed--
			f.live--
			s.unmapIfUnusedLocked(f)
			continue
		}
		one[0] = slot
		s.freeLocked(one[:])
	}
}

// backing describes a checkpoint file whose pages are mapped or copied into the arena.
type backing struct {
	file         *os.File // nil if the pages were copied instead of mapped
	name         string
	off          int64
	firstSlab    uint32
	slabCount    uint32
	generation   uint32 // of all its handles
	pages        PageCount
	hash         func(PageCount) pagetrie.Hash
	onCorruption func(PageCount) error
	superseded   func(PageCount) bool
	verified     []atomic.Uint32 // bitmap of the verified pages; nil if there are no hashes to verify
	settled      bool            // verification on use has ended for this file
	live         PageCount       // number of its pages that are not freed
	held         int             // references from layouts; see Store.hold
	canary       canary
	closing      sync.Mutex // held by close, and by readers of canary that do not keep the file open
}

func (b *backing) firstSlot() uint32 { return b.firstSlab * chunkPages }
