package sim

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/fsm"
)

// No replica of a correct program diverges, so no plan reaches the code that stops one. Therefore a run that has gone
// well ends with a wrong attestation to one follower. The history and the logs show only the result of that test.

// divergenceTimeout is how long the follower may take to stop. It is longer than a node waits for its parts to close.
const divergenceTimeout = time.Minute

// provokeDivergence attests a wrong root to a follower, and shows its reaction to the checks. It pauses the other
// replicas, and is the run's last step.
func (c *cluster) provokeDivergence() {
	inc, machine := c.lastFollower()
	if inc == nil {
		return
	}

	now := time.Since(c.startTime)
	c.mutedAt.Store(&now)
	for _, m := range c.members {
		if m != inc.m {
			m.gate.Close()
		}
	}
	inc.observeConverged(machine) // the replica logs the strangers that it refuses, so its log must be muted
	inc.observe(inc.misattest(machine))
}

// misattest applies a round that attests a wrong root to the replica's state machine, and waits for the node to stop.
func (inc *incarnation) misattest(machine *fsm.Machine) stepcheck.Misattested {
	s := stepcheck.Misattested{Wrong: machine.Latest()}
	s.Wrong.Root[0] ^= 1
	_, s.ApplyErr = machine.ApplyRound(inc.m.appliedIndex()+1, &fsm.Round{Attested: s.Wrong})
	if !errors.As(s.ApplyErr, new(*fsm.DivergedError)) {
		return s
	}

	select {
	case <-inc.process.Done():
	case <-time.After(divergenceTimeout):
		return s
	}

	s.Stopped = true
	s.StopErr = inc.process.Err()
	s.Evidence = inc.m.device.evidence
	_, s.QueryErr = inc.process.QueryStale(fsm.Query{})
	return s
}

// lastFollower returns the running follower with the highest number and its state machine, or nil if there is none
// that can be checked.
func (c *cluster) lastFollower() (*incarnation, *fsm.Machine) {
	for _, m := range slices.Backward(c.members) {
		inc := m.current()
		if inc == nil || inc.raft() == nil || m.isLeader() || !c.steps.ChecksRules(checkedReplica{inc}) {
			continue
		}
		machine, ok := inc.stateMachine().(*fsm.Machine)
		if ok && machine.Stopped() == nil && machine.Latest().Round > 0 {
			return inc, machine
		}
	}
	return nil, nil
}

// unmuted reports whether e belongs in the history. During provokeDivergence only the run's last events do, and it sets
// their time to the start of that step.
func (c *cluster) unmuted(e *history.Event) bool {
	at := c.mutedAt.Load()
	if at == nil {
		return true
	}
	e.At = *at
	return e.Kind == history.RuleChecked || e.Kind == history.Ended || e.Kind == history.Panicked
}

// mutedLog drops a replica's log records during provokeDivergence.
type mutedLog struct {
	slog.Handler
	c *cluster
}

// Enabled implements slog.Handler.
func (h mutedLog) Enabled(ctx context.Context, level slog.Level) bool {
	return h.c.mutedAt.Load() == nil && h.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h mutedLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return mutedLog{h.Handler.WithAttrs(attrs), h.c}
}

// WithGroup implements slog.Handler.
func (h mutedLog) WithGroup(name string) slog.Handler {
	return mutedLog{h.Handler.WithGroup(name), h.c}
}
