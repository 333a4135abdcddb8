package sim

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// sampleEvery is the interval, in virtual time, at which propertyWatch polls for a new round. Rounds are rarely
// closer together than this, so the invariants are checked after almost every round.
const sampleEvery = time.Millisecond

// propertyWatch judges the application's properties during a run, for the checker "properties".
type propertyWatch struct {
	monitor *propertymonitor.Monitor // nil without properties
	members members
	log     *appliedLog
}

// start checks the invariants on the newest state whenever it finds a new round, until stop is called. Virtual time
// stands still during a sample.
func (w *propertyWatch) start() (stop func()) {
	if w.monitor == nil {
		return func() {}
	}

	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		var sampled fsm.RoundNumber
		for ground.Sleep(sampleEvery, quit) {
			sampled = w.sampleAfter(sampled)
		}
	}()
	return func() { close(quit); <-ended }
}

// sampleAfter checks the invariants if a running replica is past the given round. It returns the newest sampled round.
func (w *propertyWatch) sampleAfter(sampled fsm.RoundNumber) fsm.RoundNumber {
	if w.log.newestRound() <= sampled {
		return sampled
	}
	machine := w.members.newestMachine()
	if machine == nil || machine.Latest().Round <= sampled {
		return sampled
	}

	sampled = machine.Latest().Round
	w.monitor.Sample(context.Background(), func(_ context.Context, q fsm.Query) (fsm.Result, error) {
		r, err := machine.Query(q)
		return r.Result, err
	})
	return sampled
}

// observe judges the answer to a client's query, if the query is a property.
func (w *propertyWatch) observe(q fsm.Query, r fsm.Result) { w.monitor.Observe(q, r) }

// finish checks the properties on the final state.
func (w *propertyWatch) finish(c propertymonitor.Cluster) { w.monitor.Finish(context.Background(), c) }

// maxResultLogBytes bounds Result.Log.
const maxResultLogBytes = 128 << 20

// logOfFalseProperty returns Result.Log. The run is over, so this cannot change its course.
func (c *cluster) logOfFalseProperty(v *check.Verdict) (entries []raft.Log) {
	i := slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.Checker == check.Properties })
	isGo := func(m workload.Module) bool { return m.IsGoPackage() }
	if v.Leading != check.Properties || c.opts.Turn.skipExplain || !slices.ContainsFunc(c.work.Modules, isGo) {
		return nil
	}

	size := 0
	for _, r := range c.log.all() {
		if uint64(r.number) > v.Findings[i].Violation.Round {
			break
		}
		if size += len(r.entry.Data); size > maxResultLogBytes {
			return nil
		}
		entries = append(entries, r.entry)
	}
	return entries
}

// healedCluster implements propertymonitor.Cluster.
type healedCluster struct{ *cluster }

func (h healedCluster) Query(_ context.Context, q fsm.Query) (fsm.Result, error) {
	a, err := h.query(max(h.currentLeader(), 1), q)
	return a.Result, err
}

func (h healedCluster) Step(context.Context) (fsm.MachineStatus, error) {
	h.advanceClocks()
	_, err := h.submit(max(h.currentLeader(), 1), fsm.Message{Kind: fsm.KindOpenSession})
	if err != nil {
		return fsm.MachineStatus{}, err
	}
	machine := h.members.newestMachine()
	if machine == nil {
		return fsm.MachineStatus{}, errDown
	}
	return machine.Status(), nil
}

func (h healedCluster) Skip(d time.Duration) bool {
	for _, m := range h.members {
		m.mu.Lock()
		m.skew += d
		m.mu.Unlock()
	}
	return true
}
