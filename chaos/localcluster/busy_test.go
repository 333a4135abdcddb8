package localcluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// lifetime keeps a replica busy for d, and returns the virtual time until ctx ends.
func lifetime(ctx context.Context, w *BusyWatch, d time.Duration) time.Duration {
	began, note := time.Now(), history.BusyNote(2, []string{"c.spin"})
	for time.Since(began) < d && ctxwait.Sleep(ctx, busyPollEvery) {
		w.Observe(&note)
	}
	<-ctx.Done()
	return time.Since(began).Round(time.Second)
}

func TestWithTimeout(t *testing.T) {
	const timeout = 10 * time.Second
	for busy, want := range map[time.Duration]time.Duration{
		0:           timeout,
		time.Minute: timeout + time.Minute + busyNoteLifetime,
		time.Hour:   timeout + MaxBusyExtension,
	} {
		synctest.Test(t, func(t *testing.T) {
			var w BusyWatch
			ctx, cancel := w.WithTimeout(t.Context(), timeout)
			defer cancel()
			if got := lifetime(ctx, &w, busy); got != want {
				t.Errorf("busy for %v: ended after %v, want %v", busy, got, want)
			}
		})
	}
}

func TestUntilInterrupted(t *testing.T) {
	const stopAt, parent = time.Minute, 2 * time.Minute
	for busy, want := range map[time.Duration]time.Duration{stopAt: parent, time.Hour: stopAt + interruptGrace} {
		synctest.Test(t, func(t *testing.T) {
			var w BusyWatch
			stop := make(chan struct{})
			time.AfterFunc(stopAt, func() { close(stop) })
			ctx, cancel := context.WithTimeout(t.Context(), parent)
			defer cancel()
			ctx, release := w.UntilInterrupted(ctx, stop)
			defer release()
			if got := lifetime(ctx, &w, busy); got != want {
				t.Errorf("busy for %v: ended after %v, want %v", busy, got, want)
			}
		})
	}
}
