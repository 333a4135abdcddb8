//go:build linux && amd64

package exact

import (
	"testing"
	"time"
)

// Laps that take six times their estimate are heavy on a fast host, and ordinary on a slow one.
func TestCountingAllowsForTheHostsSpeed(t *testing.T) {
	needTracing(t)
	c := must(newClock(false))
	defer c.close()
	measured := hostSlowdown
	defer func() { hostSlowdown = measured }()

	sc := newScheduler(c, Options{})
	sc.spins.laps = laps{calls: sc.progress.calls, done: 100e6, batch: c.laps(), cost: 10_000} // a second of work
	for slowdown, want := range map[float64]bool{1: true, 3: false} {
		hostSlowdown = func() float64 { return slowdown }
		if got := sc.spins.timedOut(6 * time.Second); got != want {
			t.Errorf("slowdown %v: counting is given up: %t, want %t", slowdown, got, want)
		}
	}

	lap := timeLap()
	if t.Logf("a lap takes %v", lap); lap <= 0 {
		t.Error("the host's speed is not measured")
	}
}
