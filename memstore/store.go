package memstore

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// maxExtents is the default of StoreConfig.Extents. Each extent is a mapping, so this is far below vm.max_map_count.
const maxExtents = 2048

// StoreConfig sets up a Store. The zero value is usable.
type StoreConfig struct {
	// ReserveBytes is the address space reserved for pages, including checkpoint mappings; the maximum is 16 TiB. With
	// 0, the Store reserves 256 GiB, and as much again whenever that is used up, up to the maximum. Memory is used only
	// as pages are added.
	ReserveBytes uint64
	// CopyIn configures the background work between messages.
	CopyIn CopyInConfig
	// BatchPages bounds the pages that are compared, copied, hashed, merged or freed as one piece of work. With 0,
	// each kind of work has its own size, from 64 to 2048 pages.
	BatchPages int
	// Extents bounds the kernel mappings of checkpoint files for one memory; further pages are copied. 0 means 2048.
	Extents int
	// SpareSlabs bounds the empty slabs, of 2 MiB each, that stay resident for later commits. 0 means 256, and a
	// negative number none.
	SpareSlabs int
	// TrackerPages, from 4 to 512, lowers the thresholds of TrackerAdaptive and TrackerProtect, so that they treat
	// about this many pages as they would treat 2 MiB. It is for tests with small memories, and costs time. On a host
	// without perf events, TrackerAdaptive then derives its page faults from the page tables. 0 keeps the defaults.
	TrackerPages int
}

// CopyInConfig configures copy-in: making private copies of pages between messages, so that a later first write need
// not wait for copy-on-write. Only the adaptive tracker does this, and never for queries. It affects speed, not
// results. The zero value is usable.
type CopyInConfig struct {
	// PerWrite is the number of pages to copy in for each first write to a page. 0 means 64; a negative value disables
	// copy-in.
	PerWrite int
	// LeastBytes is the size of the smallest memory that gets copy-in. 0 means 1 MiB.
	LeastBytes uint64
	// MemoryBytes bounds the bytes copied in for one memory. 0 means 512 MiB.
	MemoryBytes uint64
	// MappedBytes, if not 0, is a further such bound for a memory that maps checkpoint files.
	MappedBytes uint64
	// Manual disables the background worker. The caller then calls Store.CopyIn when the host is idle.
	Manual bool
}

const (
	maxReserve = 16 << 40

	leastTrackerPages = 4

	copyInPerWrite = 64
	copyInLeast    = 1 << 20
	copyInMemory   = 512 << 20
)

// Validate returns an error if a field is out of range.
func (c StoreConfig) Validate() error {
	if c.ReserveBytes > maxReserve {
		return fmt.Errorf("ReserveBytes %d: at most %d", c.ReserveBytes, uint64(maxReserve))
	}
	if c.BatchPages < 0 || c.Extents < 0 {
		return fmt.Errorf("BatchPages %d and Extents %d: neither may be negative", c.BatchPages, c.Extents)
	}
	if n := c.TrackerPages; n != 0 && (n < leastTrackerPages || n > chunkPages) {
		return fmt.Errorf("TrackerPages %d: want 0, or %d to %d", n, leastTrackerPages, chunkPages)
	}
	return nil
}

func (c CopyInConfig) withDefaults() CopyInConfig {
	if c.PerWrite == 0 {
		c.PerWrite = copyInPerWrite
	}
	if c.LeastBytes == 0 {
		c.LeastBytes = copyInLeast
	}
	if c.MemoryBytes == 0 {
		c.MemoryBytes = copyInMemory
	}
	return c
}

