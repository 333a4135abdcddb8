package fsmtest

import (
	"context"
	"os"
	"sync"
	"testing"
)

// host is the testing.TB that Options.New and Options.Open receive. Its cleanups run as soon as its state machines have
// been compared, not at the end of the test, because a test creates thousands of machines.
type host struct {
	testing.TB
	ctx    context.Context
	cancel context.CancelFunc

	mu       sync.Mutex
	cleanups []func()
	dirs     []string // the directories that TempDir has created

	folder *folder // the data directory of the last machine from Options.Open
}

func newHost(t testing.TB) *host {
	h := &host{TB: t}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

func (h *host) Cleanup(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cleanups = append(h.cleanups, f)
}

func (h *host) Context() context.Context { return h.ctx }

func (h *host) TempDir() string {
	h.Helper()
	dir, err := os.MkdirTemp("", "fsmtest")
	if err != nil {
		h.Fatalf("no temporary folder for a machine: %v", err)
	}
	h.Cleanup(func() { _ = os.RemoveAll(dir) })
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dirs = append(h.dirs, dir)
	return dir
}

// close runs the cleanup functions in reverse order.
func (h *host) close() {
	h.cancel()
	for {
		h.mu.Lock()
		last := len(h.cleanups) - 1
		if last < 0 {
			h.mu.Unlock()
			return
		}
		f := h.cleanups[last]
		h.cleanups = h.cleanups[:last]
		h.mu.Unlock()
		f()
	}
}

func (rn *runner) newHost() *host { return newHost(rn.t) }
