//go:build cgo

package memstore

import (
	"errors"
	"math/bits"
	"runtime"
	"time"
)

// adaptive implements TrackerAdaptive, whose cost per message is proportional to the dirty pages.
//
// A memory starts cold: nothing is write-protected, and written pages are found by copy-on-write, as with TrackerCow.
// Once that has cost as much as write-protecting the memory would, the memory is armed (write-protected). The kernel
// then marks each written page, at the cost of one page fault on the writing thread. After a message, the fault count
// decides which page tables to scan:
//
//  1. If there was no fault since Begin, nothing is scanned: only open pages (see below) can have been written.
//  2. If the faults are few and the sampler has all their addresses, nothing is scanned: the addresses identify the
//     written pages.
//  3. Otherwise the tracker scans the pages that the last message of this kind wrote. That suffices if the scan finds
//     as many dirty pages as there were faults.
//  4. Failing that, it scans the whole memory.
//
// A cold memory that the guest fills sequentially is prefaulted. In an armed memory, chunks in which the guest writes
// many pages are opened while the message runs. See prefaulter for both.
//
// Pages that messages keep writing are left unprotected, and are called open. These are single pages (hot pages) and
// whole 2 MiB chunks (dense chunks). An open page takes no fault. It is compared after every message instead, which
// costs a tenth as much.
//
// The thread's fault count is an upper bound on the number of armed pages that were written, for four reasons: the
// guest runs on the thread that called Begin; every page that is not open is armed; the first write to an armed page
// always faults; and one fault unprotects only one page. A full scan checks this after the first messages, and at
// growing intervals later.
//
// Between messages, pages that were never written are made private and armed; see copyIn.
//
// A fault's address also shows which cache line of the page was written first. The comparison checks that line first.
type adaptive struct {
	m          *Memory
	warm       bool
	rent       time.Duration // time spent on scans and needless comparisons while cold
	cow        cowTracker
	prefaulter *prefaulter // nil if prefaulting is not possible
	own        []PageRun   // while cold: the pages that the last scan found written
	limits     adaptiveLimits

	kinds   map[uint64]*kind
	kind    *kind                     // statistics of the running message's kind
	hot     []hotPage                 // pages left unprotected, ascending
	isHot   bitset                    // the pages in hot, as a set
	hotKind uint64                    // kind of the message that last added a page to hot
	recent  [recentWrites]recentWrite // see writeGap
	dense   bitset                    // chunks left unprotected as a whole
	nDense  int
	opened  []PageRun // pages that the prefaulter opened during the last message; their chunks are in dense
	sampler *sampler  // records the running message's fault addresses; may be nil
	faults  uint64    // the thread's fault count at Begin
	locked  bool
	audits  uint64 // message count at which audit next scans the memory
	addrs   []uintptr
	pages   []uint32  // scratch space for the written pages
	runs    []PageRun // scratch space for scanClosed
	spare   bitset    // scratch space for kind.once
	bring   copyInState
	derived *derivedFaults // nil if the faults come from the kernel
}

// adaptiveLimits are the tracker's thresholds; tests make them small.
type adaptiveLimits struct {
	armPage     time.Duration // estimated cost of arming one page
	verifyPage  time.Duration // estimated cost of verifying one page of a checkpoint file
	hotPages    int           // maximum number of hot pages
	hotShared   int           // with more hot pages than this, a message of another kind write-protects them all
	hotIdle     uint8         // messages after which an unchanged hot page is armed again, at least
	hotGap      uint32        // a page that is written every hotGap messages costs as much hot as armed
	hotSweep    uint64        // with at most hotShared hot pages, idle ones are armed every hotSweep messages
	denseOpen   int           // dirty pages that make a chunk dense
	denseClose  int           // with fewer dirty pages, a chunk is no longer dense
	walkPages   int           // a full scan covers this many pages in the time of one single-page check
	sampleSize  PageCount     // memories smaller than this are not worth sampling
	rememberMax int           // limit on the dirty pages remembered per message
	prefault    prefaultLimits
}

func defaultLimits() adaptiveLimits {
	return adaptiveLimits{
		armPage: 40 * time.Nanosecond, verifyPage: 2500 * time.Nanosecond,
		hotPages: 1 << 17, hotShared: 64, hotIdle: 3, hotGap: 48, hotSweep: 8,
		denseOpen: chunkPages / 4, denseClose: chunkPages / 8,
		walkPages: 700, sampleSize: 1024, rememberMax: 1 << 17,
		prefault: prefaultLimits{unit: chunkPages, period: 32, steps: 2, total: 512, dense: chunkPages / 4},
	}
}

