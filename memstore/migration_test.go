//go:build cgo

package memstore

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// migrate has the kernel move the memory's pages to other frames, as compaction does. The default policy names no NUMA
// node, so every page counts as misplaced, even on a host with one node.
func migrate(m *Memory, pages PageCount) unix.Errno {
	const defaultPolicy, move = 0, 1 << 1 // MPOL_DEFAULT, MPOL_MF_MOVE
	_, _, e := unix.Syscall6(unix.SYS_MBIND, m.base, uintptr(pages.Bytes()), defaultPolicy, 0, 0, move)
	return e
}

// startMigration moves the memory's pages until stop is called. It usually returns during the written page's move.
func startMigration(t *testing.T, m *Memory, written uint32) (stop func()) {
	pages := m.size
	if e := migrate(m, pages); e != 0 {
		t.Skipf("the kernel or a seccomp filter refuses to move pages (mbind): %v", e)
	}

	var stopped atomic.Bool
	var mover sync.WaitGroup
	mover.Go(func() {
		for !stopped.Load() {
			_ = migrate(m, pages) // the first call has shown that moves are allowed
		}
	})
	stop = func() {
		stopped.Store(true)
		mover.Wait()
	}
	t.Cleanup(stop)

	awaitMigration(t, m, written)
	return stop
}

// movesSeen is set once any test has seen a page during its move.
var movesSeen atomic.Bool

// awaitMigration polls for a while until the kernel is moving the written page p, and so calls it swapped.
func awaitMigration(t *testing.T, m *Memory, p uint32) {
	view := &Memory{base: m.base} // leaves m's counters alone
	for range 1 << 18 {
		moving, err := view.readPagemap(nil, PageRun{p, p + 1}, func(entry uint64) bool { return entry>>62 == 1 })
		noError(t, err)
		if len(moving) > 0 {
			movesSeen.Store(true)
			return
		}
	}
	if !movesSeen.Load() { // otherwise the host is only busy, and the test's other moves still count
		t.Skip("no page was seen during its move: that needs a second CPU or a preemptible kernel")
	}
}

// A page that is moved while its message ends must be found, and so must the next write to it.
func TestWritesToMigratingPages(t *testing.T) {
	needPagemap(t)
	for _, name := range Trackers() {
		t.Run(string(name), func(t *testing.T) {
			const pages = 512
			h := newHalfFiled(t, name, pages)
			moves := 4
			switch tracker := atWork(h.tracker).(type) {
			case *adaptive:
				moves = 24 // it alone trusts the protection of a scan
				tracker.limits.armPage = 0
				tracker.limits.hotPages = 0 // a hot page is compared anyway
			default:
				eager(h.Memory)
			}

			r := rand.New(rand.NewPCG(1, 0))
			for n := range moves {
				// Adaptive protects pages one by one, in ranges, or in a full scan, depending on their number.
				written := r.Perm(pages)[:[]int{1, 20, 100}[n%3]]
				slices.Sort(written)
				writeWhileMigrating(t, h, written, n%4 == 3)

				// The moves have ended, so no fault of theirs makes the tracker look.
				if dirty := writePages(t, h.engine, h.Memory, byte(10+2*n), written...); dirty != len(written) {
					t.Fatalf("after move %d: %d dirty pages, want %d", n, dirty, len(written))
				}
			}
		})
	}
}

// writeWhileMigrating runs a message that writes the pages, and ends it while they are being moved.
func writeWhileMigrating(t *testing.T, h halfFiled, written []int, rollback bool) {
	noError(t, h.Begin())
	for _, p := range written {
		h.engine.mem[p*PageSize]++
	}
	defer startMigration(t, h.Memory, uint32(written[len(written)-1]))()

	if rollback {
		noError(t, h.Rollback(h.size))
	} else if c, err := h.Commit(h.size); err != nil || len(c.Changed) != len(written) {
		t.Fatalf("%d dirty pages, want %d; error %v", len(c.Changed), len(written), err)
	}
	noError(t, h.Audit(0, h.size))
}
