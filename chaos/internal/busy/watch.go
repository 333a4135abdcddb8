package busy

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

const (
	// MaxExtension bounds how much longer a timeout lasts because replicas are busy.
	MaxExtension = 2 * time.Minute

	// noteLifetime is how long a note counts. It bridges the start of the next slow round and the end of a run.
	noteLifetime = 3 * time.Second
	pollEvery    = 50 * time.Millisecond
)

// Watch remembers the newest busy note. The zero value is ready, and it is safe for concurrent use.
type Watch struct {
	mu   sync.Mutex
	at   time.Time
	text string
}

// Observe takes the next event of the run.
func (w *Watch) Observe(e *history.Event) {
	if methods, ok := e.Busy(); ok {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.at, w.text = time.Now(), fmt.Sprintf("replica %d was still running %s", e.Node, methods)
	}
}

// Now returns a sentence about a replica that is busy, or "" if none is.
func (w *Watch) Now() string { return w.since(time.Now().Add(-noteLifetime)) }

func (w *Watch) since(t time.Time) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.at.Before(t) {
		return ""
	}
	return w.text
}

// WithTimeout is like context.WithTimeout, but does not count the time in which a replica is busy, up to MaxExtension.
func (w *Watch) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, d+MaxExtension)
	go func() {
		defer cancel()
		for last := time.Now(); d > 0 && pause(ctx); last = time.Now() {
			if w.Now() == "" {
				d -= time.Since(last)
			}
		}
	}()
	return ctx, cancel
}

// UntilInterrupted returns a context that ends when a replica is still busy a second after stop was closed. A message
// cannot be interrupted, and the user should not have to wait for it.
func (w *Watch) UntilInterrupted(ctx context.Context, stop <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		select {
		case <-stop:
			for grace := time.Now().Add(time.Second); w.since(grace) == "" && pause(ctx); {
			}
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// pause waits for the next poll, and reports whether ctx is still live.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pollEvery):
		return true
	}
}