// scaledLimits returns the thresholds for StoreConfig.TrackerPages.
func scaledLimits(pages int) adaptiveLimits {
	unit := uint32(pages)
	return adaptiveLimits{
		armPage:  time.Microsecond,
		hotPages: pages * 3 / 4, hotShared: pages / 4, hotIdle: 2, hotGap: 3, hotSweep: 2,
		denseOpen: pages, denseClose: pages / 2,
		walkPages: pages * 3 / 2, sampleSize: PageCount(8 * pages), rememberMax: 2 * pages,
		prefault: prefaultLimits{unit: unit, period: max(unit/16, 1), steps: 1, total: 20, dense: unit / 4},
	}
}

// kind records which pages recent messages of one kind (see Memory.BeginKind) wrote, to predict the next one.
type kind struct {
	// last lists the pages that the last message wrote, including hot ones, in ascending order. It is empty if there
	// were too many.
	last  []uint32
	count int  // number of written pages found after the last message
	same  bool // most pages that the last message wrote were also written by the one before it
	// astray reports that the hints in Memory.lines were wrong for many pages of the last message. The next message's
	// fault addresses then give better hints, which makes sampling worthwhile for up to a few thousand pages: it costs
	// 0.1 us per fault, and searching a page for its difference costs three times as much.
	astray bool
	once   bitset // chunks in which the last message wrote many pages
	dense  bitset // chunks to leave unprotected during messages of this kind
}

// hotPage is an unprotected page and the number of messages since it last changed.
type hotPage struct {
	page uint32
	idle uint8
	gap  uint8 // the most messages from one change to the next so far, up to adaptiveLimits.hotGap
	// isSilent is set if a query has written the page and left it unchanged, as with a buffer that it clears again.
	isSilent bool
}

// maxKinds bounds the number of message kinds with statistics. When another kind appears, all statistics are discarded.
const maxKinds = 64

func newAdaptive(m *Memory) Mechanism {
	t := &adaptive{m: m, limits: defaultLimits(), kinds: map[uint64]*kind{}, audits: 2}
	if pages := m.store.scale; pages > 0 {
		t.limits = scaledLimits(pages)
		if Fastest() != TrackerAdaptive {
			t.derived = new(derivedFaults)
		}
	}
	return t
}

func (t *adaptive) chunks() int { return int(t.m.reserved+chunkPages-1) / chunkPages }

func (t *adaptive) Attach() error {
	if _, err := uffd(); err != nil {
		return err
	}
	t.cow = cowTracker{m: t.m, least: 1 << 30}
	t.dense, t.spare = newBitset(t.chunks()), newBitset(t.chunks())
	return t.cow.Attach()
}

func (t *adaptive) begin() error {
	t.kind = t.kinds[t.m.kind]
	if t.kind == nil {
		if len(t.kinds) >= maxKinds {
			clear(t.kinds)
		}
		t.kind = &kind{once: newBitset(t.chunks()), dense: newBitset(t.chunks())}
		t.kinds[t.m.kind] = t.kind
	}

	// Faults are counted per thread, so the guest must stay on this one until endFaults.
	t.sampler = nil
	runtime.LockOSThread()
	t.locked = true
	if !t.warm {
		t.beginPrefault()
		t.faults = threadFaults()
		return t.startDeriving()
	}

	if err := t.setDense(t.kind.dense); err != nil {
		return err
	}
	// Every hot page is compared after the message. Many pages that another kind made hot are not worth that.
	if len(t.hot) > t.limits.hotShared && t.hotKind != t.m.kind {
		if err := t.closeHot(); err != nil {
			return err
		}
	}

	t.beginPrefault()
	t.startFaults()
	return t.startDeriving()
}

// wantsSamples reports whether the addresses of the running message's faults are worth their cost.
func (t *adaptive) wantsSamples() bool {
	needsHints := t.kind.astray && t.kind.count <= samplerMost
	return (t.few(t.kind.count) || needsHints) && t.m.tracked >= t.limits.sampleSize
}

// startFaults starts counting the thread's page faults and, if it is worthwhile, sampling their addresses. Counting
// starts before sampling and ends after it, so equal numbers of samples and faults mean that every fault was sampled.
func (t *adaptive) startFaults() {
	want := t.wantsSamples()
	if s := threadSampler(); s != nil {
		s.turn(want)
		if want {
			t.sampler = s
		}
	}

	t.faults = threadFaults()
	if t.sampler != nil {
		t.sampler.start()
	}
}

