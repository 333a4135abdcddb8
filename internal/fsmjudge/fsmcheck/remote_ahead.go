package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// A request costs far more than most entries. So once a log has passed its first run, a request carries the entries that
// follow too. The machine still gets one call for each.

// maxAhead limits those entries.
const maxAhead = 256

// expect tells the machine that it gets these entries next, with nothing in between.
func (rn *runner) expect(r *replica, entries []entry) {
	m := rn.current
	if m == nil || m.hasSnapshot.Load() {
		return
	}

	// The end of a process does not show at which of several entries it came, and a story must.
	how := m.run.settings
	needsEachCall := how.judgesProperties || how.lends || how.isEager || how.dropsSnapshots || r.variant.batch > 1
	isLong := len(entries) > longestMix
	m.upcoming = nil
	if !needsEachCall && (rn.acceptsEntries && !rn.isolated || rn.job.seeds != nil && isLong) {
		m.upcoming = entries
	}
}

// exchange is like send, but sends the upcoming entries with the first, and later returns their responses.
func (m *remote) exchange(r protocol.Request) (out *protocol.Response, err error) {
	if r.Op != protocol.Apply && r.Op != protocol.ApplyBatch {
		return m.send(r, m.runner.limit())
	}
	if len(m.ahead) > 0 {
		out, m.ahead = m.ahead[0], m.ahead[1:]
		return out, nil
	}

	if i := slices.IndexFunc(m.upcoming, func(e entry) bool { return e.index == r.Key }); i >= 0 {
		m.upcoming = m.upcoming[i+1:]
		for _, e := range m.upcoming[:min(maxAhead, len(m.upcoming))] {
			if e.membership {
				break
			}
			r.Following = append(r.Following, ProtocolEntry(e.log()))
		}
	}

	if out, err = m.send(r, m.runner.limit()); err == nil {
		m.ahead = out.Following
	}
	return out, err
}