// Store holds the immutable pages of one replica, each named by a pagetrie.Value. All methods are safe for concurrent
// use. It implements pagetrie.BatchHasher.
type Store struct {
	arena      arena
	unverified atomic.Int32 // number of checkpoint files with unverified pages
	mapped     atomic.Int32 // number of checkpoint files that are reverifiable
	copyIn     CopyInConfig
	batchPages int // StoreConfig.BatchPages
	extents    int // StoreConfig.Extents
	spareSlabs int // StoreConfig.SpareSlabs
	scale      int // StoreConfig.TrackerPages
	copying    copyQueue
	running    atomic.Int32 // number of memories that are running a message
	// branching is set by Branch. branched is the set of slots allocated since then that are still in use; mu guards
	// it.
	branching atomic.Bool
	branched  bitset

	mu       sync.Mutex
	closed   bool
	slabs    []slab   // all slabs used so far, by index
	current  int      // slab that slots are taken from, -1 for none
	partial  []uint32 // slabs with free slots, other than current
	ranges   []slabRange
	warming  bool      // a goroutine is prefaulting slabs (warm.go)
	warmed   sync.Cond // signaled when that goroutine adds a slab or ends
	empty    int       // number of empty slabs that are still resident
	keep     int       // the most empty slabs that stay resident; see keepEmpty
	live     uint64
	filed    uint64 // live pages that are in checkpoint files
	audited  uint64 // StoreStats.Audited
	epoch    uint64
	pins     pinList
	retired  []retirement
	sweeping bool   // a goroutine is freeing retired pages
	waiting  uint64 // number of pages in retired
}

// OpenStore reserves a Store's address range.
func OpenStore(c StoreConfig) (*Store, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("open page store: %w", err)
	}
	s := &Store{current: -1, epoch: 1, copyIn: c.CopyIn.withDefaults()}
	s.batchPages, s.extents = c.BatchPages, cmp.Or(c.Extents, maxExtents)
	s.spareSlabs = max(cmp.Or(c.SpareSlabs, keepMost), 0)
	s.scale = c.TrackerPages
	s.warmed.L = &s.mu
	slots, limit := uint32(zoneSlots), uint32(maxSlots)
	if c.ReserveBytes != 0 {
		slots = uint32(min((c.ReserveBytes+slabBytes-1)/slabBytes*chunkPages, maxSlots))
		limit = slots
	}
	if err := s.arena.open(slots, limit); err != nil {
		_ = s.arena.close()
		return nil, fmt.Errorf("open page store: %w", err)
	}
	return s, nil
}

// Close unmaps everything. No page, Version or Memory of the Store may be used afterwards.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	for s.warming {
		s.awaitWarmLocked()
	}
	for _, b := range s.mappedFilesLocked() {
		b.close()
	}
	return s.arena.close()
}

func makeValue(gen, slot uint32) pagetrie.Value {
	return pagetrie.Value(uint64(gen)<<32 | uint64(slot))
}
func slotOf(h pagetrie.Value) uint32 { return uint32(h) }

// check returns the slot of the handle h. It panics if the page has been freed or h is invalid.
func (s *Store) check(h pagetrie.Value) uint32 {
	slot := slotOf(h)
	if !s.arena.isCurrent(slot, uint32(h>>32)) {
		panic(fmt.Sprintf("memstore: page handle %#x is not live: use after free, or a handle of another store", uint64(h)))
	}
	return slot
}

// Page returns the 4096 bytes behind a handle. The slice is read-only. It is valid until a commit replaces the page,
// and after that for as long as a Pin taken before that commit is held. Page panics if the page has been freed.
//
// If a page of a checkpoint file does not match its hash at its first use, Page panics with a *pagetrie.Unreadable. For
// later changes of the file, see Verify.
func (s *Store) Page(h pagetrie.Value) []byte {
	slot := s.check(h)
	if s.unverified.Load() != 0 {
		if err := s.verify(h); err != nil {
			panic(err)
		}
	}
	return s.arena.slotBytes(slot)
}

// batchSize returns the size of a piece of work that usually has the given size, within StoreConfig.BatchPages. s may
// be nil: the memory of a probe has no Store.
func (s *Store) batchSize(usual int) int {
	if s == nil || s.batchPages == 0 {
		return usual
	}
	return min(usual, s.batchPages)
}

