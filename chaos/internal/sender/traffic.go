package sender

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// keptQueries is the number of recent queries that are kept.
const keptQueries = 8

// traffic is what the Upgrader knows of the other clients.
type traffic struct {
	// updates counts the updates that were begun, and inFlight those that have not ended.
	updates  atomic.Uint64
	inFlight atomic.Int64

	// mu guards the fields below.
	mu        sync.Mutex
	heldUntil time.Time
	queries   []workload.Message // newest first
}

// hold keeps the clients from beginning updates for d from now.
func (t *traffic) hold(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldUntil = time.Now().Add(d)
}

func (t *traffic) isHeld() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.heldUntil.IsZero() && time.Now().Before(t.heldUntil)
}

func (t *traffic) noteQuery(m workload.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queries = slices.Insert(t.queries[:min(len(t.queries), keptQueries-1)], 0, m)
}

func (t *traffic) recentQueries() []workload.Message {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.queries)
}
