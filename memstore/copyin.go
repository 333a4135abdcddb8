//go:build cgo

package memstore

import (
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
)

const (
	copyInSlice   = 64 // pages copied in before a waiting message may run: about 100 us
	copyInRecent  = 64 // maximum length of copyInState.recent
	copyInTurn    = time.Millisecond
	copyInLongest = 16 * time.Millisecond // the worker's longest sleep between checks for an idle moment
)

// copyInPages counts the pages copied in by all memories of the process. copyInLimit caps it at an eighth of the
// process's memory: GOMEMLIMIT if that is set, or else the limit of the host or the cgroup. A simulation sets the
// former, so that its course does not depend on the host.
var (
	copyInPages atomic.Int64
	copyInLimit = sync.OnceValue(func() int64 { return copyInShare(debug.SetMemoryLimit(-1), hostlimit.Memory) })
)

func copyInShare(goLimit int64, hostMemory func() int64) (pages int64) {
	if goLimit == math.MaxInt64 {
		goLimit = hostMemory()
	}
	return goLimit / 8 / PageSize
}

// copyQueue lists the memories of a Store that have pages to copy in. Its worker goroutine exits when the queue is
// empty.
type copyQueue struct {
	mu      sync.Mutex
	waiting []*Memory
	working bool
	looks   uint64 // how often the worker polled and found a message running
}

// wantCopyIn queues a memory for copy-in, and starts the worker if needed. The memory's lock must be held.
func (s *Store) wantCopyIn(m *Memory) {
	q := &s.copying
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, m)
	if !q.working && !s.copyIn.Manual {
		q.working = true
		go s.copyInWorker()
	}
}

// next removes and returns the first memory in the queue. If the queue is empty, it records that the worker has stopped
// and returns nil; the worker must then exit.
func (q *copyQueue) next() *Memory {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.working = false
		return nil
	}
	m := q.waiting[0]
	q.waiting = q.waiting[1:]
	return m
}

func (q *copyQueue) put(m *Memory) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, m)
}

// putOff requeues a memory whose copy-in was postponed because a message was running.
func (q *copyQueue) putOff(m *Memory) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.looks++
	q.waiting = append(q.waiting, m)
}

// copyInWorker is the Store's background goroutine for copy-in (see CopyInConfig). It copies a few pages at a time, and
// only while no memory of the Store is running a message. It sleeps for as long as it has worked, so it uses at most
// half a CPU. Even another memory's message pauses it, because each mapping change in that message would need a TLB
// shootdown on the worker's CPU.
func (s *Store) copyInWorker() {
	start, wait := time.Now(), copyInTurn
	for m := s.copying.next(); m != nil; m = s.copying.next() {
		if s.running.Load() > 0 {
			s.copying.putOff(m)
			time.Sleep(wait)
			start, wait = time.Now(), min(2*wait, copyInLongest)
			continue
		}
		if m.copyInSlice() {
			s.copying.put(m)
		}
		if worked := time.Since(start); worked >= copyInTurn {
			time.Sleep(worked)
			start, wait = time.Now(), copyInTurn
		}
	}
}

// CopyIn does the pending copy-in work (see CopyInConfig) until it is finished or limit has passed, and returns the
// time spent. Use it with CopyInConfig.Manual. The caller must have no message running; CopyIn waits for the messages
// of other goroutines.
func (s *Store) CopyIn(limit time.Duration) time.Duration {
	start := time.Now()
	for time.Since(start) < limit {
		m := s.copying.next()
		if m == nil {
			break
		}
		if m.copyInSlice() {
			s.copying.put(m)
		}
	}
	return time.Since(start)
}

