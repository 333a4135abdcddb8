package fsmcheck

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
)

// mixes is the source of the jobs for mixes. A mix is a log that combines pieces of the recorded and saved logs, with
// new terms, gaps between indexes and changes of members.
type mixes struct {
	search *search
	// hasMixed is set once a log with new terms, gaps and changes of members has been judged, whatever its source.
	hasMixed bool
}

func (m *mixes) isReady() bool { return !m.search.options.isReplay }

func (m *mixes) next() (j job, steps int, ok bool) {
	number, random := m.search.nextGivenOrMix()
	s, clock, ok := m.search.mixer.Mix(random)
	j = job{source: schedule.Mixed, number: number, name: "a mix", clock: clock, scripts: []script{s}}
	return j, s.Commands(), ok
}

func (m *mixes) run(j *judge, next job) error {
	j.startJob(next)
	return j.judgeLog()
}

func (m *mixes) caveats() []string {
	if m.hasMixed || !m.isReady() || m.search.ledger.isDecided() {
		return nil
	}
	return []string{"no new terms, gaps or changes of members were tried"}
}
