//go:build cgo

package memstore

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// MemoryConfig describes the address range and initial contents of a Memory.
type MemoryConfig struct {
	Store   *Store   // holds the version's pages; required
	Tracker Tracking // required; a Tracker, or a Tracking that wraps one
	// Base is the address of the memory's first byte, a multiple of 4096. The engine keeps the range until Detach.
	Base uintptr
	// Reserved is how far the memory can grow in place, in bytes: the engine's reservation without its guards.
	Reserved uint64
	// Size is the current size of the engine's memory in bytes. All of it must be accessible, and it must cover
	// Version.Size.
	Size uint64
	// Version is the initial contents. If the engine's memory is larger, the rest is zeroed and becomes part of the
	// version at the first Commit. The version's pages must not be freed during Attach: either a Pin holds them, or it
	// is the newest version of its memory.
	Version Version
	// Adopt keeps the current bytes of the engine's memory and treats them as written by the first message. Version
	// must be zero. Use it for a new instance whose data segments the engine has already written.
	Adopt bool
	// Query makes a memory whose effects are always thrown away: Rollback only, no Commit. Its caller must hold a Pin
	// that covers Version (or the version given to Advance) from Begin to Rollback.
	Query bool
	// Clock measures the times in Stats; nil means the monotonic clock. A benchmark may want CPU time.
	Clock func() time.Duration
	// Like optionally names another memory of the same canister, to speed up Attach. Attach reuses that memory's list
	// of checkpoint mappings and visits only the pages in which the two versions differ. That memory may be in use by
	// another goroutine, or detached.
	Like *Memory
}

// maxReserved is the address range of a 32-bit memory, in bytes.
const maxReserved = 4 << 30

// Validate reports everything that is wrong with the configuration.
func (c MemoryConfig) Validate() error {
	var faults []error
	fault := func(bad bool, format string, args ...any) {
		if bad {
			faults = append(faults, fmt.Errorf(format, args...))
		}
	}
	fault(c.Store == nil, "Store is missing")
	fault(c.Tracker == nil, "Tracker is missing")
	fault(c.Base%PageSize != 0, "Base %#x is not a multiple of %d", c.Base, PageSize)
	fault(c.Reserved > maxReserved, "Reserved %d is more than %d", c.Reserved, uint64(maxReserved))
	fault(c.Size > c.Reserved, "Size %d is more than Reserved %d", c.Size, c.Reserved)
	fault(c.Size%WasmPageSize != 0, "Size %d is not a multiple of %d", c.Size, WasmPageSize)
	fault(c.Version.Size%pagesPerWasm != 0, "Version.Size %d is not a multiple of %d pages", c.Version.Size, pagesPerWasm)
	fault(c.Version.Size.Bytes() > c.Size, "Version has %d bytes, the engine's memory %d", c.Version.Size.Bytes(), c.Size)
	fault(c.Adopt && (c.Version.Size > 0 || c.Version.Pages.Len() > 0), "Adopt wants the zero Version")
	fault(c.Adopt && c.Query, "Adopt and Query exclude each other")
	return errors.Join(faults...)
}

type memoryState int

const (
	idle memoryState = iota
	running
	grown // Rollback returned ErrGrown; only Detach may follow
	broken
	detached
)