// endFaults returns the number of page faults that the thread has taken since startFaults, or unknownFaults. known is
// true if t.addrs has the address of every one. It also stops prefaulting, and unlocks the goroutine from its thread.
func (t *adaptive) endFaults() (n uint64, known bool, err error) {
	err = t.endPrefault()

	t.addrs = t.addrs[:0]
	// A different sampler means that the thread that called Begin has exited, and its sampler is gone.
	if t.sampler != nil && t.sampler == threadSampler() {
		t.addrs, known = t.sampler.read(t.addrs)
	}

	n = threadFaults()
	if max(n, t.faults) == unknownFaults {
		n = unknownFaults
	} else {
		n -= t.faults
		t.m.stats.Faults += n
	}
	if t.derived != nil && err == nil {
		err = t.deriveFaults()
		n, known = uint64(len(t.addrs)), t.wantsSamples()
	}

	base, end := t.m.base, t.m.addr(uint32(t.m.tracked))
	astray := 0
	// A fault's address is the page's first write, so use its cache line as the hint for the comparison.
	for _, a := range t.addrs {
		if a >= base && a < end {
			line, here := t.m.line(uint32((a-base)>>pageShift)), uint8(a>>lineShift&(pageLines-1))
			if *line != here {
				*line = here
				astray++
			}
		}
	}
	t.kind.astray = mostly(astray, len(t.addrs))

	t.m.stats.Syscalls += 2
	t.unlock()
	if err == nil {
		err = t.noteOpened()
	}
	return n, known && uint64(len(t.addrs)) == n, err
}

func (t *adaptive) unlock() {
	if t.locked {
		_ = t.endPrefault()
		runtime.UnlockOSThread()
		t.locked = false
	}
}

func (t *adaptive) Collect(runs []PageRun) ([]PageRun, error) {
	faults, known, err := t.endFaults()
	if err != nil {
		return nil, err
	}
	if !t.warm {
		return t.collectCold(runs)
	}

	found, err := t.find(t.pages[:0], faults, known)
	if err != nil {
		return nil, err
	}
	t.pages = found
	if err := t.audit(found); err != nil {
		return nil, err
	}

	t.remember(found)
	return t.join(runs, found), nil
}

// errUnaccounted reports a written page that the thread's page faults do not explain, as when the guest ran on a
// different thread than the one that called Begin. It makes the Memory unusable.
var errUnaccounted = errors.New("a page was written that the faults of the thread do not account for: " +
	"the guest must run on the goroutine that calls Begin")

// audit scans the memory's page tables to check that the tracker missed no write, and returns errUnaccounted if it did.
// It scans only when the number of messages has quadrupled since the last scan. The written pages in found must already
// be write-protected again or hot, so that the scan does not count them as missed.
func (t *adaptive) audit(found []uint32) error {
	if t.m.stats.Messages < t.audits {
		return nil
	}
	t.audits = t.m.stats.Messages * 4
	return t.closedRanges(func(r PageRun) error {
		runs, err := t.m.scan(nil, r, queryFaulted)
		if err != nil {
			return err
		}
		for _, w := range runs {
			for p := w.Start; p < w.End; p++ {
				if !t.isOpen(p) && !t.m.unchanged(p) {
					return errUnaccounted
				}
			}
		}
		return nil
	})
}

// join appends the message's candidate pages to runs: the written pages in found, and all hot pages and dense chunks,
// whose writes are not tracked. It overwrites found.
func (t *adaptive) join(runs []PageRun, found []uint32) []PageRun {
	if len(t.hot) > 0 {
		found = t.withHot(found, false)
	}

	// Both lists ascend. Before each dense chunk come the single pages below it.
	end := uint32(t.m.tracked)
	k := 0
	for w, x := range t.dense {
		for ; x != 0; x &= x - 1 {
			c := uint32(w<<6 + bits.TrailingZeros64(x))
			for ; k < len(found) && found[k] < c<<chunkShift; k++ {
				runs = appendRun(runs, found[k], found[k]+1)
			}
			runs = appendRun(runs, c<<chunkShift, min((c+1)<<chunkShift, end))
		}
	}
	for ; k < len(found); k++ {
		runs = appendRun(runs, found[k], found[k]+1)
	}
	return runs
}
