package real

import (
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// corruptPageRetry is the time between two attempts of plan.CorruptPage.
const corruptPageRetry = 50 * time.Millisecond

// corruptPages has each replica change one of its mapped pages, as soon as it has one and the cluster can do without
// its data. It gives up when the fault ends.
func (s *injection) corruptPages() {
	for _, m := range s.targets {
		random, before := m.random(s.id), s.reportedEffects()
		safe := func(v view) bool {
			running := v.nodes[m.number-1].up && !m.suspended.Load()
			return running && (s.plan.Allow != plan.Allow{} || s.canLoseData(v, m, false))
		}

		for s.ctx.Err() == nil && s.reportedEffects() == before {
			done, ok := s.lockWhenSafe(s.fault.For, safe)
			if !ok {
				continue
			}
			over := s.attemptCorruptPage(m, random.Uint64()) // no other fault may count on the replica meanwhile
			done()
			if !over { // its late answer would pass for that of the next attempt
				return
			}
			ctxwait.Sleep(s.ctx, corruptPageRetry)
		}
	}
}

// attemptCorruptPage sends the command, and waits until the process has answered or ended. It returns false
// if it has stopped waiting earlier.
func (s *injection) attemptCorruptPage(m *member, seed uint64) bool {
	answered := make(chan struct{})
	m.attempt.Store(&answered)

	m.mu.Lock()
	ended := m.drained
	if m.alive() {
		m.proc.command("%d corrupt-page %d", s.id, seed)
	}
	m.mu.Unlock()

	select {
	case <-answered:
		return true
	case <-ended:
		return true
	case <-s.violated:
	case <-time.After(s.plan.Time.Quiet): // a replica that hangs must not keep the run from its verdict
	}
	return false
}

// observeCorruptPage follows the events of the replica's process. It reports whether e is only an answer for
// attemptCorruptPage, which does not belong in the history.
func (m *member) observeCorruptPage(e *history.Event) bool {
	if e.Kind == history.Damaged { // the only corruption that a process reports itself
		m.corruptPage.Store(true)
		m.corruptCheckpoint.Store(true)
	}
	if e.Kind != history.Note || e.Text != replicahooks.AttemptedNote {
		return false
	}

	if answered := m.attempt.Swap(nil); answered != nil {
		close(*answered)
	}
	return true
}