// copyInSlice copies in a few pages (see CopyInConfig), and reports whether more remain. It first waits for any running
// message to end.
func (m *Memory) copyInSlice() (more bool) {
	for m.wanted.Load() { // a message goes first
		runtime.Gosched()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	t, ok := m.tracker.(copier)
	if m.state != idle || !ok {
		m.queued = false
		return false
	}
	start := time.Now()
	more, err := t.copyIn()
	m.stats.Background += time.Since(start)
	if err != nil {
		_ = m.fail("bring pages in", err)
		more = false
	}
	m.queued = more
	return more
}

// copier is implemented by trackers that do copy-in between messages; see CopyInConfig.
type copier interface {
	// copyIn copies in a few pages and reports whether more remain. The memory is locked and no message is running.
	copyIn() (more bool, err error)
}

// copyInState tracks which pages of a memory are private and which to copy in next.
type copyInState struct {
	own    bitset   // pages that were written or copied in
	earned int      // how many more pages may be copied in; see earn
	held   int      // pages copied in since Attach
	recent []uint32 // chunks in which pages were first written, newest last
	next   uint32   // the page at which sequential copy-in continues
	off    bool     // copy-in is disabled because madvise failed
}

// brings reports whether copy-in is enabled for this memory.
func (t *adaptive) brings() bool {
	c := &t.m.store.copyIn
	return c.PerWrite >= 0 && uint64(t.m.tracked)*PageSize >= c.LeastBytes && !t.m.query && !t.bring.off &&
		!t.m.store.branching.Load()
}

// owns records that the pages of r are already private copies, so that copy-in skips them. Unlike earn, it does not add
// to the copy-in budget.
func (t *adaptive) owns(r PageRun) {
	if !t.brings() {
		return
	}
	b := &t.bring
	b.own.extend(t.m.tracked)
	for p := r.Start; p < r.End; p++ {
		b.own.set(p)
	}
}

// earn raises the copy-in budget by CopyInConfig.PerWrite pages for each changed page that was not yet a private copy,
// and queues the memory for the background worker if mayCopyIn allows.
func (t *adaptive) earn(changed []PageIndex) {
	if !t.brings() {
		return
	}
	m, b := t.m, &t.bring
	config := m.store.copyIn
	b.own.extend(m.tracked)
	for _, i := range changed {
		if p := uint32(i); !b.own.has(p) {
			b.own.set(p)
			b.earned += config.PerWrite
			if c := p >> chunkShift; len(b.recent) == 0 || b.recent[len(b.recent)-1] != c {
				b.recent = append(b.recent, c)
			}
		}
	}
	if n := len(b.recent); n > copyInRecent {
		b.recent = append(b.recent[:0], b.recent[n-copyInRecent:]...)
	}
	limit := config.MemoryBytes
	if config.MappedBytes > 0 && m.extents > 0 {
		limit = min(limit, config.MappedBytes)
	}
	b.earned = min(b.earned, int(limit/PageSize)-b.held)
	if !m.queued && t.mayCopyIn() {
		m.queued = true
		m.store.wantCopyIn(m)
	}
}

// mayCopyIn reports whether copy-in has budget left and may run now. It is false while the memory is cold (not yet
// write-protected), because every private page is then compared. It is also false while a checkpoint file is
// unverified, because the next message would have to hash the newly mapped pages.
func (t *adaptive) mayCopyIn() bool {
	return t.warm && t.bring.earned > 0 && t.m.store.unverified.Load() == 0
}

// copyIn makes a few pages private and write-protects them. more reports whether the copy-in budget allows further
// pages. The bytes cannot change meanwhile: the memory is locked and no message is running.
func (t *adaptive) copyIn() (more bool, err error) {
	if !t.mayCopyIn() {
		return false, nil
	}
	b := &t.bring
	r := t.nextIn()
	n := int64(r.pages())
	if n == 0 || copyInPages.Add(n) > copyInLimit() {
		copyInPages.Add(-n)
		b.earned = 0
		return false, nil
	}
	t.owns(r)
	b.held += int(n)
	b.earned -= int(n)
	t.m.stats.BroughtIn += uint64(n)
	t.m.stats.Syscalls++
	if madviseRaw(t.m.addr(r.Start), uintptr(n)<<pageShift, unix.MADV_POPULATE_WRITE) != nil {
		// Copy-in is only an optimisation, so turn it off. Any pages that were copied are still armed below.
		b.off, b.earned = true, 0
	}
	if !t.dense.has(r.Start >> chunkShift) {
		err = t.m.rearm(r)
	}
	return b.earned > 0, err
}

// nextIn returns the next run of pages to copy in, all in one chunk. It prefers the chunks in which pages were most
// recently written for the first time, and otherwise proceeds from the start of the memory. The run is empty if nothing
// is left.
func (t *adaptive) nextIn() PageRun {
	b, end := &t.bring, uint32(t.m.tracked)
	b.own.extend(t.m.tracked)
	for n := len(b.recent); n > 0; n = len(b.recent) {
		c := b.recent[n-1]
		if r := b.missing(c<<chunkShift, min((c+1)<<chunkShift, end)); r.pages() > 0 {
			return r
		}
		b.recent = b.recent[:n-1]
	}
	for b.next < end {
		border := min((b.next|(chunkPages-1))+1, end)
		if r := b.missing(b.next, border); r.pages() > 0 {
			return r
		}
		b.next = border
	}
	return PageRun{}
}

// missing returns the first run of pages in [start, end) that are not yet private copies. The run has at most
// copyInSlice pages, and no more than the budget allows.
func (b *copyInState) missing(start, end uint32) PageRun {
	for start < end && b.own.has(start) {
		start++
	}
	r := PageRun{start, start}
	for r.End < end && r.pages() < min(copyInSlice, b.earned) && !b.own.has(r.End) {
		r.End++
	}
	return r
}

// release deducts the memory's copied-in pages from the process-wide count, copyInPages.
func (b *copyInState) release() {
	copyInPages.Add(-int64(b.held))
	b.held, b.earned = 0, 0
}
