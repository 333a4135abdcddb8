package localcluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// This file lets a run of real processes wait for replicas that are running slow canister code.
//
// Such a replica makes no visible progress, but it is not stuck: the message that it runs ends at the latest when it
// runs out of fuel. It reports this with history.BusyNote, and the run's timeouts pause meanwhile.

const (
	// MaxBusyExtension bounds how much longer a timeout lasts because replicas are busy.
	MaxBusyExtension = 2 * time.Minute

	// busyNoteLifetime is how long a replica counts as busy after its last history.BusyNote. It covers the gap until
	// the next slow round is noticed, or until the run ends.
	busyNoteLifetime = 3 * time.Second
	// interruptGrace is how long an interrupted run waits for a busy replica.
	interruptGrace = 3 * time.Second
	busyPollEvery  = 50 * time.Millisecond
)

// BusyWatch tracks whether any replica is busy with slow canister code, from the history.BusyNote events of a run. The
// zero value is ready to use, and it is safe for concurrent use.
type BusyWatch struct {
	mu   sync.Mutex
	at   time.Time
	text string
	// inMessage is the time of the newest busy note about a running message. Notes about an installation do not count,
	// since that time is mostly spent compiling.
	inMessage   time.Time
	interrupted time.Time
}

// Observe processes the next event of the run.
func (w *BusyWatch) Observe(e *history.Event) {
	if methods, ok := e.Busy(); ok {
		w.mu.Lock()
		defer w.mu.Unlock()
		if strings.HasSuffix(methods, history.QuerySuffix) && w.interrupted.IsZero() {
			return // a query extends no timeout, but an interrupted run must not wait for it
		}
		w.at, w.text = time.Now(), fmt.Sprintf("replica %d was still running %s", e.Node, methods)
		if !strings.HasSuffix(methods, ":install") {
			w.inMessage = w.at
		}
	}
}

// Now returns a sentence about a replica that is busy, or "" if none is.
func (w *BusyWatch) Now() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.at) > busyNoteLifetime {
		return ""
	}
	return w.text
}

// WithTimeout is like context.WithTimeout, but does not count the time in which a replica is busy, up to
// MaxBusyExtension.
func (w *BusyWatch) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, d+MaxBusyExtension)
	go func() {
		defer cancel()
		for last := time.Now(); d > 0 && ctxwait.Sleep(ctx, busyPollEvery); last = time.Now() {
			if w.Now() == "" {
				d -= time.Since(last)
			}
		}
	}()
	return ctx, cancel
}

// UntilInterrupted returns a context that is canceled if a replica is still running a message when stop has been closed
// for interruptGrace. A running message cannot be interrupted, and a user who stops the run should not have to wait for
// it.
func (w *BusyWatch) UntilInterrupted(ctx context.Context, stop <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		select {
		case <-stop:
			for !w.outlastsInterrupt() && ctxwait.Sleep(ctx, busyPollEvery) {
			}
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// outlastsInterrupt reports whether a replica was still running a message interruptGrace after the user's interrupt.
// The first call of this method records the time of the interrupt.
func (w *BusyWatch) outlastsInterrupt() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.interrupted.IsZero() {
		w.interrupted = time.Now()
	}
	return w.inMessage.Sub(w.interrupted) >= interruptGrace
}