// Memory is one live linear memory with its newest version. It is not safe for concurrent use.
type Memory struct {
	shared Shared // earlier versions whose pages commits must not free; see Share

	// mu is held from Begin to Commit or Rollback, and during every other call; the Store's worker takes it between
	// them.
	mu     sync.Mutex
	held   bool        // whether the Memory's user holds mu; only that goroutine accesses it
	wanted atomic.Bool // the user is waiting for mu, so the worker should yield
	queued bool        // the memory is in the Store's copy-in queue
	counts bool        // the memory is counted in Store.running

	store    *Store
	tracker  Mechanism
	between  idleMechanism // the built-in tracker, bypassing any wrapper; used between messages
	base     uintptr
	mem      []byte // the reserved range; what is above size is not accessible
	reserved PageCount
	size     PageCount // size of the engine's memory when the last message began
	tracked  PageCount // pages under tracking; less than size only with MemoryConfig.Adopt
	query    bool
	kind     uint64 // the running message's hint from BeginKind
	version  Version
	layout   *layout
	extents  int // number of the layout's extents that are mapped: all, or 0 if mappings are scarce

	// handles caches version.Pages as a flat table indexed by page, with 0 for an absent page. It is loaded one chunk
	// at a time, as needed, and filled records which chunks are loaded. In other chunks, a non-zero entry is valid, but
	// 0 means that the trie must be consulted.
	handles       []pagetrie.Value
	handlesInHeap bool // handles is in the Go heap, because mmap failed
	filled        []bool
	misses        []uint8 // per chunk, the trie lookups made while it was not filled

	// lines holds a hint for each page: the 64-byte line in which it last differed from the committed version, or last
	// faulted. Comparisons look there first. It is indexed by the low bits of the page number: while it is short,
	// pages share entries, which costs time only.
	lines    []uint8
	searched atomic.Int64 // pages of the last comparison whose hint in lines was wrong

	verified bitset // checkpoint pages that Memory.verify has verified; nil if there are none

	ignoresResidency bool // the memory is part of an exact run; see residency.go

	expiring []PageRun // written pages that the next Begin will discard; see AuditExpiring

	state memoryState
	err   error     // the error that broke the memory
	runs  []PageRun // scratch space of Collect
	clock func() time.Duration
	stats Stats
}

// Stats counts a Memory's work since Attach. It is nondeterministic and must not influence replicated state.
type Stats struct {
	Messages  uint64
	Signals   uint64 // faults that reached the signal handler
	Faults    uint64 // page faults of the guest's thread, where the tracker counts them
	Syscalls  uint64 // system calls of the tracker, including its signal handler
	Copied    uint64 // pages copied into the memory (first touch, rollback, advance)
	Compared  uint64 // pages compared by bytes
	Candidate uint64 // pages that the tracker reported
	Changed   uint64 // pages that differed
	FullScans uint64 // walks over the whole memory's page tables
	Audited   uint64 // pages read by audits
	BroughtIn uint64 // pages copied in between messages; see CopyInConfig

	// Total time spent in each phase of Commit: finding candidates and re-arming, comparing, and copying into the Store
	// and the trie.
	Find, Compare, Save time.Duration
	// Background is the time spent on copy-in between messages, by the Store's worker or Store.CopyIn. It is always
	// measured with the monotonic clock, not with MemoryConfig.Clock.
	Background time.Duration
}

// Attach loads a version into an engine's memory and returns the Memory that tracks it.
func Attach(c MemoryConfig) (*Memory, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("attach memory: %w", err)
	}
	m := &Memory{
		store: c.Store, clock: c.Clock, base: c.Base, query: c.Query, version: c.Version,
		mem:      bytesAt(c.Base, uintptr(c.Reserved)),
		reserved: PageCount(c.Reserved / PageSize),
		size:     PageCount(c.Size / PageSize),
		tracked:  PageCount(c.Size / PageSize),
	}
	m.ignoresResidency = pagingHidden()
	if c.Adopt {
		m.tracked = 0
	}
	if start := time.Now(); m.clock == nil {
		m.clock = func() time.Duration { return time.Since(start) }
	}
	var err error
	if m.tracker, err = c.Tracker.Track(m, c); err != nil {
		return nil, fmt.Errorf("attach memory: %w", err)
	}
	if m.handles, err = mapTable[pagetrie.Value](uint32(max(m.reserved, 1))); err != nil {
		m.handles, m.handlesInHeap = make([]pagetrie.Value, max(m.reserved, 1)), true
	}
	m.lines = make([]uint8, fewLines)
	m.filled = make([]bool, (m.reserved+chunkPages-1)/chunkPages)
	m.misses = make([]uint8, len(m.filled))
	m.layout = newLayout(m, c.Like)
	m.extents = extentMappings.take(len(m.layout.extents))
	if err := m.tracker.Attach(); err != nil {
		_ = m.tracker.detach()
		m.free()
		return nil, fmt.Errorf("attach memory: %w", err)
	}
	return m, nil
}

