package twin

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// call is an entry of the log, with its outcome on the original.
type call struct {
	export string
	arg    []byte
	query  bool
	times  int
	time   int64
	// settings are the original's.
	settings hooks.Settings
	// trace has the steps up to this call. Snapshot is no step, and has the trace of the call before it.
	trace *sequence.Trace
	outcome
}

// maxFuel returns the limit for a twin. It leaves room for a cycle of the collector, and for tracing.
func (c *call) maxFuel() uint64 { return 4*c.result.Fuel + 500_000_000 }

// isBlocked reports whether the call has waited for ever.
func (o *outcome) isBlocked() bool {
	return o.result.Status != fsm.StatusReplied && strings.HasPrefix(failureText(&o.result), "blocked:")
}

// run is a sequence on the original.
type run struct {
	initial *outcome
	calls   []call
	// window is the index of the first call in which twins may differ.
	window int
	// truncated is set if a call was too slow, and so the rest was not run.
	truncated bool
}

// before returns the outcome that the i-th call begins with.
func (r *run) before(i int) *outcome {
	if i == 0 {
		return r.initial
	}
	return &r.calls[i-1].outcome
}

// traceUntil returns the steps of the first n calls.
func (r *run) traceUntil(n int) *sequence.Trace {
	if n == 0 {
		return nil
	}
	return r.calls[n-1].trace
}

// prefix returns a run of the first n calls, to which others can be added.
func (r *run) prefix(n int) *run { return &run{initial: r.initial, calls: slices.Clip(r.calls[:n])} }

// reads returns the sources that the updates in the window have read.
func (r *run) reads() (all reads) {
	for i := r.window; i < len(r.calls); i++ {
		if c := &r.calls[i]; !c.query {
			all.add(c.reads)
		}
	}
	return all
}

// changesState reports whether an update among the calls has run to its end.
func (r *run) changesState() bool {
	return slices.ContainsFunc(r.calls, func(c call) bool { return !c.query && c.result.Status == fsm.StatusReplied })
}

// record runs steps from the initial state.
func (c *Checker) record(steps []sequence.Step) (*run, error) {
	r := &run{initial: &c.original.initial}
	return r, c.extend(r, c.order, slices.Values(steps))
}

// extend adds steps to r. Each step is asked for in the state after the one before it.
func (c *Checker) extend(r *run, settings hooks.Settings, steps func(yield func(sequence.Step) bool)) error {
	m, trace := c.original, r.traceUntil(len(r.calls))
	if err := m.Restore(r.before(len(r.calls)).state); err != nil {
		return err
	}

	for s := range steps {
		method := c.app.Last.ByName[s.Method]
		if s.Action == sequence.Call && method == nil { // only the older release has it
			continue
		}

		// The caller carries the settings. A Go package cannot see it.
		caller := s.Caller
		settings := settings
		if s.Action == sequence.Call && slices.Contains(c.Partial, method.Export) {
			settings.Mode |= hooks.WholeReply
		}
		settings.Serial = uint16(len(r.calls)%maxSerial + 1)
		if s.Action == sequence.Call {
			s.Caller, s.Cycles = settings.Encode(), 0
			m.Watch = runner.Watch{Center: method.Center}
		}

		err := m.Apply(s)
		if err == runner.ErrCutShort || err == nil && m.Watch.Result.Status == fsm.StatusOutOfFuel {
			r.truncated, m.pending, m.Watch = true, outcome{}, runner.Watch{}
			return nil
		}
		if err == runner.ErrSkipped {
			continue
		}
		if err != nil {
			return err
		}

		applied := m.Trace.Step
		applied.Caller = caller
		trace = trace.Then(applied)
		if s.Action != sequence.Call {
			continue
		}

		sent := m.Sent()
		k := call{export: sent.Method, arg: sent.Arg, query: method.Query, times: s.Times, time: m.Explorer.Time(),
			settings: settings, trace: trace, outcome: m.outcome(m.Watch.Result)}
		if err := m.findResults(&k, settings, &k.outcome); err == errTooSlow {
			r.truncated = true
			return nil
		} else if err != nil {
			return err
		}
		r.calls = append(r.calls, k)
	}
	return nil
}

// The serial numbers above maxSerial are for the messages that are no steps.
const (
	maxSerial = 65_000 + iota
	snapshotSerial
	restoreSerial
	propertySerial
)
