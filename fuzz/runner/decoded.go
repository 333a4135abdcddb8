package runner

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Many state machines skip an entry that they cannot decode, and return no error. So a successful call with bytes that
// Lockstep has not encoded may or may not have been a command. An experiment decides that: the call is repeated in the
// same state with noise, that is random bytes, in place of its own. It was a command if the program refuses the noise,
// or does something else with it.

const (
	// noiseTrials is the number of repetitions of a call with noise.
	noiseTrials = 6
	// decodingWork limits the work of the experiments for one method.
	decodingWork = 4_000_000_000
	// comparisonWork is the work of comparing two states.
	comparisonWork = 200_000
)

// takesUnknownCommands reports whether m gets random bytes, because the type of its commands was not found.
func (r *Release) takesUnknownCommands(m *Method) bool {
	c := r.Commands[m.Name]
	if c == nil { // the entries of a raft.FSM are commands, even if no decoder was seen
		return m.dispatch != nil && m.form == nil && len(m.Args) == 0
	}
	return len(c.Forms) == 0 && len(m.Args) == 0
}

// Samples are sequences that a search has run, from the initial state.
type Samples struct {
	// Given holds the user's own sequences, such as a workload.
	Given     [][]sequence.Step
	Generated []*sequence.Trace
}

// FindDecoded runs the experiment for each update whose only successful calls had bytes that may be no command. It
// records in total whether one of the calls among the samples was a command.
func (t *Target) FindDecoded(cfg fsm.Config, total *Stats, samples Samples) error {
	for _, a := range t.Apps {
		for _, m := range a.Last.Methods {
			n := a.countsOf(m, total)
			inDoubt := !m.Query && n.invalidPassed > 0 && n.invalidPassed == n.Passed()
			if !inDoubt {
				continue
			}

			e := &experiment{app: a, method: m, noise: rand.New(rand.NewPCG(1, 1)), tried: map[*sequence.Trace]bool{},
				opened: map[*Release]*gostate.State{}}
			var err error
			if e.Runner, err = t.NewRunner(cfg); err != nil {
				return err
			}
			if err := errors.Join(e.trySamples(samples), e.Close()); err != nil {
				return err
			}
			total.Centers[m.Center].decoded = e.decoded
		}
	}
	return nil
}

// experiment looks for a call of one method whose bytes were a command.
type experiment struct {
	*Runner
	app    *App
	method *Method
	noise  *rand.Rand
	// tried holds the calls that were repeated already, since generated sequences share their beginnings.
	tried map[*sequence.Trace]bool
	// kept holds the saved states before and after the current call, so that their pages are not freed.
	kept []fsm.SavedState
	// opened caches one opened state of each release, from which others are opened quickly.
	opened map[*Release]*gostate.State

	// decoded is set once a call has turned out to be a command.
	decoded bool
}

// trySamples tries the given sequences and then the generated ones, until it finds a command or has used up
// decodingWork.
func (e *experiment) trySamples(samples Samples) error {
	var traces []*sequence.Trace
	for _, steps := range samples.Given {
		var trace *sequence.Trace
		for _, s := range e.Encoded(steps) {
			trace = trace.Then(s)
		}
		traces = append(traces, trace)
	}

	// If the search knows the commands, its other bytes are invalid on purpose.
	if e.method.kinds == nil {
		traces = append(traces, samples.Generated...)
	}

	e.SkipsChecks = func() bool { return true }
	e.LiveStates = func() []fsm.SavedState { return e.kept }
	e.Ended = func() bool { return e.decoded || e.Work > decodingWork }
	for i := 0; i < len(traces) && !e.Ended(); i++ {
		e.Bounded = i >= len(samples.Given)
		if err := e.trySequence(traces[i]); err != nil && err != ErrCutShort {
			return err
		}
	}
	return nil
}

// trySequence applies a sequence from the initial state, and tests each call of the method that was not tried before.
func (e *experiment) trySequence(trace *sequence.Trace) error {
	var prefixes []*sequence.Trace
	for t := trace; t != nil; t = t.Before {
		prefixes = append(prefixes, t)
	}
	if err := e.Restore(&e.First); err != nil {
		return err
	}

	for _, t := range slices.Backward(prefixes) {
		callsMethod := t.Action == sequence.Call && t.Canister == e.app.Name && t.Method == e.method.Name
		apply := e.Apply
		if callsMethod && !e.tried[t] {
			e.tried[t] = true
			apply = e.tryCall
		}
		if err := apply(t.Step); err != nil && err != ErrSkipped {
			return err
		}
	}
	return nil
}

