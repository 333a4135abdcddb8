package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// replayOutcome is the outcome of one sequence on a new machine.
type replayOutcome struct {
	// failure is nil if nothing has failed.
	failure *Counterexample
	events  []Event
	// account describes the failure of a Go program.
	account Account
	// skipped counts the steps that did not apply.
	skipped int
	stats   *Stats
	// executed counts the steps that ran, including the parts of compound steps.
	executed uint64
	// unfinished reports that calls between canisters were still outstanding at the end of the replay.
	unfinished bool
	// outOfTime is set if the replay ended early, because its clock would have passed LastTime.
	outOfTime bool
	// unresolved lists the steps, counted from 1, in which a reference did not resolve.
	unresolved []int
	// refused lists the steps, counted from 1, in which a user's call or an upgrade did not succeed.
	refused []int
	// firstRefusal names the method and the result of refused[0].
	firstRefusal wording.Text
}

// newNarratedRunner returns a runner that describes its steps, with the canisters' output.
func (t *Target) newNarratedRunner(engine *canister.Engine) (*Runner, error) {
	n := t.newNarrator()
	r, err := t.NewRunner(fsm.Config{Engine: engine, CanisterLog: n.print})
	if err != nil {
		return nil, err
	}
	n.r, r.narrator = r, n
	return r, nil
}

