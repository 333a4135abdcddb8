package sim

import (
	"errors"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
)

// auditMemory compares all live memory of the running replicas with their states, and records the differences. Any
// other failure stops the replica, which records it as during the run.
func (c *cluster) auditMemory() {
	for _, m := range c.members {
		l := m.current()
		if l == nil {
			continue
		}
		l.mu.Lock()
		machine, ok := l.machine.(*fsm.Machine)
		l.mu.Unlock()
		if !ok {
			continue
		}
		_, err := machine.Audit(l.ctx)
		if mismatch, found := errors.AsType[*fsm.AuditError](err); found {
			l.record(mismatchEvent(mismatch))
		}
	}
}

func mismatchEvent(e *fsm.AuditError) history.Event {
	return history.Event{Kind: history.Diverged, Round: uint64(e.Round), Text: e.Error()}
}