// tryCall applies the call s, repeats it with noise from the same state, and sets e.decoded if it was a command. Unless
// it was, the runner ends in the state after s.
func (e *experiment) tryCall(s sequence.Step) error {
	e.Resolve(&s)
	s.References = nil
	s.Times = 0
	s.Translation = nil // the noise is sent in Candid, and must be the only difference

	before := e.Save()
	e.kept = []fsm.SavedState{before.Machine}
	original, err := e.effectOf(s)
	if original == nil {
		return err
	}
	after := e.Save()
	e.kept = append(e.kept, after.Machine)

	// The call was a command if the noise fails or has another effect in all trials. In an ordinary package, one
	// trial with another effect is enough.
	unlike := 0
	for range noiseTrials {
		if err := e.Restore(&before); err != nil {
			return err
		}
		s.Arg = e.withNoise(s.Arg)
		other, err := e.effectOf(s)
		switch {
		case err != nil:
			return err
		case other == nil:
			unlike++
		case !e.differ(original, other):
		case e.app.FSM != nil: // the noise itself may have been a command, and twins need a real one
			unlike++
		default:
			e.decoded = true
			return nil
		}
	}
	e.decoded = unlike == noiseTrials
	return e.Restore(&after)
}

// withNoise returns an argument whose blobs and texts have random contents. They keep their lengths, and the other
// values stay, since a program may count bytes or store an index before it decodes.
func (e *experiment) withNoise(arg []byte) []byte {
	parts, err := candid.Parts(nil, arg)
	if err != nil {
		return nil // a call in JSON is the user's own; the program refuses nil, so it counts as a command
	}

	arg = bytes.Clone(arg)
	for _, p := range parts {
		class := value.ClassOf(p.Type)
		if class != value.Blob && class != value.Text {
			continue
		}

		contents := value.Contents(class, arg[p.Start:p.End])
		for i := range contents {
			contents[i] = byte(e.noise.Uint32())
			if class == value.Text {
				contents[i] &= 0x7f // it must stay UTF-8
			}
		}
	}
	return arg
}

// effect is what a successful call has done.
type effect struct {
	// reply is nil if the reply contains a text, which may only explain why the bytes were skipped.
	reply []byte
	// memory is the program's memory after the call.
	memory gostate.Memory
}

// effectOf applies the call s. It returns nil if the call fails.
func (e *experiment) effectOf(s sequence.Step) (*effect, error) {
	passed := e.Stats.Passed
	e.Watch = Watch{Center: e.method.Center}
	if err := e.Apply(s); err != nil || e.Stats.Passed == passed {
		return nil, err
	}

	reply := bytes.Clone(e.Watch.Result.Reply)
	isText := func(p candid.Part) bool { return p.Type.Kind == candid.Text }
	if slices.ContainsFunc(e.Stats.Messages.Decode(reply).Parts, isText) {
		reply = nil
	}
	return &effect{reply: reply, memory: e.memoryOf(e.app).Memory}, nil
}

// differ reports whether two effects may differ. Only states that were compared in full can show that bytes were
// skipped.
func (e *experiment) differ(a, b *effect) bool {
	if a.reply != nil && b.reply != nil && !bytes.Equal(a.reply, b.reply) {
		return true
	}

	x, errA := e.open(a.memory)
	y, errB := e.open(b.memory)
	if errA != nil || errB != nil {
		return true
	}

	e.Work += comparisonWork
	options := gostate.Options{Values: 1, Steps: 20_000_000}
	fields, errA := gostate.CompareTwins(x, y, gostate.TwinOptions{}, options)
	variables, errB := gostate.CompareVariables(x, y, gostate.TwinOptions{}, options)
	incomplete := errA != nil || errB != nil || fields.Incomplete != ""
	return incomplete || len(fields.List)+len(variables) > 0
}

// open finds the program's state in a memory of the release that is running.
func (e *experiment) open(memory gostate.Memory) (*gostate.State, error) {
	release := e.ReleaseOf(e.Named(e.app.Name))
	if first := e.opened[release]; first != nil {
		return first.Reopen(memory)
	}

	layout, err := gostate.ReadProgram(release.Module.Wasm)
	if err != nil {
		return nil, err
	}
	state, err := layout.Open(memory)
	if err != nil {
		return nil, err
	}
	e.opened[release] = state
	_, err = state.FindVariables()
	return state, err
}
