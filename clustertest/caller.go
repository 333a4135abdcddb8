package clustertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/fsm"
)

// caller is the sender of requests over HTTP: a Client, or one incarnation of a process with all its Clients.
type caller struct {
	outage.Caller
	service *service
	label   string // for a reader
	number  int    // in a history
	// life ends with the run, and for a process when crash is called.
	life  context.Context
	crash context.CancelFunc
	// ctx is Client.Context. It ends with life, and for a process when signal is called.
	ctx    context.Context
	signal context.CancelFunc
	// server is that of a process of Client.Serve, or nil.
	server *simhttp.Server

	hasCrashed atomic.Bool
	// wasToldToStop is set before signal is called.
	wasToldToStop atomic.Bool
	// wasInterrupted is set once a stop or the end of the run has failed a call.
	wasInterrupted atomic.Bool
	// requests counts the requests that the caller waits for. handlers counts those being served, and keeps its value
	// at the end of the run.
	requests, handlers atomic.Int64

	mu sync.Mutex
	// instant holds the requests that the caller has made at the latest time at which it has made any.
	instant *instant
	// late has the update of each session that an outage has held back last.
	late map[fsm.SessionID]lateUpdate
	// struck is the outage that has begun last, at struckAt.
	struck   *outage.Active
	struckAt time.Time
	// unseen has a function for each streamed call that has ended during a freeze. It records that end, once.
	unseen []func()
}

type lateUpdate struct {
	sequence uint64
	outage   *outage.Active
}

type instant struct {
	at       time.Time
	requests []string
	isSorted bool
}

// isDead reports whether the caller is a process that has crashed, or whose run is over.
func (c *caller) isDead() bool {
	return c.IsProcess && (c.hasCrashed.Load() || c.service.run.ctx.Err() != nil)
}

// isSilenced reports whether the caller is a process whose logs and failures do not count. A crashed one would not run
// at all, and after a failure the run is over. But after the test's function, a process may check its results.
func (c *caller) isSilenced() bool {
	return c.isDead() && (c.hasCrashed.Load() || !c.service.run.returned.Load())
}

// die crashes the process. The end of the run reaches life only after the run's own context.
func (c *caller) die() {
	if c.service.run.ctx.Err() == nil && !c.hasCrashed.Swap(true) {
		c.service.run.journal.noteFault(c.label, "CRASHES")
		c.crash()
	}
}

// strike returns the outage that begins with a call, or nil. Equal requests of one instant share it: otherwise the
// order of their goroutines would decide which one it hits.
func (c *caller) strike(call string, route outage.Route) *outage.Active {
	if call == "" || c.life.Err() != nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.struckAt.Equal(time.Now()) && c.struck.Call == call {
		return c.struck
	}
	a := c.service.outages.Strike(c.Caller, call, route)
	if a == nil {
		return nil
	}
	c.struck = a
	c.struckAt = time.Now()

	c.service.run.journal.noteFault(c.label, a.String())
	if a.Kind == outage.Stop {
		go c.stopDuring(a.Outage)
	}
	if a.Kind.Crashes() { // at the latest, since the reply may be a long wait away
		go func() {
			if await(a.Done(), c.life.Done()) {
				c.die()
			}
		}()
	}
	return a
}

// noteLate remembers that an outage holds back an update in a session.
func (c *caller) noteLate(t *target, a *outage.Active) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.late == nil {
		c.late = map[fsm.SessionID]lateUpdate{}
	}
	c.late[t.session] = lateUpdate{sequence: t.sequence, outage: a}
}

// hurryLate releases a late update that t would overtake, and reports whether there was one. Its session would refuse
// it after t, so a busy caller would never see an update run after it has given up.
func (c *caller) hurryLate(t *target) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	held, found := c.late[t.session]
	return found && held.sequence < t.sequence && held.outage.Hurry()
}

// awaitEnd waits until the caller has no outage of the given kinds. It reports false if done is closed first.
func (c *caller) awaitEnd(done <-chan struct{}, kinds ...outage.Kind) bool {
	for {
		a := c.service.outages.Current(c.Caller, kinds...)
		if a == nil {
			return true
		}
		if !await(a.Done(), done) {
			return false
		}
	}
}

func (c *caller) awaitThaw(done <-chan struct{}) bool { return c.awaitEnd(done, outage.Freeze) }

func (c *caller) isFrozen() bool { return c.service.outages.Current(c.Caller, outage.Freeze) != nil }

// atThaw calls record once the caller's freeze is over, and before a streamed call returns to it.
func (c *caller) atThaw(record func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unseen = append(c.unseen, sync.OnceFunc(record))
	go c.seeOutcomes()
}

// seeOutcomes waits until the caller is not frozen, and calls the functions of atThaw.
func (c *caller) seeOutcomes() {
	c.awaitThaw(c.life.Done())
	c.mu.Lock()
	unseen := c.unseen
	c.mu.Unlock()
	for _, record := range unseen {
		record()
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.unseen) == len(unseen) {
		c.unseen = nil
	}
}

var errRunEnded = errors.New("clustertest: the run has ended")

// awaitRunning blocks while the caller stands still. It returns an error only when the run has ended.
//
// So the goroutines of a crashed process stay in their requests. If they got an error, they would handle it, which no
// dead process does. If they exited, an errgroup would take that for success.
func (c *caller) awaitRunning() error {
	c.awaitThaw(c.life.Done())
	if !c.hasCrashed.Load() && c.service.run.ctx.Err() == nil {
		return nil
	}
	<-c.service.run.ctx.Done()
	c.wasInterrupted.Store(true)
	time.Sleep(shortestDelay) // a loop that ignores its context must let the time of the run end
	return errRunEnded
}

// awaitTurn returns the rank of a request among the caller's at this instant. Its goroutines run in an unpredictable
// order, so their requests are ordered by content. Equal requests have one rank, and so stay together.
func (c *caller) awaitTurn(request string) (rank int) {
	c.mu.Lock()
	if now := time.Now(); c.instant == nil || !c.instant.at.Equal(now) {
		c.instant = &instant{at: now}
	}
	all := c.instant
	all.requests = append(all.requests, request)
	c.mu.Unlock()

	time.Sleep(time.Nanosecond) // time advances once all goroutines have blocked

	c.mu.Lock()
	if !all.isSorted {
		slices.Sort(all.requests)
		all.requests = slices.Compact(all.requests)
		all.isSorted = true
	}
	rank, _ = slices.BinarySearch(all.requests, request)
	c.mu.Unlock()

	time.Sleep(time.Duration(rank))
	return rank
}