// parallel calls f concurrently on disjoint subranges of [0, n), each of about grain items, using one goroutine per
// CPU. If f panics with a *pagetrie.Unreadable, parallel waits for the other calls and then re-panics.
func parallel(n, grain int, f func(lo, hi int)) {
	if n < 2*grain || runtime.GOMAXPROCS(0) == 1 { // GOMAXPROCS takes the scheduler's lock
		f(0, n)
		return
	}
	share(parts{n, grain, f}, min(runtime.GOMAXPROCS(0), n/grain)-1, func(help func()) { go help() })
}

// parts describes a parallel loop: f is called on consecutive subranges of [0, n), each of at most grain items.
type parts struct {
	n, grain int
	f        func(lo, hi int)
}

// share runs the loop p on the calling goroutine and on extra goroutines, as many as helpers says. It launches each by
// calling start. It waits only for those that begin before the work runs out; the others exit as soon as they get a
// CPU.
func share(p parts, helpers int, start func(help func())) {
	var next atomic.Int64
	work := func() (err error) {
		defer pagetrie.CatchUnreadable(&err)
		for {
			lo := int(next.Add(int64(p.grain))) - p.grain
			if lo >= p.n {
				return nil
			}
			p.f(lo, min(lo+p.grain, p.n))
		}
	}
	var mu sync.Mutex
	var begun sync.WaitGroup
	var errs []error
	late := false
	for range helpers {
		start(func() {
			mu.Lock()
			if late {
				mu.Unlock()
				return
			}
			begun.Add(1)
			mu.Unlock()
			defer begun.Done()
			if err := work(); err != nil {
				mu.Lock()
				errs = append(errs, err)
				mu.Unlock()
			}
		})
	}
	err := work()
	mu.Lock()
	late = true
	mu.Unlock()
	begun.Wait()
	for _, err := range append(errs, err) {
		if err != nil {
			panic(err)
		}
	}
}

// Add copies a page into the Store and returns its handle. It panics if the page is not PageSize bytes long or is all
// zero: zero pages are represented by their absence.
func (s *Store) Add(page []byte) (pagetrie.Value, error) {
	if len(page) != PageSize || isZero(page) {
		panic("memstore: Add wants a page of 4096 bytes that is not all zero")
	}
	var slot [1]uint32
	if err := s.allocate(slot[:]); err != nil {
		return 0, fmt.Errorf("add page: %w", err)
	}
	return s.fill(slot[0], page), nil
}

var zeroPage [PageSize]byte

func isZero(page []byte) bool { return bytes.Equal(page, zeroPage[:]) }

// fill copies page into an allocated slot and returns its handle.
func (s *Store) fill(slot uint32, page []byte) pagetrie.Value {
	copy(s.arena.slotBytes(slot), page)
	return makeValue(s.arena.gen(slot), slot)
}

// Drop frees all pages of a version that no commit will replace, such as the last version of a deleted canister, or a
// version that a restored checkpoint supersedes. The pages stay readable until the Pins held now are released. No
// Memory may be attached to the version.
func (s *Store) Drop(v Version) {
	var handles []pagetrie.Value
	for _, h := range v.Pages.All() {
		handles = append(handles, h)
	}
	s.retire(handles)
}

// Supersede frees the pages of old that next does not share, once the Pins held now are released. Use it when a version
// built outside a Memory replaces old, such as the same contents mapped from a new checkpoint. Advance all Memories to
// next first. The cost is proportional to the difference.
func (s *Store) Supersede(old, next Version) { s.SupersedeShared(old, next, nil) }

// StoreStats counts the pages of a Store.
type StoreStats struct {
	Live    uint64 // pages that are not freed, including Waiting
	Files   uint64 // live pages that are in checkpoint files
	Waiting uint64 // replaced pages that are kept until a Pin is released
	Slots   uint64 // capacity, in pages, of the part of the arena used so far
	Pins    int
	Audited uint64 // mapped pages that Memory.Audit has hashed so far
}

// Stats returns the Store's current page counts.
func (s *Store) Stats() StoreStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return StoreStats{Live: s.live, Files: s.filed, Waiting: s.waiting, Slots: uint64(len(s.slabs)) * chunkPages,
		Pins: s.pins.len, Audited: s.audited}
}
