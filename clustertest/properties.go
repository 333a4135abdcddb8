package clustertest

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// judgeInvariants fails the run if an invariant of an installed version is false in the current state. The caller must
// hold m.mu.
func (m *localMachine) judgeInvariants() {
	for _, p := range m.run.programs.List {
		for _, name := range m.installed.of(p).Module.Properties.Invariants {
			a, err := m.read(fsm.Query{Canister: p.Name, Method: name, Arg: []byte(appproperty.Arg)}, m.round)
			if err != nil {
				return
			}
			if verdict, reason := appproperty.Judge(a.Result); verdict == appproperty.Fails {
				m.stopped = true
				f := &failure{Check: checkProperties}
				m.run.fail(f.withText(wording.Property(p.Name + "." + name + " " + reason)))
			}
		}
	}
}

// judgeFinalState judges the properties of the installed versions after the test has returned.
func (m *localMachine) judgeFinalState() {
	var modules []workload.Module
	m.mu.Lock()
	for _, p := range m.run.programs.List {
		modules = append(modules, m.installed.of(p).Module)
	}
	stopped := m.stopped
	m.mu.Unlock()
	if !stopped {
		m.run.judgeProperties(modules, restingMachine{m})
	}
}

// judgeProperties fails the run unless the properties of modules hold on a cluster without clients.
func (e *execution) judgeProperties(modules []workload.Module, c propertymonitor.Cluster) {
	results := map[uint32]history.Event{}
	propertymonitor.New(modules, func(r history.Event) { results[r.Slot] = r }).Finish(context.Background(), c)
	for _, outcome := range []history.Outcome{history.Refused, history.Unknown} {
		for _, slot := range slices.Sorted(maps.Keys(results)) {
			if r := results[slot]; r.Outcome == outcome {
				f := &failure{Check: checkProperties, Undecided: outcome == history.Unknown}
				e.fail(f.withText(wording.Property(r.Text)))
			}
		}
	}
}

// restingMachine implements propertymonitor.Cluster.
type restingMachine struct{ *localMachine }

func (m restingMachine) Query(_ context.Context, q fsm.Query) (fsm.Result, error) {
	a, err := m.query(q, 0)
	return a.Result, err
}

func (m restingMachine) Step(context.Context) (s fsm.MachineStatus, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.advance(false); m.stopped {
		return s, errStopped
	}
	s.Round, s.Time = m.round, m.x.Time()
	for _, c := range m.canisters {
		status := fsm.CanisterStatus{Name: c.Name, Life: c.Life, Timer: c.Timer, Heartbeat: hasHeartbeat(c)}
		for k := range m.calls {
			if k.From == c.ID {
				status.Outstanding++
			}
		}
		s.Canisters = append(s.Canisters, status)
	}
	return s, nil
}

func (m restingMachine) Skip(d time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.skipped += d
	return true
}
