//go:build cgo

package memstore

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// alignedHalfFiled returns an adaptive memory whose chunks are those of the page tables.
func alignedHalfFiled(t *testing.T, pages PageCount) halfFiled {
	h := newHalfFiled(t, TrackerAdaptive, pages)
	if h.base%slabBytes != 0 {
		t.Skip("the kernel does not align large mappings to 2 MiB")
	}
	return h
}

// armedHalfFiled returns an armed adaptive memory. The test stays on one thread, which has a trap.
func armedHalfFiled(t *testing.T, pages PageCount) (halfFiled, *adaptive) {
	h := alignedHalfFiled(t, pages)
	runtime.LockOSThread()
	t.Cleanup(runtime.UnlockOSThread)
	needSampler(t)
	if threadTrap() == nil {
		facility.Skip(t, "perf events cannot raise SIGTRAP", facility.PerfEvents)
	}
	a := atWork(h.tracker).(*adaptive)
	a.limits.armPage = 0
	writePages(t, h.engine, h.Memory, 9, 0)
	return h, a
}

// strided returns n pages below limit: first, first+step and so on, modulo limit.
func strided(first, step, n, limit int) (pages []int) {
	for i := range n {
		pages = append(pages, ((first+i*step)%limit+limit)%limit)
	}
	return pages
}

// A message that writes whole chunks of an armed memory must not fault on every page. Afterwards the chunks are
// protected again.
func TestChunksOpenDuringAMessage(t *testing.T) {
	const size, n = 8192, 4096
	for _, c := range []struct {
		name   string
		pages  []int
		faults uint64 // at most
	}{
		{"forward", strided(2048, 1, n, size), n / 4},
		{"backward", strided(2048+n-1, -1, n, size), n / 4},
		{"scattered", strided(0, 1657, n, n), 3 * n / 4},
	} {
		for _, end := range []string{"commit", "rollback"} {
			t.Run(c.name+"/"+end, func(t *testing.T) {
				h, a := armedHalfFiled(t, size)
				writePages(t, h.engine, h.Memory, 6, c.pages...) // the faults of copying are counted too, so copy now
				before := h.Stats()
				noError(t, h.BeginKind(1))
				for _, p := range c.pages {
					h.engine.mem[p*PageSize+5] = 7
				}
				if end == "rollback" {
					noError(t, h.Rollback(size))
				} else if got, err := h.Commit(size); err != nil || len(got.Changed) != n {
					t.Fatalf("%d dirty pages, %v; want %d", len(got.Changed), err, n)
				}
				if got := h.Stats().Faults - before.Faults; got > c.faults {
					t.Errorf("%d faults, want at most %d", got, c.faults)
				}
				noError(t, h.Audit(0, size))
				if got := writePages(t, h.engine, h.Memory, 8, 2100, 3000, 4095); got != 3 || a.nDense != 0 {
					t.Errorf("afterwards %d of 3 dirty pages were found, and %d chunks are open", got, a.nDense)
				}
			})
		}
	}
}

// A collection runs inside an ordinary message. The next message of its kind must not compare the heap in vain, but two
// large messages in a row predict a third. The chunks are replaced by huge pages, and must be tracked again.
func TestOneLargeMessagePredictsNothing(t *testing.T) {
	const size, n = 8192, 4096
	h, a := armedHalfFiled(t, size)
	heap := strided(2048, 1, n, size)
	message := func(x byte, pages ...int) (candidates, signals uint64) {
		t.Helper()
		before := h.Stats()
		if got := writePages(t, h.engine, h.Memory, x, pages...); got != len(pages) {
			t.Fatalf("%d dirty pages, want %d", got, len(pages))
		}
		after := h.Stats()
		return after.Candidate - before.Candidate, after.Signals - before.Signals
	}
	message(2, heap...)
	if !a.prefaulter.has(3000) {
		t.Error("an opened chunk was not replaced")
	}
	if got, _ := message(3, 3000, 5000); got >= chunkPages {
		t.Errorf("the message after a large one compared %d pages", got)
	}
	message(4, heap...)
	message(5, heap...)
	if _, got := message(6, heap...); got > 1 {
		t.Errorf("the third large message in a row took %d signals", got)
	}
	noError(t, h.Audit(0, size))
}

