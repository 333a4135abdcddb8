package twin

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// This file records the original's run of a sequence: the log of calls that twins and restored sides repeat, with the
// outcomes that theirs are compared with.

// call is an entry of the log, with its outcome on the original.
type call struct {
	// export is the name of the method in the module.
	export string
	// arg holds the bytes that the module has received.
	arg   []byte
	query bool
	// times is the number of repetitions. 0 means one call.
	times int
	// time is the time of the call, in nanoseconds since 1970.
	time int64
	// settings are the settings of the hooks with which the original has run the call.
	settings hooks.Settings
	// trace has the steps up to this call. Snapshot is no step, and has the trace of the call before it.
	trace *sequence.Trace
	outcome
}

// maxFuel returns the fuel limit for a repetition of c on another instance. It leaves room for a cycle of the garbage
// collector, and for tracing.
func (c *call) maxFuel() uint64 { return 4*c.result.Fuel + 500_000_000 }

// isBlocked reports whether the call has waited for ever.
func (o *outcome) isBlocked() bool {
	return o.result.Status != fsm.StatusReplied && strings.HasPrefix(failureText(&o.result), "blocked:")
}

// run is the record of a sequence on the original.
type run struct {
	// initial is the outcome of New.
	initial *outcome
	calls   []call
	// window is the index of the first call in which twins may vary their source.
	window int
	// truncated is set if a call was too slow or the clock has ended, so that the rest of the sequence was not run.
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

// prefix returns a run of the first n calls. Appending to it does not change r.
func (r *run) prefix(n int) *run { return &run{initial: r.initial, calls: slices.Clip(r.calls[:n])} }

// reads returns the sources that the updates from r.window on have read.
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

// extend applies steps to the original after the calls of r, and appends their calls to r. It takes each step from the
// iterator only after the previous one has run, so a generator sees the current state.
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

		// The trace gets the real caller back, since it may be saved for the user.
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

// Each message has a hooks.Settings.Serial, which tells it from the one before it.
const (
	// maxSerial is the highest serial number of a step. Steps count from 1, and wrap around.
	maxSerial = 65_000 + iota
	// snapshotSerial is the serial number of Snapshot.
	snapshotSerial
	// restoreSerial is the serial number of Restore, and of the message that begins a snapshot with an overlap.
	restoreSerial
	// propertySerial is the serial number of a property's query.
	propertySerial
)