// Version returns the memory's newest version. During a message it is the one that the message began with.
func (m *Memory) Version() Version { return m.version }

// Stats returns the Memory's counters since Attach.
func (m *Memory) Stats() Stats {
	m.hold()
	defer m.letGo()
	return m.stats
}

// hold locks m.mu, which excludes the Store's copy-in worker, unless the caller already holds it for a running message.
// It waits at most until the worker has copied one batch of pages.
func (m *Memory) hold() {
	if m.held {
		return
	}
	if !m.mu.TryLock() {
		m.wanted.Store(true)
		m.mu.Lock()
		m.wanted.Store(false)
	}
	m.held = true
}

// letGo undoes hold: it unlocks m.mu, so that the Store's copy-in worker can use the memory. During a message it keeps
// the lock instead, and counts the message in Store.running.
func (m *Memory) letGo() {
	if m.state == running {
		if !m.counts {
			m.counts = true
			m.store.running.Add(1)
		}
		return
	}
	if m.counts {
		m.counts = false
		m.store.running.Add(-1)
	}
	m.held = false
	m.mu.Unlock()
}

// Begin starts a message: writes from here on belong to it. The goroutine that calls it runs the guest.
// Preconditions: no message is running.
func (m *Memory) Begin() error { return m.BeginKind(0) }

// BeginKind is like Begin, with a hint: the message will probably dirty the same pages as the last message of this
// kind. The caller chooses the number, for example a hash of the method name. A wrong hint costs only time.
func (m *Memory) BeginKind(kind uint64) error {
	m.hold()
	defer m.letGo()
	m.kind = kind
	if err := m.want(idle, "Begin"); err != nil {
		return err
	}

	m.stats.Messages++
	if err := m.tracker.begin(); err != nil {
		return m.fail("begin message", err)
	}
	m.state = running
	return nil
}

// Rollback undoes the running message, restoring every byte to its value at Begin. size is the memory's current size.
// If the memory grew, or was adopted (MemoryConfig.Adopt) and has not committed yet, Rollback restores nothing and
// returns ErrGrown; the caller must Detach and rebuild the instance. To avoid that after growth, shrink the engine's
// memory first and pass the size at Begin.
func (m *Memory) Rollback(size PageCount) error {
	m.hold()
	defer m.letGo()
	if err := m.want(running, "Rollback"); err != nil {
		return err
	}
	if err := m.verify(); err != nil { // a trap also depends on the pages that were read
		return m.fail("roll back message", err)
	}

	// Nothing can be restored if the memory has grown, or was adopted (MemoryConfig.Adopt) and so has no old contents.
	if size > m.size || m.tracked < m.size {
		m.tracker.abandon()
		m.state = grown
		return ErrGrown
	}

	if err := m.tracker.Rollback(); err != nil {
		return m.fail("roll back message", err)
	}
	m.state = idle
	return nil
}

// ErrSize is returned by Advance when the engine's memory and the version differ in size. If the version is larger,
// grow the memory and call Resize. If it is smaller, call Shrink or rebuild the instance.
var ErrSize = errors.New("the engine's memory has another size than the version")

// Resize records that the engine's memory grew to size between messages; the new pages are zero.
func (m *Memory) Resize(size PageCount) error {
	m.hold()
	defer m.letGo()
	if err := m.want(idle, "Resize"); err != nil {
		return err
	}
	if err := m.checkSize(size); err != nil {
		return m.fail("resize", err)
	}
	old := m.size
	m.size, m.tracked = size, size
	if err := m.between.resized(old); err != nil {
		return m.fail("resize", err)
	}
	return nil
}

// Advance sets the memory's contents to v, a newer or older version of the same canister. The cost is proportional to
// the number of pages that differ. v's pages must not be freed during the call. Unlike Commit, Advance does not free
// the pages of the version that it replaces.
func (m *Memory) Advance(v Version) error {
	m.hold()
	defer m.letGo()
	if err := m.want(idle, "Advance"); err != nil {
		return err
	}
	if v.Size != m.size {
		return fmt.Errorf("advance memory of %d pages to a version of %d: %w", m.size, v.Size, ErrSize)
	}
	if err := m.tracker.advance(m.setVersion(v)); err != nil {
		return m.fail("advance", err)
	}
	return nil
}

