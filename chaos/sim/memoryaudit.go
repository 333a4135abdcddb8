package sim

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
)

// memoryAudit runs the replicas' final memory audits, and keeps the evidence of every audit that fails, during the run
// or at its end. The zero value is ready for use.
type memoryAudit struct {
	// failed holds each replica's first failure, in the order of the replicas.
	failed [plan.MaxReplicas]atomic.Pointer[failedAudit]
}

// failedAudit is the evidence from a replica that a memory audit has stopped.
type failedAudit struct {
	*fsm.AuditError
	state *capturedState // the replica's last state; nil if its machine was closed
}

// finish compares the live canister memory of each running replica with its state, and records a Diverged event for
// each mismatch. It ignores other audit errors, because they stop the replica, and that is recorded like any other stop.
func (a *memoryAudit) finish(replicas members) {
	for _, m := range replicas {
		inc := m.current()
		if inc == nil {
			continue
		}
		machine, ok := inc.stateMachine().(*fsm.Machine)
		if !ok {
			continue
		}

		_, err := machine.Audit(inc.ctx)
		if mismatch, found := errors.AsType[*fsm.AuditError](err); found {
			inc.record(a.save(inc, mismatch))
		}
	}
}

// save keeps the evidence before the replica is closed, and returns the event to record.
func (a *memoryAudit) save(inc *incarnation, e *fsm.AuditError) history.Event {
	if first := &a.failed[inc.m.number-1]; first.Load() == nil {
		first.CompareAndSwap(nil, &failedAudit{e, inc.captureState(uint64(e.Round))})
	}
	return history.Event{Kind: history.Diverged, Round: uint64(e.Round), Text: e.Error()}
}

// states returns the last states of the replicas that an audit has stopped.
func (a *memoryAudit) states() (states []*capturedState) {
	for i := range a.failed {
		if f := a.failed[i].Load(); f != nil && f.state != nil {
			states = append(states, f.state)
		}
	}
	return states
}

// describe returns a line for each replica that an audit has stopped.
func (a *memoryAudit) describe() (lines []string) {
	for i := range a.failed {
		if f := a.failed[i].Load(); f != nil {
			lines = append(lines, fmt.Sprintf(
				"canister %s, page %d, byte %d: node %d has %02x in live memory and %02x in its state",
				f.Canister, f.Page, f.Offset, i+1, f.Live, f.Stored))
		}
	}
	return lines
}
