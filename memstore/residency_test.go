//go:build cgo

package memstore

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// disturbance does to a memory what a busy host might, until stop is called. The message has written the given page.
type disturbance func(t *testing.T, m *Memory, written uint32) (stop func())

func undisturbed(*testing.T, *Memory, uint32) func() { return func() {} }

// reclaimFilePages unmaps the file pages, as reclaim does. That keeps their write protection.
func reclaimFilePages(t *testing.T, m *Memory, _ uint32) func() {
	view := &Memory{base: m.base} // leaves m's counters alone
	files, err := view.readPagemap(nil, PageRun{0, uint32(m.size)}, func(entry uint64) bool { return entry>>61&1 != 0 })
	noError(t, err)
	view.advise(files, unix.MADV_DONTNEED)
	return func() {}
}

// work counts what a Memory has done so far.
type work struct {
	syscalls, copied, compared uint64
	verified                   int
}

// workInExactRun runs a fixed series of messages and audits on a restored memory, and returns the work after each.
func workInExactRun(t *testing.T, name Tracker, disturb disturbance) (steps []work) {
	const pages = 512
	h := newHalfFiled(t, name, pages)
	h.store.unverified.Add(1) // as before the background verification has ended
	h.store.batchPages = 2    // further regions in a scan then take further calls
	eager(h.Memory)
	a, isAdaptive := atWork(h.tracker).(*adaptive)
	if isAdaptive {
		deriving(h.Memory)
		a.limits.armPage = 1 << 40 // the clock is real here, so it must not decide when the memory is armed
	}

	r := rand.New(rand.NewPCG(1, 0))
	for n := range 8 {
		if isAdaptive && n == 2 {
			a.limits.armPage = 0
		}
		noError(t, h.Begin())
		first := r.IntN(pages - 40)
		for p := first; p < first+20; p++ {
			h.engine.mem[p*PageSize] += 1 + h.engine.mem[r.IntN(pages)*PageSize+1]
		}

		func() {
			defer disturb(t, h.Memory, uint32(first+19))()
			_, err := h.Commit(pages)
			noError(t, errors.Join(err, h.Audit(0, pages)))
		}()
		steps = append(steps, work{h.stats.Syscalls, h.stats.Copied, h.stats.Compared, h.verified.count()})
	}
	return steps
}

// disableHugePages turns huge pages off until the test ends, as package exact does. When the kernel splits one, it maps
// the zero page in place of private pages.
func disableHugePages(t *testing.T) {
	before, err := unix.PrctlRetInt(unix.PR_GET_THP_DISABLE, 0, 0, 0, 0)
	noError(t, errors.Join(err, unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0)))
	t.Cleanup(func() { noError(t, unix.Prctl(unix.PR_SET_THP_DISABLE, uintptr(before&1), uintptr(before&^1), 0, 0)) })
}

// A simulation repeats only if its memories do the same work, whatever the host does to their pages.
func TestResidencyDoesNotSteerExactRuns(t *testing.T) {
	needPagemap(t)
	Fastest() // probes the host once, which must not happen under the filter
	disableHugePages(t)
	for what, disturb := range map[string]disturbance{"reclaim": reclaimFilePages, "migration": startMigration} {
		for _, name := range []Tracker{TrackerAdaptive, TrackerUffd, TrackerCow, TrackerProtect, TrackerPrefetch} {
			t.Run(what+"/"+string(name), func(t *testing.T) {
				refuseFaultCounts(t, unix.ENOSYS)
				threadTrap() // an earlier test may or may not have opened it on this thread
				want := workInExactRun(t, name, undisturbed)
				if got := workInExactRun(t, name, disturb); !slices.Equal(got, want) {
					t.Errorf("disturbed:\n%+v\nundisturbed:\n%+v", got, want)
				}
			})
		}
	}
}

// Trackers map or copy a checkpoint's pages. Either way, a message that has read a corrupt one must fail.
func TestExactRunsVerifyPagesThatWereRead(t *testing.T) {
	const size, mapped, copied = 64 * PageSize, 30, 2
	for _, page := range []int{mapped, copied} {
		refuseFaultCounts(t, unix.ENOSYS)
		f := newNumberedFile(t)
		_, err := f.file.WriteAt([]byte("corrupt"), int64(page)*PageSize)
		noError(t, err)
		b := pagetrie.Map{}.Edit()
		for p := range uint64(numberedPages) {
			if p != copied+1 { // the pages before this gap are too few for an extent
				b.Insert(p, f.first+pagetrie.Value(p))
			}
		}

		e, err := newEngine(size, size)
		noError(t, err)
		m, err := Attach(MemoryConfig{Store: f.store, Tracker: TrackerPrefetch, Base: addrOf(e.mem), Reserved: size,
			Size: size, Version: Version{Size: e.pages(), Pages: b.Map()}})
		noError(t, err)
		noError(t, m.Begin())
		e.mem[size-1] = e.mem[page*PageSize]
		_, err = m.Commit(e.pages())
		if _, corrupt := errors.AsType[*pagetrie.Unreadable](err); !corrupt {
			t.Errorf("commit after reading the corrupt page %d: %v", page, err)
		}
		noError(t, errors.Join(m.Detach(), e.close()))
	}
}
