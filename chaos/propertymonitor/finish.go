package propertymonitor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

const (
	// waitTimeout is how long Finish waits for each of these: the answers to its queries, the end of inter-canister
	// calls, and a pending timer.
	waitTimeout = 10 * time.Second
	// retryEvery is the pause between two tries of Finish.
	retryEvery = 20 * time.Millisecond

	// maxSkips is how often the clocks are advanced to the next timer before a false at_rest_* property counts as a
	// violation. The first exactSkips advances go exactly to the timer. After that, their minimum length doubles each
	// time up to maxSkip, so that a frequent timer cannot use up all advances before a distant deadline is reached.
	maxSkips   = 200
	exactSkips = 32
	maxSkip    = 30 * 24 * time.Hour
	// horizon limits how far the clocks are advanced to reach one timer, because round times overflow in the year 2262.
	horizon = 365 * 24 * time.Hour
)

// Cluster is the access that Finish needs to a real or simulated cluster, after its clients and faults have ended.
type Cluster interface {
	// Query runs a linearizable query.
	Query(context.Context, fsm.Query) (fsm.Result, error)
	// Step commits a round, in which due timers and heartbeats run. It returns the state machine's status as of that
	// round or a later one.
	Step(context.Context) (fsm.MachineStatus, error)
	// Skip advances the cluster's simulated clocks. It returns false if the cluster runs on real time.
	Skip(time.Duration) bool
}

// Finish judges all properties on the final state, and records the outcome of each that has not failed before.
func (m *Monitor) Finish(ctx context.Context, c Cluster) {
	if m == nil {
		return
	}
	deadline := time.Now().Add(waitTimeout)
	for _, p := range m.open(false) {
		r, err := c.Query(ctx, p.query)
		for err != nil && pause(ctx, deadline) {
			r, err = c.Query(ctx, p.query)
		}
		if err != nil {
			m.unknown(p, "got no answer at the end: "+err.Error())
			continue
		}
		switch verdict, reason := m.note(p, r); {
		case verdict == appproperty.Fails:
		case p.held > 0 && r.Status != fsm.StatusOutOfFuel: // a canister may end the run stopped
			m.holds(p)
		default:
			m.unknown(p, reason)
		}
	}
	if pending := m.open(true); len(pending) > 0 {
		r := &rest{m: m, cluster: c, pending: pending, deadline: time.Now().Add(waitTimeout), gap: time.Second}
		r.judge(ctx)
	}
}

// pause waits before another try, and reports whether there is time for one.
func pause(ctx context.Context, deadline time.Time) bool {
	return ctxwait.Sleep(ctx, retryEvery) && time.Now().Before(deadline)
}

// rest holds the state of Finish while it checks the at_rest_* properties, which must hold once no inter-canister call
// is under way.
type rest struct {
	m        *Monitor
	cluster  Cluster
	pending  []*tracked
	deadline time.Time
	why      string // why the pending properties are undecided

	skips int
	gap   time.Duration
}

func (r *rest) judge(ctx context.Context) {
	for r.try(ctx) && len(r.pending) > 0 && pause(ctx, r.deadline) {
	}
	for _, p := range r.pending {
		r.m.unknown(p, r.why)
	}
}

// try commits a round and, if no inter-canister call is under way after it, queries the pending properties. It reports
// whether another attempt could decide those that remain.
func (r *rest) try(ctx context.Context) bool {
	status, err := r.cluster.Step(ctx)
	if err != nil {
		r.why = "got no answer at the end: " + err.Error()
		return true
	}
	for _, c := range status.Canisters {
		if c.Queued+c.Outstanding > 0 {
			r.why = fmt.Sprintf("was not judged: canister %s still had calls under way after %v", c.Name, waitTimeout)
			return true
		}
	}
	wait, task := nextTask(status)
	waits := false
	r.pending = slices.DeleteFunc(r.pending, func(p *tracked) bool {
		result, err := r.cluster.Query(ctx, p.query)
		if err != nil || result.Round != status.Round {
			r.why = "was not judged: the cluster did not stay at rest for a query"
			return false
		}
		if verdict, _ := appproperty.Judge(result); verdict == appproperty.Fails && task != "" && r.skips < maxSkips {
			waits = true
			return false
		}
		r.conclude(p, result)
		return true
	})
	return !waits || r.await(wait, task)
}

func (r *rest) conclude(p *tracked, result fsm.Result) {
	switch verdict, reason := r.m.note(p, result); verdict {
	case appproperty.Holds:
		r.m.holds(p)
	case appproperty.Unknown:
		r.m.unknown(p, reason)
	}
}

// await reports whether the properties should be retried after the next timer or heartbeat. Its arguments are the
// results of nextTask. On a simulated cluster it advances the clocks at least to that task and returns true. On a real
// one it returns true if the task is due before the deadline. It does not sleep.
func (r *rest) await(wait time.Duration, task string) bool {
	r.why = fmt.Sprintf("is not true yet, but %s may still change that; cluster fuzz can skip ahead in time", task)
	skip := wait
	if r.skips >= exactSkips {
		skip = max(wait, r.gap)
	}
	if !r.cluster.Skip(skip) {
		return wait < time.Until(r.deadline)
	}
	if r.skips++; r.skips > exactSkips {
		r.gap = min(2*r.gap, maxSkip)
	}
	r.deadline = time.Now().Add(waitTimeout)
	return true
}

// nextTask returns the time until the next timer or heartbeat of any canister runs, and a description of it. task is ""
// if there is none. A heartbeat is taken to be a second away.
func nextTask(s fsm.MachineStatus) (wait time.Duration, task string) {
	now := uint64(s.Time)
	for _, c := range s.Canisters {
		until := time.Duration(min(max(c.Timer, now)-now, uint64(horizon)))
		switch {
		case c.Life != fsm.Running:
		case c.Heartbeat:
			return time.Second, "the heartbeat of " + c.Name
		case c.Timer != 0 && (task == "" || until < wait):
			wait, task = until, "the timer of "+c.Name
		}
	}
	return wait, task
}
