package clustertest

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
)

// periodicMethod identifies a method across upgrades, which keep its deadline.
type periodicMethod struct {
	program *program
	name    string
}

// periodicCalls yields each periodic method of the installed versions, and the programs' time at which it is due. It
// yields none if the run does not call them. The caller must hold m.mu.
func (m *localMachine) periodicCalls(yield func(periodicMethod, int64) bool) {
	if m.periodicBegan == nil {
		return
	}
	for _, p := range m.run.programs.List {
		for _, method := range m.installed.of(p).methods {
			key := periodicMethod{program: p, name: method.name}
			due := m.periodicBegan[key] + int64(method.period)
			if m.periodicLeft <= 0 {
				due = max(due, m.periodicResumes)
			}
			if method.period != 0 && !yield(key, due) {
				return
			}
		}
	}
}

// callPeriodic calls the periodic methods that are due, as a leader does. The caller must hold m.mu.
func (m *localMachine) callPeriodic() {
	now := time.Now().Add(m.skipped).UnixNano()
	for method, due := range m.periodicCalls {
		if due <= now {
			m.periodicBegan[method] = now
			m.periodicLeft--
			m.answer(&fsm.Message{Kind: fsm.KindUpdate, Canister: method.program.Name, Method: method.name,
				Arg: []byte(appproperty.Arg)}, 0)
		}
	}
}

// thinPeriodic lets the leader miss most periodic calls of a pause of length d, whose work would cut the pause short.
// A cluster without a leader misses them too. Cases from before format 5 keep their short pauses. The caller must hold
// m.mu.
func (m *localMachine) thinPeriodic(d time.Duration) {
	if m.run.testCase.Periodic {
		m.periodicLeft = maxPauseWork / 10
		m.periodicResumes = time.Now().Add(m.skipped + d).UnixNano()
	}
}

// resumePeriodic ends thinPeriodic. The calls come before any other round, as after an election. The caller must hold
// m.mu.
func (m *localMachine) resumePeriodic() {
	if m.periodicResumes != 0 {
		m.periodicResumes = 0
		m.callPeriodic()
	}
}
