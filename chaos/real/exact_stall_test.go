package real

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// An exact run is not ended while it reports progress, however long it takes.
func TestSlowExactRunIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, reports = time.Minute, 50
		progress, began := &progressLines{stallTimeout: timeout}, time.Now()
		go func() {
			for range reports {
				time.Sleep(timeout / 3)
				fmt.Fprintln(progress, "{}")
			}
		}()
		progress.awaitStall(t.Context())
		if idle := time.Since(began) - reports*timeout/3; idle < timeout || idle > 2*timeout {
			t.Errorf("stalled %v after the last report, want %v to %v", idle, timeout, 2*timeout)
		}
	})
}
