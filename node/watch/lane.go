package watch

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

const (
	// cheapFuel is the most that a query of the cheap lane uses, about a millisecond's worth.
	cheapFuel = 2_000_000
	// A lane works for one part in laneShare of the time.
	laneShare = 10
	// laneBurst is the work that a lane can save up, so that a single change in a quiet cluster is not paced.
	laneBurst = 50 * time.Millisecond
	// laneSlice is the debt at which a lane sleeps. A shorter sleep would cost too much itself.
	laneSlice = time.Millisecond
)

// lane refreshes the entries that are due, one after the other, within its share of a core. Cheap queries have their
// own, so that a costly one cannot delay them.
type lane struct {
	table *table
	woken chan struct{}
	// maxFuel bounds each run, unless it is 0. It protects the other entries from a query that turns costly.
	maxFuel uint64

	// The hub's lock guards these. pass has the entries that were due at the last scan, and urgent those that go first.
	entries      []*entry
	pass, urgent []*entry
	wasUrgent    bool // the previous entry came from urgent

	// credit is the work that the lane could do at creditAt without a pause. Only its goroutine uses them.
	credit   time.Duration
	creditAt time.Time
}

func newLane(t *table, maxFuel uint64) *lane {
	return &lane{table: t, woken: make(chan struct{}, 1), maxFuel: maxFuel, credit: laneBurst, creditAt: time.Now()}
}

func (l *lane) run() {
	t := l.table
	for t.ctx.Err() == nil {
		var fuel uint64
		t.hub.mu.Lock()
		began := time.Now()
		e := l.next(began)
		if e != nil {
			fuel = t.refresh(e, true, l.maxFuel)
		}
		t.hub.mu.Unlock()

		l.pay(CostOf(time.Since(began), fuel))
		if e == nil {
			ctxwait.Receive(t.ctx, l.woken)
		}
	}
}

// CostOf estimates the CPU time of a refresh. The elapsed time alone would be 0 in a simulation, and far too long in a
// process that was suspended, or whose query has waited for another. So the fuel bounds it, generously on both sides.
func CostOf(elapsed time.Duration, fuel uint64) time.Duration {
	return min(max(elapsed, time.Microsecond+time.Duration(fuel/20)), time.Millisecond+2*time.Duration(fuel))
}

// pay sleeps until the lane's share covers its work.
func (l *lane) pay(work time.Duration) {
	now := time.Now()
	l.credit = min(laneBurst, l.credit+now.Sub(l.creditAt)/laneShare) - work
	l.creditAt = now
	if l.credit < -laneSlice {
		ctxwait.Sleep(l.table.ctx, -l.credit*laneShare)
	}
}

// The remaining methods need the hub's lock.

// next returns an entry that is due, or nil. Urgent entries get every other turn, so they cannot hold up a pass.
func (l *lane) next(now time.Time) *entry {
	heads := headCache{source: l.table.hub.source}
	isDue := func(e *entry) bool { return e.lane == l && e.isDue(heads.of(e.canister), now) }

	for hasScanned := false; ; {
		if len(l.pass) == 0 && !hasScanned {
			hasScanned = true
			for _, e := range l.entries {
				if isDue(e) {
					l.pass = append(l.pass, e)
				}
			}
		}

		var e *entry
		switch {
		case len(l.urgent) > 0 && (!l.wasUrgent || len(l.pass) == 0):
			e = pop(&l.urgent)
			e.isUrgent = false
			l.wasUrgent = true
		case len(l.pass) > 0:
			e = pop(&l.pass)
			l.wasUrgent = false
		default:
			return nil
		}
		if isDue(e) {
			return e
		}
	}
}

func pop(queue *[]*entry) *entry {
	e := (*queue)[0]
	(*queue)[0] = nil
	*queue = (*queue)[1:]
	return e
}

// wake makes the lane look for entries that are due.
func (l *lane) wake() {
	if len(l.entries) == 0 {
		return
	}
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

// hurry gives one of the lane's entries an early turn.
func (l *lane) hurry(e *entry) {
	if !e.isUrgent {
		e.isUrgent = true
		l.urgent = append(l.urgent, e)
	}
	l.wake()
}

// adopt moves an entry into this lane.
func (l *lane) adopt(e *entry) {
	if e.lane == l {
		return
	}
	if old := e.lane; old != nil {
		old.entries = slices.DeleteFunc(old.entries, func(other *entry) bool { return other == e })
	}
	e.lane = l
	l.entries = append(l.entries, e)
}

// headCache remembers the last head that a scan has read. Most entries have the same canister.
type headCache struct {
	source   Source
	canister string
	head     fsm.Head
}

func (c *headCache) of(canister string) *fsm.Head {
	if canister != c.canister {
		c.canister = canister
		c.head = c.source.Head(canister)
	}
	return &c.head
}