// setVersion replaces m.version by v. It returns the pages below m.size that differ, which the tracker must load.
func (m *Memory) setVersion(v Version) (pages []PageIndex) {
	for c := range pagetrie.Diff(m.version.Pages, v.Pages) {
		m.setHandle(PageIndex(c.Key), c.New, c.HasNew)
		if c.Key < uint64(m.size) {
			pages = append(pages, PageIndex(c.Key))
		}
	}
	m.version = v
	return pages
}

// Detach stops tracking and frees what the Memory holds; the version stays in the Store. Call it before the engine
// frees the range, also after an error. The range's contents are undefined afterwards. Detaching twice does nothing.
// During a message, only the goroutine that called Begin may call it, unless that goroutine has ended.
func (m *Memory) Detach() error {
	m.hold()
	defer m.letGo()
	if m.state == detached {
		return nil
	}
	m.state = detached
	err := m.tracker.detach()
	m.free()
	if err != nil {
		return fmt.Errorf("detach memory: %w", err)
	}
	return nil
}

func (m *Memory) free() {
	m.layout.release(m.store)
	extentMappings.give(m.extents)
	if !m.handlesInHeap {
		_ = unmapTable(m.handles)
	}
	m.handles, m.mem = nil, nil
}

// want checks that the memory is in state s; call is the calling method's name, for the panic message. It returns an
// error if the memory is unusable, and panics if the methods were called out of order.
func (m *Memory) want(s memoryState, call string) error {
	switch m.state {
	case s:
		return nil
	case broken:
		return m.err
	case grown:
		return ErrGrown
	}
	panic(fmt.Sprintf("memstore: %s in state %d", call, m.state))
}

// fail marks the Memory as broken: its contents are unknown, and later calls that check its state with want return this
// error.
func (m *Memory) fail(doing string, err error) error {
	m.state = broken
	m.err = fmt.Errorf("%s: %w", doing, err)
	return m.err
}

func (m *Memory) checkSize(size PageCount) error {
	if size < m.size || size > m.reserved || size%pagesPerWasm != 0 {
		return fmt.Errorf("memory of %d pages became %d, reserved are %d", m.size, size, m.reserved)
	}
	return nil
}

// page returns the live bytes of a page.
func (m *Memory) page(i uint32) []byte {
	return m.mem[uint64(i)<<pageShift : uint64(i+1)<<pageShift]
}

// addr returns the address of a page.
func (m *Memory) addr(i uint32) uintptr { return m.base + uintptr(i)<<pageShift }

// fill copies the handles of one chunk from the version's trie into m.handles.
func (m *Memory) fill(chunk uint32) {
	lo := uint64(chunk) << chunkShift
	for k, v := range m.version.Pages.Range(lo, lo+chunkPages) {
		m.handles[k] = v
	}
	m.filled[chunk] = true
}

// handle returns the handle of a page in the memory's version, or 0 if the page is absent.
func (m *Memory) handle(i uint32) pagetrie.Value {
	chunk := i >> chunkShift
	if h := m.handles[i]; h != 0 || m.filled[chunk] {
		return h
	}

	m.misses[chunk]++
	if m.misses[chunk] >= fillAfter {
		m.fill(chunk)
		return m.handles[i]
	}
	if h, ok := m.version.Pages.Get(uint64(i)); ok {
		return h
	}
	return 0
}

// fillAfter is the number of trie lookups in a chunk after which it is cheaper to copy all of the chunk's handles into
// Memory.handles.
const fillAfter = 32

// setHandle updates the cache m.handles after page i of the version has changed.
func (m *Memory) setHandle(i PageIndex, h pagetrie.Value, present bool) {
	if !m.filled[i>>chunkShift] && m.handles[i] == 0 {
		return // the page is not cached, so lookups go to the trie
	}
	if !present {
		h = 0
	}
	m.handles[i] = h
}

// old returns the bytes of a page in the memory's version.
func (m *Memory) old(i uint32) []byte {
	if h := m.handle(i); h != 0 {
		return m.store.Page(h)
	}
	return zeroPage[:]
}
