//go:build linux && amd64

package exact

import (
	"os"
	"testing"
)

// TestTimePassesForALoopThatReadsTheClock: after the timeout the loop sees the time that it has computed for, and the
// run is not called exact.
func TestTimePassesForALoopThatReadsTheClock(t *testing.T) {
	needTracing(t)
	c, err := newClock(false)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	b := newScheduler(c, Options{})
	reader := &thread{id: os.Getpid(), proc: &process{id: os.Getpid()}}
	b.spins.handleClockReads(reader)
	b.spins.handleClockReads(reader)
	if b.clock.now() != epoch || len(b.warnings.texts) != 0 {
		t.Errorf("at first %d ns passed, doubts: %q", b.clock.now()-epoch, b.warnings.texts)
	}
	b.spins.readerStartCPU, b.spins.readerLastCPU = -spinTimeout, 0
	if b.spins.handleClockReads(reader); b.clock.now() == epoch || len(b.warnings.texts) != 1 {
		t.Errorf("after the timeout %d ns passed, doubts: %q", b.clock.now()-epoch, b.warnings.texts)
	}
}

// TestALoopThatCountsDoesNotWait: if it lost its turn, the machine's speed would decide in which round.
func TestALoopThatCountsDoesNotWait(t *testing.T) {
	needTracing(t)
	if output(t, "counts", 1) != "true" {
		t.Error("the loop was taken for one that waits")
	}
}
