//go:build cgo

package canister

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// queryStallTimeout is how long a query waits for a busy instance before it gets one outside the budget.
	queryStallTimeout = time.Second
	// queryIdleTimeout is how long an unused instance stays, and how long an exemption from the budget lasts.
	queryIdleTimeout = time.Minute
	// querySweepInterval is the time between checks of queryIdleTimeout.
	querySweepInterval = 10 * time.Second
)

// queryBudget counts the bytes of an engine's query instances against EngineConfig.QueryBytes.
type queryBudget struct {
	limit uint64 // 0 means no limit

	mu   sync.Mutex
	used uint64
}

// resize sets a pool's share to the given size if that fits, and reports whether it does.
func (b *queryBudget) resize(share *uint64, size uint64) bool {
	if b.limit == 0 || size == *share {
		return true
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	used := b.used - *share + size
	if used > b.limit {
		return false
	}
	b.used = used
	*share = size
	return true
}

// queryPool holds the instances that run a canister's queries. An instance serves one query at a time and keeps its
// copy of the memory, so preparing it for the next query costs only the difference between the states.
//
// The first instance is exempt from the budget, and no pool closes another's instances. Otherwise two large canisters
// that are queried in turn would copy a whole memory for each query.
//
// If the budget has no limit, the pool uses no clock and no goroutine. Simulations and searches rely on that.
type queryPool struct {
	budget  *queryBudget
	slots   chan struct{} // bounds the queries that run at a time
	head    chan struct{} // held by the next query to get an instance, so that later ones cannot overtake it
	changed chan struct{} // wakes the holder of head

	mu        sync.Mutex
	idle      []*instance // least recently used first
	busy      int         // instances that queries have acquired
	loading   int         // busy instances that are still being created
	suspended int         // busy instances whose composite query waits for a callee

	size        uint64    // bytes of the canister's memory at the latest query
	share       uint64    // bytes that count against the budget
	exempt      int       // instances that do not count against it
	exemptUntil time.Time // when exempt returns to 1

	sweeper  *time.Timer // nil unless a sweep is scheduled
	closeErr error       // the first error from closing an idle instance
}

func newQueryPool(budget *queryBudget) *queryPool {
	return &queryPool{
		budget:  budget,
		slots:   make(chan struct{}, max(2, runtime.GOMAXPROCS(0))),
		head:    make(chan struct{}, 1),
		changed: make(chan struct{}, 1),
		exempt:  1,
	}
}

// acquire waits until a query may run on a memory of the given size. It returns an idle instance, or nil if the caller
// is to create one. In both cases the caller must call release.
func (q *queryPool) acquire(size uint64) *instance {
	q.slots <- struct{}{}
	q.head <- struct{}{}
	defer func() { <-q.head }()

	for stalled := false; ; {
		if in, ok := q.tryAcquire(size, stalled); ok {
			return in
		}
		select {
		case <-q.changed:
			stalled = false
		case <-time.After(queryStallTimeout):
			stalled = true
		}
	}
}

// tryAcquire is like acquire, but reports false instead of waiting. stalled says that no query has ended for
// queryStallTimeout.
func (q *queryPool) tryAcquire(size uint64, stalled bool) (in *instance, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	switch {
	case q.busy > 0 && q.busy == q.suspended:
		// This query may be the callee that all others wait for.
		q.exemptAtLeast(q.busy + 1)
	case stalled && q.loading == 0:
		// A single slow query must not block all others.
		q.exemptAtLeast(2)
	}

	// The memory may have grown, so that fewer instances fit.
	q.size = size
	q.trim()

	if last := len(q.idle) - 1; last >= 0 {
		in = q.idle[last]
		q.idle = slices.Delete(q.idle, last, last+1)
	} else if !q.charge(q.busy + 1) {
		return nil, false
	}
	q.busy++
	return in, true
}

// create makes an instance for a query that has called acquire. Copying a large memory can take longer than
// queryStallTimeout, which is no reason for a second copy.
func (q *queryPool) create(c instanceConfig) (*instance, error) {
	q.add(&q.loading, 1)
	defer q.add(&q.loading, -1)
	return newInstance(c)
}

// release ends a query. in is its instance, or nil if it has none that can be reused.
func (q *queryPool) release(in *instance) {
	q.mu.Lock()
	q.busy--
	if in != nil {
		q.idle = append(q.idle, in)
		if q.budget.limit > 0 {
			in.idleSince = time.Now()
			q.scheduleSweep()
		}
	}
	q.trim()
	q.mu.Unlock()

	q.wake()
	<-q.slots
}

// suspend lets other queries run while a composite query, which keeps its instance, waits for call.
func (q *queryPool) suspend(call func()) {
	q.add(&q.suspended, 1)
	<-q.slots
	defer func() {
		// The slot comes first: its holder must not wait for this query's instance.
		q.slots <- struct{}{}
		q.add(&q.suspended, -1)
	}()
	call()
}

// hasInstance reports whether a query has used the pool since its last instance was closed.
func (q *queryPool) hasInstance() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.busy+len(q.idle) > 0
}

// add changes one of the pool's counters.
func (q *queryPool) add(counter *int, n int) {
	q.mu.Lock()
	*counter += n
	q.mu.Unlock()
	q.wake()
}

func (q *queryPool) wake() {
	select {
	case q.changed <- struct{}{}:
	default:
	}
}

// sweep ends an expired exemption, and closes the instances that have been idle for queryIdleTimeout.
func (q *queryPool) sweep() {
	q.mu.Lock()
	defer q.mu.Unlock()

	if time.Until(q.exemptUntil) <= 0 {
		q.exempt = 1
	}
	for len(q.idle) > 0 && time.Since(q.idle[0].idleSince) >= queryIdleTimeout {
		q.closeOldest()
	}
	q.trim()

	q.sweeper = nil
	if len(q.idle) > 0 {
		q.scheduleSweep()
	}
}

// close closes all instances. Queries must have ended.
func (q *queryPool) close() error {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.sweeper != nil {
		q.sweeper.Stop()
	}
	for len(q.idle) > 0 {
		q.closeOldest()
	}
	q.charge(0)
	return q.closeErr
}

// The following methods require q.mu.

func (q *queryPool) scheduleSweep() {
	if q.sweeper == nil {
		q.sweeper = time.AfterFunc(querySweepInterval, q.sweep)
	}
}

// exemptAtLeast exempts n instances from the budget. That outlasts the query, or the next one of its kind would copy
// the memory again.
func (q *queryPool) exemptAtLeast(n int) {
	if q.budget.limit > 0 && n >= q.exempt {
		q.exempt = n
		q.exemptUntil = time.Now().Add(queryIdleTimeout)
	}
}

// charge sets the pool's share of the budget to that of n instances if they fit, and reports whether they do.
func (q *queryPool) charge(n int) bool {
	return q.budget.resize(&q.share, uint64(max(n-q.exempt, 0))*q.size)
}

// trim updates the pool's share of the budget, and closes the idle instances that do not fit.
func (q *queryPool) trim() {
	for !q.charge(q.busy+len(q.idle)) && len(q.idle) > 0 {
		q.closeOldest()
	}
}

// closeOldest unmaps the least recently used instance. q.mu stays locked, so that close cannot return, and the page
// store cannot be closed, in the middle of a sweep.
func (q *queryPool) closeOldest() {
	q.closeErr = cmp.Or(q.closeErr, q.idle[0].close())
	q.idle = slices.Delete(q.idle, 0, 1)
}
