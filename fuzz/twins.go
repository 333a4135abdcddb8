package fuzz

import (
	"cmp"
	"context"
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/twin"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// twinScheduler decides which of a worker's sequences package twin checks, and when. That package runs a sequence on
// two instances (twins) of a Go package, to find nondeterminism and snapshots that lose state. The scheduler has its
// own account of work, and its own random numbers.
type twinScheduler struct {
	w      *worker
	checks []*twinCheck
	// checkers has a checker for each of the search's programs, created at its first use.
	checkers map[*twin.Program]*twin.Checker
	// prepared has the checkers that have run the workload. The corpus folder is judged before they do.
	prepared map[*twin.Checker]bool
	random   *rand.Rand
	// corpusWork is the work that the running check has spent on the files of the corpus folder.
	corpusWork uint64

	// finders maps each failure to the checker that found it.
	finders  map[*runner.Counterexample]*twin.Checker
	warnings []*runner.Counterexample
	// getterViolations has the violations in guessed getters, which end no search.
	getterViolations []*runner.Counterexample
	// hint is the nondeterminism that a brief check has seen, or nil. It becomes a note in the result.
	hint *runner.Counterexample
}

// twinCheck is one kind of check of one program.
type twinCheck struct {
	program *twin.Program
	// check runs one sequence.
	check func(*twin.Checker, *sequence.Trace) ([]twin.Finding, error)
	// percent limits the check's work, as a percentage of the worker's own work.
	percent uint64
	// spent is the check's work so far.
	spent uint64
	// brief is set for the check of Options.BriefTwins. Its first difference is no violation, and ends the check.
	brief bool

	// queue has two stacks of corpus entries that are still to be checked. The second has the entries with new edges,
	// and is emptied first.
	queue [2][]*sequence.Trace
	// covered has the traces that need no check, since they end shortly before a checked trace ends. It is nil for the
	// check of snapshots, which are tried at the end of an entry.
	covered map[*sequence.Trace]bool
}

const (
	// briefPercent is twinCheck.percent for a brief check.
	briefPercent = 8
	// failOnPercent is twinCheck.percent for a check whose problem is a violation, as with --fail-on.
	failOnPercent = 200
	// minBriefWork is the budget that a brief check must have earned before it begins, since it must install the
	// program.
	minBriefWork = 40_000_000
)

// newTwins returns the scheduler of w, with the checks that the search's options ask for.
func (s *search) newTwins(w *worker) *twinScheduler {
	t := &twinScheduler{w: w, checkers: map[*twin.Program]*twin.Checker{},
		finders: map[*runner.Counterexample]*twin.Checker{}, prepared: map[*twin.Checker]bool{},
		random: rand.New(rand.NewPCG(s.options.Seed, ^uint64(w.index)))}
	add := func(c twinCheck) { t.checks = append(t.checks, &c) }

	for _, p := range s.programs {
		covered := map[*sequence.Trace]bool{}
		switch {
		case w.FailsOn(p.Name, sequence.ProblemNondeterminism):
			add(twinCheck{program: p, check: (*twin.Checker).Nondeterminism, percent: failOnPercent, covered: covered})
		case s.options.BriefTwins && len(p.Hidden) == 0:
			add(twinCheck{program: p, check: (*twin.Checker).QuickNondeterminism, percent: briefPercent, brief: true,
				covered: covered})
		}
		if w.FailsOn(p.Name, sequence.ProblemSnapshots) && p.CanRestore() {
			add(twinCheck{program: p, check: t.snapshots(), percent: failOnPercent})
		}
	}
	return t
}

// snapshots returns the check of a program's own Snapshot and Restore. It generates the calls that both twins get after
// the snapshot.
func (t *twinScheduler) snapshots() func(*twin.Checker, *sequence.Trace) ([]twin.Finding, error) {
	var g *stepGenerator
	return func(c *twin.Checker, trace *sequence.Trace) ([]twin.Finding, error) {
		if g == nil {
			g = &stepGenerator{valueGenerator: newValueGenerator(c.Runner(), t.random)}
			g.findCallers()
		}

		// Any method may be the one that shows a loss, so none is left out.
		g.newProfile(0)
		for _, m := range g.candidates {
			g.methods[m.Center] = m.Weight
		}
		return c.Snapshots(trace, t.random, func() sequence.Step {
			if !t.w.Config.Off.Has(sequence.FaultTime) && g.WithProbability(5) {
				return g.wait()
			}
			if m := &t.w.mixer; len(m.groups) > 0 && g.WithProbability(40) {
				return m.randomEntry(g)
			}
			s, ok := t.typedCall(c.Runner())
			if !ok {
				s = g.call()
			}
			if m := t.w.methodOf(&s); m != nil {
				s.Arg = m.Repaired(s.Arg)
			}
			return t.w.withoutRefused(s)
		})
	}
}

// typedCall returns a call that is likely to succeed in the state of r, by what the worker has learned. Half the time
// it returns none.
func (t *twinScheduler) typedCall(r *runner.Runner) (s sequence.Step, ok bool) {
	g := t.w.generator
	if g.typed == nil || t.random.IntN(2) == 0 {
		return s, false
	}

	center, arg, ok := g.typed.Next(r.Calls, func(center int) bool { return !r.Paused(center) })
	for m := range r.Callable {
		if ok && m.Center == center {
			return sequence.Step{Action: sequence.Call, Caller: r.Owner(), Canister: m.Canister, Method: m.Name,
				Arg: arg}, true
		}
	}
	return s, false
}

// afterSequence runs each check until it has used its share of the worker's work so far.
func (t *twinScheduler) afterSequence() error {
	for _, c := range t.checks {
		share := t.w.Work / 100 * c.percent
		if c.brief && (share < minBriefWork || t.hint != nil) {
			continue
		}

		// Corpus entries come first. The sequence that has just ended is checked only if work is left after them.
		for ended := t.w.Trace; c.spent < share && !t.w.done(); {
			trace, isNew := c.next()
			if trace == nil {
				trace, ended = ended, nil
			}
			if trace == nil || c.brief && t.hint != nil {
				break
			}
			if err := t.check(c, trace, isNew); err != nil {
				return err
			}
		}
	}
	return nil
}

// finish checks more of the remaining corpus entries, after the worker has taken its last step. It skips brief checks,
// and gives each other check half as much work again, or at least seedWork.
func (t *twinScheduler) finish() error {
	for _, c := range t.checks {
		limit := c.spent + max(c.spent/2, seedWork)
		for first := c.spent == 0; !c.brief && c.spent < limit && !t.ended(); first = false {
			// Even the shortest search checks something.
			trace, isNew := c.next()
			if trace == nil && !first {
				break
			}
			if trace == nil {
				trace = t.w.Trace
			}
			if err := t.check(c, trace, isNew); err != nil {
				return err
			}
		}
	}
	return nil
}

// ended reports whether the search was stopped, as opposed to having taken all its steps.
func (t *twinScheduler) ended() bool {
	return t.w.search.stepLimit.Load() == 0 || t.w.foundEnough()
}

// enqueue gives a new corpus entry to each check.
func (t *twinScheduler) enqueue(e *corpusEntry) {
	urgent := 0
	if e.novelty == newEdge {
		urgent = 1
	}
	for _, c := range t.checks {
		c.queue[urgent] = append(c.queue[urgent], e.trace)
	}
}

// next returns a corpus entry that was not checked yet, or nil. It prefers entries with a new edge, which have isNew
// set, and then those that were queued last.
func (c *twinCheck) next() (_ *sequence.Trace, isNew bool) {
	for urgent := 1; urgent >= 0; urgent-- {
		for queue := &c.queue[urgent]; len(*queue) > 0; {
			trace := (*queue)[len(*queue)-1]
			*queue = (*queue)[:len(*queue)-1]
			if c.covered[trace] {
				continue
			}

			// Twins always vary their source in the last twin.Window calls of a sequence, so its longest prefixes need
			// no check.
			uncovered := max(0, trace.Len()-twin.Window/2)
			for part := trace; c.covered != nil && part.Len() > uncovered; part = part.Before {
				c.covered[part] = true
			}
			return trace, urgent == 1
		}
	}
	return nil, false
}

// check runs one sequence, and records what it shows.
func (t *twinScheduler) check(c *twinCheck, trace *sequence.Trace, isNew bool) error {
	// The first check pays for the installation.
	var before uint64
	if checker := t.checkers[c.program]; checker != nil {
		before = checker.Work()
	}
	checker, err := t.checker(c.program)
	if err != nil {
		return err
	}
	if !t.prepared[checker] {
		t.prepared[checker] = true
		if err := checker.Prepare(t.w.base.Trace); err != nil {
			return err
		}
	}

	// Code that only a large state reaches, such as an eviction, is worth a long sequence.
	checker.Deep = isNew && !c.brief
	findings, err := c.check(checker, trace)
	c.spent += checker.Work() - before

	for _, f := range findings {
		t.finders[f.Counterexample] = checker
		switch {
		case c.brief:
			t.hint = f.Counterexample
		case f.Warning:
			t.warnings = append(t.warnings, f.Counterexample)
		case !checker.EndsSearch(f.Counterexample):
			t.foundInGetter(f.Counterexample)
		default:
			t.w.found = append(t.w.found, finding{f.Counterexample, t.w.Executed})
			t.w.search.found(t.w, f.Counterexample)
		}
	}
	return err
}

// foundInGetter records a violation in a guessed getter, which ends no search, and reports it to the listener once.
func (t *twinScheduler) foundInGetter(f *runner.Counterexample) {
	t.getterViolations = append(t.getterViolations, f)

	s := t.w.search
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.getterViolations[f.Key] == nil {
		s.getterViolations[f.Key] = s.target.Describe(f)
		s.announce(s.getterViolations[f.Key])
	}
}

// announce sets v.FoundAfter, and reports v to the listener. The caller holds s.mu.
func (s *search) announce(v *runner.Failure) {
	v.FoundAfter = time.Since(s.began).Seconds()
	if s.listener.Found != nil {
		s.listener.Found(v)
	}
}

// checker returns the checker of p, which it creates if need be.
func (t *twinScheduler) checker(p *twin.Program) (_ *twin.Checker, err error) {
	if t.checkers[p] == nil {
		c, err := p.NewChecker(t.w.search.engine)
		if err != nil {
			return nil, err
		}
		c.Ended = func() bool { return t.w.search.stepLimit.Load() == 0 }
		c.OnFieldDiff = t.w.search.foundFieldDiff
		t.checkers[p] = c
	}
	return t.checkers[p], nil
}

func (t *twinScheduler) close() (err error) {
	for _, c := range t.checkers {
		err = errors.Join(err, c.Close())
	}
	return err
}

// newRunner returns the runner of a worker. With --fail-on nondeterminism, a range over a map of a new size counts as
// a new edge: order matters from the second entry on, which code coverage does not reward.
func (w *worker) newRunner(cfg fsm.Config) (*runner.Runner, error) {
	s := w.search
	var names []string
	for _, p := range s.programs {
		if s.target.FailsOn(p.Name, sequence.ProblemNondeterminism) {
			names = append(names, p.Name)
		}
	}
	if names == nil {
		return s.target.NewRunner(cfg)
	}

	type sizedSite struct {
		canister fsm.CanisterID
		site     uint32
		class    int // 2, 3 or 4, 5 to 8, and more
	}
	seen := map[sizedSite]bool{}
	cfg.CanisterLog = func(id fsm.CanisterID, line string) {
		r, ok := hooks.ParseRead(line)
		if key := (sizedSite{id, r.Site, bits.Len(uint(r.Size - 1))}); ok && !seen[key] {
			seen[key] = true
			w.coverage.novelty, w.userCoverage.novelty = newEdge, newEdge
		}
	}

	return s.target.NewRunnerWith(cfg, names, twin.Variable(hooks.Settings{Mode: hooks.Sizes}))
}

// twinTotals returns what the twins of all workers have compared.
func (s *search) twinTotals() twin.Totals {
	totals := twin.Totals{}
	for _, p := range s.programs {
		totals[p] = &twin.Counts{}
	}
	for _, w := range s.workers {
		for _, c := range w.twins.checkers {
			totals.Add(c)
		}
	}
	return totals
}

// twinViolation shrinks a violation that twins have found, and confirms it on plain, an engine without coverage probes.
func (s *search) twinViolation(ctx context.Context, f *runner.Counterexample,
	plain *canister.Engine) (*runner.Failure, error) {
	s.phase("shrinking " + display.Count(uint64(f.Trace.Size()), "step"))
	return s.finderOf(f).Violation(ctx, f, plain)
}

// finderOf returns the checker that has found f, and lets it run on although the search has ended.
func (s *search) finderOf(f *runner.Counterexample) *twin.Checker {
	i := slices.IndexFunc(s.workers, func(w *worker) bool { return w.twins.finders[f] != nil })
	c := s.workers[i].twins.finders[f]
	c.Ended = nil
	return c
}

// foundFieldDiff reports a field difference to the listener, once for each field. It ends no search.
func (s *search) foundFieldDiff(v *runner.Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.firstFieldDiff(v) == nil {
		s.fieldDiffs = append(s.fieldDiffs, v)
		s.announce(v)
	}
}

// firstFieldDiff returns the difference that foundFieldDiff has reported for the field of v, or nil.
func (s *search) firstFieldDiff(v *runner.Failure) *runner.Failure {
	for _, diff := range s.fieldDiffs {
		if diff.Canister == v.Canister && diff.Field.Name == v.Field.Name {
			return diff
		}
	}
	return nil
}

// finishFieldDiffs shrinks the field differences for which no consequence was found, and adds them to result after its
// violations.
func (s *search) finishFieldDiffs(ctx context.Context, result *runner.Result, plain *canister.Engine) error {
	if len(s.fieldDiffs) > 0 {
		s.phase("shrinking the examples of fields")
	}
	for _, p := range s.programs {
		// One checker collects the differences of all workers.
		var first *twin.Checker
		for _, w := range s.workers {
			if c := w.twins.checkers[p]; c != nil {
				first = cmp.Or(first, c)
				first.MergeLatent(c)
			}
		}
		if first == nil {
			continue
		}

		first.Ended = nil
		diffs, err := first.FieldDiffs(ctx, result.Violations, plain)
		if err != nil {
			return err
		}
		for _, diff := range diffs {
			s.unshrunk[diff.Failure] = diff.Origin
			diff.FoundAfter = s.firstFieldDiff(diff.Failure).FoundAfter
			result.Violations = append(result.Violations, diff.Failure)
		}
	}
	return nil
}

// maxTwinWarnings limits the warnings of twins, each of which takes some shrinking.
const maxTwinWarnings = 4

// finishTwins adds the warnings of all workers' twins to result, and the note about nondeterminism that a brief check
// has seen. It is only for a search that found no violation other than field differences: a violation might disprove a
// warning which says that no reply has differed.
func (s *search) finishTwins(ctx context.Context, result *runner.Result) error {
	var warnings []*runner.Counterexample
	var hint *runner.Counterexample
	for _, w := range slices.Backward(s.workers) {
		warnings = append(warnings, w.twins.warnings...)
		if w.twins.hint != nil {
			hint = w.twins.hint
		}
	}

	warnings = distinct(warnings)
	for _, f := range warnings[:min(len(warnings), maxTwinWarnings)] {
		s.phase("shrinking the examples of warnings")
		warning, err := s.finderOf(f).Warning(ctx, f)
		if err != nil {
			return err
		}
		result.Warnings = append(result.Warnings, warning)
	}
	if hint == nil {
		return nil
	}

	line, err := s.finderOf(hint).Hint(hint)
	if line != "" {
		result.Notes = append(result.Notes, line)
	}
	return err
}
