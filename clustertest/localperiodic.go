package clustertest

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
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
			if method.period != 0 && !yield(key, m.periodicBegan[key]+int64(method.period)) {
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
			m.answer(&fsm.Message{Kind: fsm.KindUpdate, Canister: method.program.Name, Method: method.name,
				Arg: []byte(appproperty.Arg)}, 0)
		}
	}
}