// replay applies a sequence to a new state machine with the canisters' real fuel limits, and then drains all pending
// calls and timers to check the at_rest_* properties. If only is not nil, it ignores all failures but the one with that
// key.
func (t *Target) replay(ctx context.Context, engine *canister.Engine, s *sequence.Sequence,
	only *Key) (_ replayOutcome, err error) {
	r, err := t.newNarratedRunner(engine)
	if err != nil {
		return replayOutcome{}, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()

	r.Wanted = func(f *Counterexample) bool {
		if only != nil {
			return f.Key == *only
		}
		return t.failsReplay(s, f)
	}
	return t.replayOn(ctx, r, s, only)
}

func (t *Target) failsReplay(s *sequence.Sequence, f *Counterexample) bool {
	return t.IsViolation(f) || s.FailOn.Has(f.Problem)
}

// replayOn is replay on a new narrated runner whose Wanted is set.
func (t *Target) replayOn(ctx context.Context, r *Runner, s *sequence.Sequence,
	only *Key) (out replayOutcome, err error) {
	n := r.narrator
	r.focus, r.selfCalls = only, r.selfCalls || s.SelfCalls
	r.Ended = func() bool { return ctx.Err() != nil }

	err = r.Begin()
	steps := append(slices.Clip(s.Steps), sequence.Step{Action: sequence.Rest})
	lines := sync.OnceValue(func() []string { return t.shownLines(s.Steps) })
	for i := 0; i < len(steps) && err == nil; i++ {
		// A saved sequence that ends in an upgrade is about that upgrade, so a refusal of it is a violation.
		r.upgradeAsked = only == nil && i == len(s.Steps)-1 && !s.FailOn.Has(sequence.ProblemState)
		r.onUnresolved = func() { out.unresolved = append(out.unresolved, i+1) }
		r.Stats.onRefusal = func(center int, result *fsm.Result) {
			out.noteRefusal(t, min(i+1, len(s.Steps)), center, result) // the final rest is no step of the file
		}
		if err = r.Apply(steps[i]); err == ErrSkipped {
			n.skipped(lines()[i])
			out.skipped, err = out.skipped+1, nil
		}
	}
	r.onUnresolved = nil

	if f, failed := errors.AsType[*Counterexample](err); failed {
		out.failure, err = f, nil
	} else if err == ErrCutShort {
		// A replay has no budget, so only an interrupt and the end of the clock cut it short.
		err = ctx.Err()
		out.outOfTime = err == nil
	}

	out.events, out.stats, out.executed, out.unfinished = n.end(out.failure), r.Stats, r.Executed, len(r.Flights) > 0
	if t.Config.Private != "" {
		t.dropGoPrints(out.events)
	}

	if out.failure != nil {
		out.account, err = r.Account(out.failure)
	}
	if s := out.account.Story; s != nil && out.skipped > 0 {
		s.Notes = append(s.Notes, display.Count(uint64(out.skipped), "step")+" of the sequence did not apply.")
	}
	return out, err
}

// unanswered returns the properties that could not be checked in the final state of a replay: those whose query gave no
// answer, and the at_rest_* properties if inter-canister calls were still outstanding. It returns nil if the replay
// found a failure.
func (t *Target) unanswered(out *replayOutcome) (names []string) {
	for _, a := range t.Apps {
		for _, p := range a.Last.properties() {
			restless := out.unfinished && slices.Contains(a.Last.atRest, p)
			if out.failure == nil && (restless || out.stats.Centers[p.Center].unanswered) {
				names = append(names, display.OneLine(p.String()))
			}
		}
	}
	return names
}

// Replay applies saved sequences, each to a new machine, and judges all properties. It does not search.
func (t *Target) Replay(ctx context.Context, sequences []*sequence.Sequence) (*Result, error) {
	began := time.Now()
	engine, err := t.NewEngine(false)
	if err != nil {
		return nil, err
	}
	defer engine.Close()

	// All given entries must be known first, since a generated file may repeat the entries of a later file.
	for _, s := range sequences {
		t.AddGiven(s)
	}

	result, total := &Result{}, NewStats(t)
	for _, s := range sequences {
		out, err := t.replay(ctx, engine, s, nil)
		if err != nil {
			return nil, fmt.Errorf("replay %s: %w", s.Name, err)
		}
		total.Add(out.stats)
		result.Steps += out.executed
		result.Replays = append(result.Replays, Replay{File: s.Name, Steps: len(s.Steps), Skipped: out.skipped,
			Failed: out.failure != nil, Unfinished: out.unfinished && out.failure == nil, Events: out.events,
			Unanswered: t.unanswered(&out), Unresolved: out.unresolved, OutOfTime: out.outOfTime,
			Refused: out.refused, firstRefusal: out.firstRefusal, GoLines: t.goLines(s.Steps),
			missingMethod: s.Missing})
		if out.failure != nil {
			result.Violations = append(result.Violations, t.violationOf(s, &out))
		}
	}
	result.Seconds = time.Since(began).Seconds()
	t.Summarize(result, total, nil, false)
	return result, nil
}

// violationOf describes the failure of a replay of s.
func (t *Target) violationOf(s *sequence.Sequence, out *replayOutcome) *Failure {
	f := t.Describe(out.failure)
	f.File, f.Events, f.Account, f.Confirmed = s.Name, out.events, out.account, true
	return f
}

// Judge replays one sequence on a new machine of engine, and returns its violation. Without one, gap names the sequence
// and the reason why it was not judged to its end, or is "".
func (t *Target) Judge(ctx context.Context, engine *canister.Engine, s *sequence.Sequence) (_ *Counterexample,
	gap string, _ error) {
	out, err := t.replay(ctx, engine, s, nil)
	if err != nil || out.failure != nil {
		return out.failure, "", err
	}

	if gap = t.gapOf(s, &out); gap != "" {
		gap = s.Name + ": " + gap
	}
	return nil, gap, nil
}

// gapOf returns the reason why a replay of s without a failure was not judged to its end, or "".
func (t *Target) gapOf(s *sequence.Sequence, out *replayOutcome) string {
	switch unanswered := t.unanswered(out); {
	case s.Missing != "":
		return "it " + callsMissing(s.Missing)
	case out.outOfTime:
		return "it " + outOfTime
	case out.stats.missingFunction != "":
		return out.stats.missingFunction
	case out.skipped > 0 && out.skipped == len(s.Steps):
		return "no step applied"
	case len(unanswered) > 0:
		return unanswered[0] + " had no answer at its end"
	}
	return ""
}

// callsMissing returns the clause for a sequence that calls a method which the module lacks (see
// sequence.Sequence.Missing).
func callsMissing(method string) string {
	return "calls " + display.Shortened(method) + ", which the machine does not offer"
}

// Reproduce replays the saved text of v on a new machine. It sets v.Confirmed if the failure with the key k occurs,
// and describes each step in v.
func (t *Target) Reproduce(ctx context.Context, engine *canister.Engine, v *Failure, k Key) error {
	saved, err := t.Parse("the saved sequence", v.Text)
	if err != nil {
		return err
	}
	out, err := t.replay(ctx, engine, saved, &k)
	if err != nil {
		return err
	}
	v.Events, v.Account, v.Confirmed = out.events, out.account, out.failure != nil
	v.Text = t.annotated(saved, v)
	return nil
}
