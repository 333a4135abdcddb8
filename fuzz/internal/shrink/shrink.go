package shrink

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
	"github.com/lockstep-raft/lockstep/fuzz/relink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// The limits on the effort spent shrinking a violation, and shrinking the example of a warning. They are in units of
// fuel, about a nanosecond of CPU time each (see package runner).
const (
	violationWork = 12_000_000_000
	warningWork   = 200_000_000
)

// heavyFuel is the fuel per execution above which a failure is too slow to shrink by trial and error.
const heavyFuel = violationWork / 6

// guessShorter shortens a failure that is too slow to shrink by trial, by dropping the steps that probably do not
// matter. For a failed upgrade it keeps the steps up to the repeated call that grew the state, and the upgrade. For any
// other failure it keeps only the last step.
func guessShorter(f *runner.Counterexample) *runner.Counterexample {
	steps, guess := f.Trace.Steps(), *f
	if len(steps) < 2 {
		return f
	}

	keep := 0
	if f.Problem == sequence.ProblemUpgrade {
		keep = len(steps) - 1
		for i, s := range steps {
			if s.Times > f.Trace.Size()/2 {
				keep = i + 1
			}
		}
	}
	if keep == len(steps)-1 {
		return f
	}

	guess.Trace = nil
	for _, s := range append(steps[:keep], steps[len(steps)-1]) {
		guess.Trace = guess.Trace.Then(s)
	}
	return &guess
}

// predicate decides whether a candidate still has the bug. It is all that the passes know of running a sequence.
type predicate interface {
	// fails returns the failure of a candidate, or nil unless that is the same bug. The failure's trace has the steps
	// that took effect, up to the one that failed. An error is a failure of the host.
	fails(candidate []sequence.Step) (*runner.Counterexample, error)
	// failsExpanded is like fails, but the trace has the parts of each compound step, such as a repeated call.
	failsExpanded(candidate []sequence.Step) (*runner.Counterexample, error)
	// failsEdited is like fails, but takes each step's argument from edit. edit must not change the prefix that the
	// candidate shares with the latest failure, since that prefix may not run again.
	failsEdited(candidate []sequence.Step, edit editor) (*runner.Counterexample, error)
	// failingCalls returns the successful calls in the latest failure. Only a Go package has any.
	failingCalls() *value.Call
	// work returns the effort so far, in the unit of the budget.
	work() uint64
	// lastLabel returns the highest label in the run of the latest candidate.
	lastLabel() int
}

// editor returns the argument for step i of a candidate, given the successful calls before it.
type editor func(i int, calls *value.Call) []byte

// budget limits the effort of a shrinker.
type budget struct {
	// work is the most effort, in units of fuel.
	work uint64
	// stop is called before each candidate, and reports whether to end early.
	stop func() bool
}

// shrinker makes a failing sequence shorter and simpler. It keeps a candidate only if that satisfies its predicate.
type shrinker struct {
	predicate predicate
	// target describes the application's methods and users. It needs no engine.
	target *runner.Target
	// messages caches decoded Candid messages.
	messages value.Cache

	// best is the simplest failure so far.
	best *runner.Counterexample
	// steps are the steps of best. A candidate may fail before its last step, so any successful try can shorten the
	// slice: passes must check their indexes again.
	steps []sequence.Step

	budget budget
	// workLimit is the value of predicate.work beyond which no candidate is tried.
	workLimit uint64
	// err is a failure of the host, which ends the shrinking.
	err error
}

func newShrinker(p predicate, t *runner.Target, f *runner.Counterexample, b budget) *shrinker {
	return &shrinker{predicate: p, target: t, messages: value.Cache{}, best: f, steps: f.Trace.Steps(),
		budget: b, workLimit: p.work() + b.work}
}

// Minimize returns a simpler failure with the key of f, and whether shrinking was completed. work limits its effort, in
// units of fuel (see package runner); the execution that crosses the limit still runs to its end. r must not be used
// for a search afterwards.
func Minimize(r *runner.Runner, f *runner.Counterexample, work uint64,
	stop func() bool) (_ *runner.Counterexample, complete bool, err error) {
	return newReplayShrinker(r, f, budget{work: work, stop: stop}).minimize()
}

// minimize applies all passes. Its results are those of Minimize.
func (s *shrinker) minimize() (_ *runner.Counterexample, complete bool, err error) {
	s.dropTranslations(func(int) bool { return true })

	// A raft.FSM's entries are given, by a test or the user, or else generated. Find out now whether the failure needs
	// a generated entry: the passes change given entries too, after which the two look alike.
	given := slices.DeleteFunc(slices.Clone(s.steps), s.target.IsGenerated)
	ofGiven := len(given) == len(s.steps) || len(given) > 0 && s.try(given)

	// The last step alone is the cheapest candidate. After that, one reduction can enable another, so all are repeated.
	if n := len(s.steps); n > 2 {
		s.try(s.steps[n-1:])
	}
	for rounds, before := 0, (*runner.Counterexample)(nil); s.best != before && !s.exhausted() && rounds < 8; rounds++ {
		before = s.best
		s.tryLargeReductions()
		s.removeSteps()
		s.expandCompoundSteps()
		s.simplifySteps()
		s.settleTranslations()
		s.simplifyValues()
		relink.Shrink(relinkAdapter{s})
	}
	complete = !s.exhausted()

	// The last two passes only make the sequence easier to read. They get extra work, because they matter most for a
	// long sequence, which has used up the budget.
	s.workLimit += s.budget.work / 8
	s.mergeRepeatedCalls()
	s.replaceTextsByLetters()
	s.best.OfGivenEntries = ofGiven
	return s.best, complete, s.err
}

