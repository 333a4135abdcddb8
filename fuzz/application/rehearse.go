package application

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// The clients of a cluster can play the sequences of a corpus. Each sequence is rehearsed first, on one machine without
// Raft. The result is a playback.Script: the calls that a client can make, with their times and replies.

// A run on a cluster has time for few calls. These bound the calls of a sequence, and the repetitions of one call.
const (
	maxSequenceCalls = 2000
	maxRepetitions   = 16
)

// rehearse runs each sequence alone and without Raft, to learn the times and replies of its calls. It judges nothing.
func rehearse(ctx context.Context, target *runner.Target, files []corpusFile) (script playback.Script, err error) {
	engine, err := target.NewEngine(false)
	if err != nil {
		return nil, err
	}
	defer engine.Close()
	r, err := target.NewRunner(fsm.Config{Engine: engine})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	r.SkipsChecks = func() bool { return true }
	r.Ended = func() bool { return ctx.Err() != nil }

	began := clockOf(r)
	for _, f := range files {
		played, err := rehearseSequence(r, f.steps)
		if err = errors.Join(err, context.Cause(ctx)); err != nil {
			return nil, err
		}
		if f.isTest() {
			played.MarkAsTest()
		}
		if f.isTest() && !sequence.IsLimited(f.text) {
			played.LiftLimits()
		}
		script = append(script, played)
	}
	return script.WithShortRecipes(func(calls playback.Sequence) (playback.Sequence, error) {
		played, err := rehearseSequence(r, stepsOf(calls, began))
		return played, errors.Join(err, context.Cause(ctx))
	})
}

// stepsOf returns the steps that make rehearsed calls again, at their times. now is the time of the initial state.
func stepsOf(calls playback.Sequence, now time.Time) (steps []sequence.Step) {
	for _, c := range calls {
		if wait := c.At.Sub(now); wait > 0 {
			steps = append(steps, sequence.Step{Action: sequence.Wait, Number: int64(wait)})
			now = c.At
		}
		steps = append(steps,
			sequence.Step{Action: sequence.Call, Caller: c.Caller, Canister: c.Canister, Method: c.Method, Arg: c.Arg})
	}
	return steps
}

// rehearseSequence leaves out the faults and upgrades among the steps: on a cluster, those are up to the plan.
func rehearseSequence(r *runner.Runner, steps []sequence.Step) (played playback.Sequence, err error) {
	if err := r.Restore(&r.First); err != nil {
		return nil, err
	}

	for _, s := range steps {
		switch s.Action {
		case sequence.Call:
			for i := 0; err == nil && i < min(max(s.Times, 1), maxRepetitions); i++ {
				var call playback.Step
				if call, err = rehearseRepaired(r, s, played); err == nil {
					played = append(played, call)
				}
			}
		case sequence.Wait, sequence.Timer, sequence.Heartbeat:
			s.Full = 0
			err = r.Apply(s)
		}

		// A call that is cut short would be too slow for a cluster too.
		if err != nil && err != runner.ErrSkipped && err != runner.ErrCutShort {
			return nil, err
		}
		if err = nil; len(played) >= maxSequenceCalls {
			break
		}
	}

	// A final wait becomes a step with a time and no call.
	end := clockOf(r)
	if len(played) > 0 && end.Sub(played[len(played)-1].At) >= time.Millisecond {
		played = append(played, playback.Step{At: end})
	}
	return played, nil
}

// rehearseRepaired is like rehearseCall. If the call fails, it tries the IDs that the earlier calls have returned.
func rehearseRepaired(r *runner.Runner, s sequence.Step, earlier playback.Sequence) (playback.Step, error) {
	call, err := rehearseCall(r, s)
	if err != nil || call.Succeeded {
		return call, err
	}

	for _, arg := range earlier.Repairs(s.Arg, r.App(s.Canister).Last.Commands[s.Method]) {
		s.Arg, s.References = arg, nil
		if refusal, err := r.RefusedValue(s); err != nil {
			return call, err
		} else if refusal != nil {
			continue
		}

		if repaired, err := rehearseCall(r, s); err != nil || repaired.Succeeded {
			return repaired, err
		}
	}
	return call, nil
}

// rehearseCall makes a call, and completes those that it causes. It returns runner.ErrSkipped for a call that no client
// can make.
func rehearseCall(r *runner.Runner, s sequence.Step) (playback.Step, error) {
	app := r.App(s.Canister)
	if app == nil || s.Cycles > 0 || uint64(len(s.Arg)) > fsm.DefaultLimits().ArgBytes {
		return playback.Step{}, runner.ErrSkipped
	}
	if sequence.IsCanister(s.Caller) {
		s.Caller = anonymous
	}
	s.Times, s.Full = 1, 0

	method := app.Last.ByName[s.Method]
	if method == nil { // such as a query that a raft.FSM no longer has
		return playback.Step{}, runner.ErrSkipped
	}
	call := playback.Step{Canister: s.Canister, Method: s.Method, Caller: s.Caller, Arg: s.Arg, Query: method.Query,
		At: clockOf(r)}
	form, _ := app.Last.Commands[s.Method].Decode(s.Arg)
	if form != nil {
		call.Kind = form.Name
	}

	r.Watch = runner.Watch{Center: method.Center}
	err := r.Apply(s)
	if err == nil && len(s.References) > 0 { // the argument has the IDs of this rehearsal now
		call.Arg = r.Encoded([]sequence.Step{r.Trace.Step})[0].Arg
	}

	// On a cluster, sequences interleave, so none can choose its indexes. The call would only count as a success.
	if err == nil && app.FSM != nil && s.Method == metadata.SkipExport {
		return playback.Step{}, runner.ErrSkipped
	}

	// Many a raft.FSM panics on an invalid entry by design.
	result := &r.Watch.Result
	isInvalid := app.FSM != nil && !method.Query && (form == nil || form.Other)
	if err == nil && isInvalid && result.Status == fsm.StatusTrapped {
		return playback.Step{}, runner.ErrSkipped
	}

	call.Fuel = result.Fuel
	call.Succeeded = callresult.Of(result.Status.String(), result.Reply, nil) == callresult.Succeeded
	if call.Succeeded && len(result.Reply) <= playback.MaxReplyBytes {
		call.Reply = bytes.Clone(result.Reply)
	}
	return call, err
}

// clockOf returns the runner's time in UTC. The script is an input of an exact run, which a zone would change.
func clockOf(r *runner.Runner) time.Time { return time.Unix(0, r.Explorer.Time()).UTC() }
