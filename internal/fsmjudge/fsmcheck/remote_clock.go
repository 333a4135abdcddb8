package fsmcheck

import (
	"cmp"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// maxSnapshots is above the number of snapshots that any trial takes between two entries.
const maxSnapshots = 32

// ticksPerSnapshot is above the number of operations, so that each call for each snapshot has a microsecond of its own.
const ticksPerSnapshot = 16

// setClock gives a request that has no entry the time of the newest one. Each call reads another time and other random
// numbers, since it may name a file after them. Restore does not depend on the entries that a machine has had before.
func (m *remote) setClock(r *protocol.Request) {
	run := m.run
	run.mu.Lock()
	defer run.mu.Unlock()
	if !r.Now.IsZero() {
		if last := r.Entries[len(r.Entries)-1].AppendedAt; last.After(run.newest) {
			run.newest = last
			m.snapshots = 0
		}
		return
	}

	r.Now = cmp.Or(run.newest, m.runner.job.clock)
	switch r.Op {
	case protocol.Capture: // the last snapshot follows, and may have a time or a nonce that must not differ
		m.snapshots = maxSnapshots
	case protocol.Snapshot:
		m.snapshots++
		run.savedAt = r.Now
	case protocol.Persist, protocol.Release:
		r.Now = run.savedAt
	case protocol.Restore:
		r.Now = cmp.Or(run.savedAt, r.Now)
	}
	ticks := int(r.Op)
	if r.Op != protocol.Restore {
		ticks += ticksPerSnapshot * m.snapshots
	}
	r.Now = r.Now.Add(time.Duration(ticks) * time.Microsecond)
	r.Key = cmp.Or(r.Key, uint64(r.Now.UnixNano()))
}