// exhausted reports whether the shrinker must try no further candidate.
func (s *shrinker) exhausted() bool {
	return s.err != nil || s.predicate.work() > s.workLimit || s.budget.stop()
}

// try reports whether a candidate sequence fails with the same bug. If so, its steps up to the failure become the best
// sequence. Once the shrinker is exhausted, try returns false without running anything.
func (s *shrinker) try(candidate []sequence.Step) bool {
	return !s.exhausted() && s.keepIfFailed(s.predicate.fails(candidate))
}

// keepIfFailed takes a result of the predicate. If that is a failure, it becomes the best one, and keepIfFailed returns
// true.
func (s *shrinker) keepIfFailed(f *runner.Counterexample, err error) bool {
	s.err = err
	if f == nil {
		return false
	}
	s.best = f
	s.steps = f.Trace.Steps()
	return true
}

// tryEdit applies edit to a copy of the best steps, and tries the result. It returns false without a run if the edit
// changes nothing, or makes an argument invalid.
func (s *shrinker) tryEdit(edit func(steps []sequence.Step)) bool {
	candidate := slices.Clone(s.steps)
	edit(candidate)

	for i := range candidate {
		if step := &candidate[i]; !bytes.Equal(step.Arg, s.steps[i].Arg) && !s.isValid(step, step.Arg) {
			return false
		}
	}
	return !slices.EqualFunc(candidate, s.steps, func(a, b sequence.Step) bool { return a.Equal(&b) }) &&
		s.try(candidate)
}

// isValid reports whether a step may get the argument arg. Like the search, the shrinker makes no value that JSON
// cannot express.
func (s *shrinker) isValid(step *sequence.Step, arg []byte) bool {
	m := s.method(step)
	return m == nil || bytes.Equal(m.Repaired(arg), arg)
}

// longSequence is the number of steps above which removing them one by one is too slow (see tryLargeReductions).
const longSequence = 64

// tryLargeReductions tries changes that remove most of a long sequence in a few runs.
func (s *shrinker) tryLargeReductions() {
	// Repeat calls less often.
	for i := 0; i < len(s.steps); i++ {
		for n := longSequence; i < len(s.steps) && n < s.steps[i].Times/2; n *= 4 {
			s.tryEdit(func(steps []sequence.Step) { steps[i].Times = n })
		}
	}

	// Drop all steps without effect, except for the last step, which fails.
	if n := len(s.steps); n > longSequence {
		effective := slices.DeleteFunc(slices.Clone(s.steps[:n-1]), func(st sequence.Step) bool { return st.Inert })
		s.try(append(effective, s.steps[n-1]))
	}

	// For each kind of step, drop all steps of that kind. The failure may only need many such calls, so otherwise
	// replace them by one repeated call: first with only the last step, and then among the other steps.
	var seen []sequence.Step
	for i := 0; i < len(s.steps) && len(s.steps) > longSequence; i++ {
		model := s.steps[i]
		alike := func(st sequence.Step) bool {
			return st.Action == model.Action && st.Canister == model.Canister && st.Method == model.Method
		}
		if slices.ContainsFunc(seen, alike) || model.Action.Delivers() {
			continue
		}
		seen = append(seen, model)

		last, others := s.steps[len(s.steps)-1], slices.DeleteFunc(slices.Clone(s.steps), alike)
		model.Times, last.Label = len(s.steps)-len(others), s.predicate.lastLabel()+1
		if s.try(others) || model.Action == sequence.Call && model.Times > 8 &&
			(s.try([]sequence.Step{model, last}) || s.try(append(slices.Insert(others, i, model), last))) {
			i = -1 // the indexes have changed
		}
	}
}

// removeSteps deletes ranges of steps, from halves down to single steps. In a short sequence it deletes pairs too.
func (s *shrinker) removeSteps() {
	length := func() int { return len(s.steps) }
	for from, to := range ddmin.Ranges(max(length()/2, 1), length) {
		if s.exhausted() {
			break
		}
		s.try(slices.Concat(s.steps[:from], s.steps[to:]))
	}

	if length() <= 20 {
		for i, j := range ddmin.Pairs(length) {
			s.try(slices.Concat(s.steps[:i], s.steps[i+1:j], s.steps[j+1:]))
		}
	}
}

// expandCompoundSteps replaces each compound step of a short sequence, such as a repeated call, by the simple steps
// that it consists of, so that those can be removed one by one. It keeps the compound steps if the result is too long,
// or no different.
func (s *shrinker) expandCompoundSteps() {
	const most = 40
	before, steps := s.best, s.steps
	if len(steps) > most || slices.ContainsFunc(steps, func(st sequence.Step) bool { return st.Times > most/4 }) {
		return
	}

	expanded := !s.exhausted() && s.keepIfFailed(s.predicate.failsExpanded(steps))
	switch {
	case !expanded:
	case len(s.steps) > most || len(s.steps) == len(steps) && steps[len(steps)-1].Equal(&s.steps[len(steps)-1]):
		s.best, s.steps = before, steps
	default:
		// Replay once more, to drop a compound step that now comes after the failure.
		s.try(s.steps)
		s.removeSteps()
	}
}
