package real

import (
	"time"

	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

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
			m.command("%d corrupt-page %d", s.id, random.Uint64())
			time.Sleep(replicahooks.CorruptPageAttempt) // no other fault may count on the replica meanwhile
			done()
		}
	}
}
