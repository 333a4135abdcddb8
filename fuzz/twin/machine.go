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

// This file runs messages on one installation of a program. It records which sources each message reads, and keeps the
// state after it, so that a check can return to any point of a run.

// reads holds a number for each source: 0 if the source was not read, and otherwise one more than the largest
// hooks.Read.Size, which is the size of a ranged map.
type reads [hooks.Sources]int

func (r *reads) add(other reads) {
	for i := range r {
		r[i] = max(r[i], other[i])
	}
}

// outcome is the result of a call on one instance, and the state after the call.
type outcome struct {
	result fsm.Result
	// reads says which sources the call has read.
	reads reads
	// sites has the reads with their stacks, if the call was traced.
	sites []hooks.Read
	// state lets the machine return to this point. It is valid until the outcome is released (see mark).
	state *runner.State
	// memory is the program's memory in state, from which fields are read.
	memory gostate.Memory
	// results is a memory that holds the Go values of the reply. It is nil if the reply's message contains them in
	// full.
	results *gostate.Memory
}

// machine is an installation of a program.
type machine struct {
	*runner.Runner
	// name is the name of the program's canister.
	name string
	// start is the time of the installation, in nanoseconds since 1970.
	start int64
	// initial is the outcome of package initialization and New, which are always traced.
	initial outcome

	// pending collects the reads of the running message.
	pending outcome
	// kept holds the states of all outcomes that are still needed, oldest first.
	kept []fsm.SavedState
	// collectAt is the number of pages above which the pages of released outcomes are freed.
	collectAt uint64
}

// collectPages is the number of unused pages that a machine may hold: 16 MiB. A checker has up to a dozen machines.
const collectPages = 4 << 10

// installWork is the cost of a machine beyond its pages, as package runner counts it.
const installWork = 10_000_000

// install returns a machine whose package initialization has run with the given settings.
func (p *Program) install(engine *canister.Engine, s hooks.Settings) (*machine, error) {
	m := &machine{name: p.Name}
	s.Mode |= hooks.Trace
	r, err := p.target.NewRunnerWith(fsm.Config{Engine: engine, CanisterLog: m.handleLogLine},
		[]string{p.Name}, Variable(s))
	if err != nil {
		return nil, err
	}

	m.Runner, m.start = r, r.Explorer.Time()
	r.SkipsChecks = func() bool { return true }
	r.LiveStates = func() []fsm.SavedState { return m.kept }
	r.Work += installWork + r.Pages*runner.PageWork
	m.collectAt = r.Pages + collectPages

	// The runtime and package guest read every source as they start, so only the reads with a line in the program or
	// its libraries count. The time zone is the exception: they read it only for a time in New's argument.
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

// handleLogLine receives the module's log, through which the hooks report their reads.
func (m *machine) handleLogLine(_ fsm.CanisterID, line string) {
	if r, ok := hooks.ParseRead(line); ok {
		m.recordRead(r)
	}
}

// recordRead adds r to the reads of the running message.
func (m *machine) recordRead(r hooks.Read) {
	m.pending.reads[r.Source] = max(m.pending.reads[r.Source], r.Size+1)
	if len(r.Stack) > 0 {
		m.pending.sites = append(m.pending.sites, r)
	}
}

// outcome returns the outcome of the message that has just ended, and saves the current state in it.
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

// mark returns a function that releases the outcomes made since the call of mark, and frees their pages if that is due.
// Callers write defer m.mark()().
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

// waitUntil advances the clock to t, in nanoseconds since 1970. The clock never goes back, nor beyond runner.LastTime.
func (m *machine) waitUntil(t int64) {
	m.Explorer.Wait(max(0, min(t, runner.LastTime)-m.Explorer.Time()))
}

// errTooSlow reports a call that has run out of fuel on one side. That is no difference, since a program behind another
// Raft has no fuel limit.
var errTooSlow = errors.New("a call takes too long")

// send delivers the message of c with the settings s, as often as the original has received it. The settings travel as
// the message's caller.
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
