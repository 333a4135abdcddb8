package twin

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// reads has, for each source, 0 if it was not read, and otherwise one more than the largest hooks.Read.Size.
type reads [hooks.Sources]int

func (r *reads) add(other reads) {
	for i := range r {
		r[i] = max(r[i], other[i])
	}
}

// outcome is the result of a call on one side, and the state after it.
type outcome struct {
	result fsm.Result
	reads  reads
	// sites has the reads with their stacks, if the call was traced.
	sites  []hooks.Read
	state  *runner.State
	memory gostate.Memory
	// results is a memory with the Go values of the reply, or nil if the message has all of them.
	results *gostate.Memory
}

// machine is an installation of a program.
type machine struct {
	*runner.Runner
	name  string
	start int64 // the time of the installation
	// initial is the outcome of package initialization and New, which are always traced.
	initial outcome

	// pending collects the reads of the running message.
	pending outcome
	// kept has the states of all outcomes that are still needed. The pages of others are freed at collectAt pages.
	kept      []fsm.SavedState
	collectAt uint64
}

// collectPages is the garbage that a machine may hold: 16 MiB. A checker has up to a dozen machines.
const collectPages = 4 << 10

// installWork is the cost of a machine beyond its pages, as package runner counts it.
const installWork = 10_000_000

// install returns a machine whose package initialization has run with the given settings.
func (p *Program) install(engine *canister.Engine, s hooks.Settings) (*machine, error) {
	m := &machine{name: p.Name}
	s.Mode |= hooks.Trace
	r, err := p.target.NewRunnerWith(fsm.Config{Engine: engine, CanisterLog: m.handleLogLine}, []string{p.Name}, Variable(s))
	if err != nil {
		return nil, err
	}

	m.Runner, m.start = r, r.Explorer.Time()
	r.SkipsChecks = func() bool { return true }
	r.Kept = func() []fsm.SavedState { return m.kept }
	r.Work += installWork + r.Pages*runner.PageWork
	m.collectAt = r.Pages + collectPages

	// The runtime and package guest read every source as they start, but the zone only for a time in New's argument.
	sites := slices.DeleteFunc(m.pending.sites, func(r hooks.Read) bool {
		return p.place(r) == "" && r.Source != hooks.Zone
	})
	m.pending = outcome{}
	for _, r := range sites {
		m.recordRead(r)
	}
	m.initial = m.outcome(fsm.Result{})
	return m, nil
}

// Variable returns the variable that installs a module with the given settings.
func Variable(s hooks.Settings) fsm.Variable {
	return fsm.Variable{Name: hooks.Variable, Value: hex.EncodeToString(s.Encode())}
}

func (m *machine) handleLogLine(_ fsm.CanisterID, line string) {
	if r, ok := hooks.ParseRead(line); ok {
		m.recordRead(r)
	}
}

func (m *machine) recordRead(r hooks.Read) {
	m.pending.reads[r.Source] = max(m.pending.reads[r.Source], r.Size+1)
	if len(r.Stack) > 0 {
		m.pending.sites = append(m.pending.sites, r)
	}
}

// outcome ends a message, and keeps the state.
func (m *machine) outcome(result fsm.Result) outcome {
	o := m.pending
	m.pending = outcome{}

	o.result = result
	o.result.Reply = bytes.Clone(result.Reply)
	o.state = new(m.Save())
	m.kept = append(m.kept, o.state.Machine)
	if c := statesource.Named(statesource.FromExplorer(m.Explorer), m.name); c != nil {
		o.memory = c.Memory
	}
	return o
}

// mark returns a function that gives up the outcomes that were made since, and frees their pages if that is due.
func (m *machine) mark() (release func()) {
	n := len(m.kept)
	return func() {
		m.kept = m.kept[:n]
		if m.Explorer.Pages() > m.collectAt {
			m.Collect()
			m.collectAt = m.Pages + collectPages
		}
	}
}

// waitUntil lets time pass, unless it is later already.
func (m *machine) waitUntil(t int64) {
	m.Explorer.Wait(max(0, min(t, runner.LastTime)-m.Explorer.Time()))
}

// errTooSlow reports a call that has run out of fuel on one side. Behind another Raft there is no fuel.
var errTooSlow = errors.New("a call takes too long")

// send delivers the message of c, as often as the original has received it.
func (m *machine) send(c *call, s hooks.Settings) (_ outcome, err error) {
	var result fsm.Result
	for range max(c.times, 1) {
		if c.query {
			q := fsm.Query{Canister: m.name, Method: c.export, Arg: c.arg, Caller: s.Encode()}
			result, err = m.Explorer.Query(q, c.maxFuel())
		} else {
			var step fsm.StepResult
			msg := fsm.Message{Kind: fsm.KindUpdate, Canister: m.name, Method: c.export, Arg: c.arg, Caller: s.Encode()}
			step, err = m.Explorer.Send(msg, fsm.Steering{MaxFuel: c.maxFuel()})
			result = step.Result
		}

		m.Work += messageWork + result.Fuel
		if errors.Is(err, fsm.ErrMaxFuel) || result.Status == fsm.StatusOutOfFuel {
			m.Work += c.maxFuel()
			err = errTooSlow
		}
		if err != nil {
			m.pending = outcome{}
			return outcome{}, err
		}
	}

	o := m.outcome(result)
	err = m.findResults(c, s, &o)
	return o, err
}

// messageWork is the cost of a message beyond its fuel, with the pages that it usually changes.
const messageWork = runner.StepWork + 16*runner.PageWork
