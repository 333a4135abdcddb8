package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/clustertest/internal/testbinary"
	"github.com/lockstep-raft/lockstep/fsm"
)

// The simulator starts the binary once with a further argument, to learn whether the system allows exact runs. This
// saves the user a TestMain.
func init() {
	if sim.IsChild() && len(os.Args) > 2 {
		sim.Serve(nil)
	}
}

// childOf is the name of the test for which this process runs a simulation, or "".
var childOf = os.Getenv(sim.TestVariable)

// serve runs the simulation that the parent process asked for, and ends the test.
func serve(t *testing.T, o Options, test func(*Client)) {
	var run atomic.Pointer[execution]
	abort := make(chan error, 1)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		err := testbinary.AwaitStall(ctx, "")
		if e := run.Load(); err != nil && e != nil && e.failure() != nil {
			err = fmt.Errorf("%s\nafter that, %w", e.failure().Text, err)
		}
		abort <- err
	}()
	sim.ServeTest(t, sim.TestServer{Abort: abort, Start: func(input []byte, ms []workload.Module) (sim.TestApp, error) {
		var in childInput
		if err := json.Unmarshal(input, &in); err != nil {
			return nil, err
		}
		in.Programs.restore(ms)
		run.Store(newExecution(t, in.Programs, in.Case, o.Model))
		return &app{execution: run.Load(), test: test}, nil
	}})
	t.SkipNow()
}

// app implements sim.TestApp.
type app struct {
	*execution
	test  func(*Client)
	stage sim.TestStage

	once   sync.Once
	output []byte
}

func (a *app) Applied(r sim.AppliedRound) { a.journal.applied(r) }

// FaultBegan puts the cluster's faults into a service's timeline, whose times do not count from the installation.
func (a *app) FaultBegan(line string) {
	if a.service.used() {
		a.journal.noteFault("cluster", "FAULT "+plannedTime.ReplaceAllString(line, ""))
	}
}

var plannedTime = regexp.MustCompile(`^at \S+ `)

func (a *app) Queried(ctx context.Context, q fsm.Query, answer fsm.Answer, stale bool) error {
	return a.service.queried(ctx, q, answer, stale)
}

func (a *app) WatchChecked(r history.WatchReport) { a.service.watchChecked(r) }

func (a *app) Main(s sim.TestStage) {
	a.stage = s
	a.cluster = s
	a.record = s.Record
	a.service.port = s.Port
	a.offers |= needReplicas

	a.main(a.test, s.Failed())
	if a.failure() != nil {
		a.once.Do(a.report) // this ends the simulation
	}
}

func (a *app) Finish() []byte {
	if a.failure() == nil && !a.stopped() {
		time.Sleep(drainTime) // goroutines that the test has left may yet fail
		a.judgeUpgrades()
	}
	a.once.Do(a.report)
	return a.output
}

func (a *app) stopped() bool {
	select {
	case <-a.stage.Failed():
		return true
	default:
		return false
	}
}

// judgeUpgrades judges the properties of the installed versions that the simulator has left out, since another version
// of the program lacks them.
func (a *app) judgeUpgrades() {
	var modules []workload.Module
	for _, p := range a.programs.List {
		if m := a.installedVersion(p).Module; m.Properties.Len() > p.commonProperties().Len() {
			modules = append(modules, m)
		}
	}
	a.judgeProperties(modules, a.stage.AtRest())
}

// report concludes the run, and records the results of the test and of its model in the history.
func (a *app) report() {
	o := a.conclude(a.stopped())
	a.passed.Store(o.passes() && a.failure() == nil)
	a.output, _ = json.Marshal(o) // it has only plain fields

	asserted := history.Event{Kind: history.Asserted, Outcome: history.OK, Count: uint64(o.Answered)}
	modeled := history.Event{Kind: history.Modeled, Outcome: history.OK, Count: a.journal.judge.judged}
	if f := o.Failure; f != nil {
		e := &asserted
		if f.Check == checkModel {
			e = &modeled
		}
		e.Outcome = history.Refused
		e.Text = f.Text
		if f.Undecided {
			e.Outcome = history.Unknown
		}
		if f.at != nil {
			e.Round = uint64(f.at.round)
		}
		wrongUpdate := f.Check == checkModel && f.at != nil && f.at.read == 0 // a query has no place in a round
		if wrongUpdate {
			e.Slot, e.Session, e.Sequence = uint32(f.at.slot), uint64(f.at.session), f.at.sequence
		}
	}

	if a.journal.judge.hasModel() {
		a.record(modeled)
	}
	a.record(asserted)
}