// Pages that are private already need no copy-on-write, so replacing them would only cost time and a mapping.
func TestPrivateChunksAreNotReplaced(t *testing.T) {
	const size = 8192
	h, a := armedHalfFiled(t, size)
	for first := range 8 {
		writePages(t, h.engine, h.Memory, 2, strided(first, 8, size/8, size)...)
	}
	before := h.Stats().Copied
	if got := writePages(t, h.engine, h.Memory, 3, strided(0, 1, size, size)...); got != size || a.nDense == 0 {
		t.Errorf("%d of %d dirty pages were found, and %d chunks opened", got, size, a.nDense)
	}
	if got := h.Stats().Copied - before; got != 0 {
		t.Errorf("%d private pages were copied", got)
	}
}

// A guest must not make the tracker copy 2 MiB for each of many single writes.
func TestSingleWritesOpenFewChunks(t *testing.T) {
	const size = 32 * chunkPages
	h, a := armedHalfFiled(t, size)
	pages := append(strided(chunkPages, 1, chunkPages, size), strided(2*chunkPages, chunkPages, 30, size)...)
	if got := writePages(t, h.engine, h.Memory, 2, pages...); got != len(pages) || a.nDense > 8 {
		t.Errorf("%d of %d dirty pages were found, and %d chunks opened", got, len(pages), a.nDense)
	}
}

// Writes that are sparse in every chunk open none, and reads open none next to a run.
func TestSparseWritesOpenNothing(t *testing.T) {
	const size = 8192
	h, a := armedHalfFiled(t, size)
	writePages(t, h.engine, h.Memory, 2, strided(0, 8, size/8, size)...)
	if a.nDense != 0 {
		t.Errorf("%d chunks were opened by sparse writes", a.nDense)
	}
	noError(t, h.Begin())
	for p := size / 2; p < size; p++ {
		if at := &h.engine.mem[p*PageSize+1]; *at != 0 || p < size/2+chunkPages {
			*at = 3
		}
	}
	_, err := h.Commit(size)
	noError(t, err)
	if a.nDense > 1 {
		t.Errorf("%d chunks were opened for one written chunk", a.nDense)
	}
}

// The kernel maps an armed file one page per fault, so arming maps the pages that the guest is likely to read.
func TestArmingMapsCheckpointPages(t *testing.T) {
	const size, filed = 8192, 4096
	for _, c := range []struct{ touched, mapped int }{{1, chunkPages}, {4, filed}} {
		h := alignedHalfFiled(t, size)
		atWork(h.tracker).(*adaptive).limits.armPage = 0
		noError(t, h.Begin())
		h.advise([]PageRun{{0, uint32(c.touched * chunkPages)}}, unix.MADV_POPULATE_READ)
		_, err := h.Commit(size)
		noError(t, err)
		runs, err := h.scan(nil, PageRun{0, filed}, scanQuery{mask: pageIsPresent})
		noError(t, err)
		if got := countPages(runs); got != c.mapped {
			t.Errorf("%d chunks touched: %d pages are mapped, want %d", c.touched, got, c.mapped)
		}
	}
}

// Arming a memory with unverified pages would make the next message verify all of them.
func TestArmingWaitsForVerification(t *testing.T) {
	h := newHalfFiled(t, TrackerAdaptive, 1<<14)
	a := atWork(h.tracker).(*adaptive)
	a.limits.armPage = 0
	h.store.unverified.Add(1)
	if noError(t, a.payRent(0)); a.warm {
		t.Error("armed before the file was verified")
	}
	h.store.unverified.Add(-1)
	if noError(t, a.payRent(0)); !a.warm {
		t.Error("still cold after the file was verified")
	}
}
