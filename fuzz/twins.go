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

// twins hands a worker's sequences to package twin. It has its own account of work, and its own random numbers.
type twins struct {
	w      *worker
	checks []*twinCheck
	// checkers has one for each of the search's programs, once it is needed.
	checkers map[*twin.Program]*twin.Checker
	// prepared has those that have run the workload. The corpus folder is judged before that.
	prepared map[*twin.Checker]bool
	random   *rand.Rand
	// corpusWork is what the running check has spent on the files of the corpus folder.
	corpusWork uint64

	// finders has the checker of each failure that was found.
	finders  map[*runner.Counterexample]*twin.Checker
	warnings []*runner.Counterexample
	// getters has the violations that end no search.
	getters []*runner.Counterexample
	// hint is the dependence that a search without --fail-on nondeterminism has seen, or nil.
	hint *runner.Counterexample
}

// twinCheck is one kind of check of one program.
type twinCheck struct {
	program *twin.Program
	// check runs one sequence.
	check func(*twin.Checker, *sequence.Trace) ([]twin.Finding, error)
	// The check may spend percent of the worker's own work.
	percent, spent uint64
	// brief is set if a difference is no violation, and ends the check.
	brief bool

	// queue has the corpus entries that are still to be checked, up to the index queued. Those with new edges come
	// last.
	queue  [2][]*sequence.Trace
	queued int
	// covered has the traces that were checked with the end of another. It is nil for snapshots, which are tried at
	// the end of an entry.
	covered map[*sequence.Trace]bool
}

const (
	// briefPercent and namedPercent are the shares of a check without its flag and with it.
	briefPercent, namedPercent = 8, 200
	// leastTwinWork is the share at which a brief check begins, since it must install the program first.
	leastTwinWork = 40_000_000
)

func (s *search) newTwins(w *worker) *twins {
	t := &twins{w: w, checkers: map[*twin.Program]*twin.Checker{}, finders: map[*runner.Counterexample]*twin.Checker{},
		prepared: map[*twin.Checker]bool{}, random: rand.New(rand.NewPCG(s.options.Seed, ^uint64(w.index)))}
	add := func(c twinCheck) { t.checks = append(t.checks, &c) }

	for _, p := range s.programs {
		covered := map[*sequence.Trace]bool{}
		switch {
		case w.FailsOn(p.Name, sequence.ProblemNondeterminism):
			add(twinCheck{program: p, check: (*twin.Checker).Nondeterminism, percent: namedPercent, covered: covered})
		case s.options.BriefTwins && len(p.Hidden) == 0:
			add(twinCheck{program: p, check: (*twin.Checker).Glance, percent: briefPercent, brief: true,
				covered: covered})
		}
		if w.FailsOn(p.Name, sequence.ProblemSnapshots) && p.CanRestore() {
			add(twinCheck{program: p, check: t.snapshots(), percent: namedPercent})
		}
	}
	return t
}

// snapshots returns the check of a program's own snapshots, with a generator for the calls that follow them.
func (t *twins) snapshots() func(*twin.Checker, *sequence.Trace) ([]twin.Finding, error) {
	var g *generator
	return func(c *twin.Checker, trace *sequence.Trace) ([]twin.Finding, error) {
		if g == nil {
			g = &generator{valuer: newValuer(c.Runner(), t.random)}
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
				return m.draw(g)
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

// typedCall half the time returns a call for the state of r that is likely to succeed, by what the worker has learned.
func (t *twins) typedCall(r *runner.Runner) (s sequence.Step, ok bool) {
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

// follow gives each check its share of the worker's work so far. It is called after each sequence.
func (t *twins) follow() error {
	for _, c := range t.checks {
		share := t.w.Work / 100 * c.percent
		if c.brief && (share < leastTwinWork || t.hint != nil) {
			continue
		}

		// The sequence that has just ended is the last choice, and so gets what the corpus leaves.
		for ended := t.w.Trace; c.spent < share && !t.w.done(); {
			trace, isNew := c.next(t.w.corpus)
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

// finish checks the rest of the corpus for the problems that are named, after the worker has taken its last step.
func (t *twins) finish() error {
	for _, c := range t.checks {
		limit := c.spent + max(c.spent/2, seedWork)
		for first := c.spent == 0; !c.brief && c.spent < limit && !t.ended(); first = false {
			// Even the shortest search checks something.
			trace, isNew := c.next(t.w.corpus)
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
func (t *twins) ended() bool {
	return t.w.search.limit.Load() == 0 || t.w.foundEnough()
}

// next returns the latest entry of the corpus that was not checked yet, or nil. isNew is set if it has a new edge.
func (c *twinCheck) next(corpus []*entry) (_ *sequence.Trace, isNew bool) {
	for ; c.queued < len(corpus); c.queued++ {
		e, urgent := corpus[c.queued], 0
		if e.novelty == newEdge {
			urgent = 1
		}
		c.queue[urgent] = append(c.queue[urgent], e.trace)
	}

	for urgent := 1; urgent >= 0; urgent-- {
		for queue := &c.queue[urgent]; len(*queue) > 0; {
			trace := (*queue)[len(*queue)-1]
			*queue = (*queue)[:len(*queue)-1]
			if c.covered[trace] {
				continue
			}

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
func (t *twins) check(c *twinCheck, trace *sequence.Trace, isNew bool) error {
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

// foundInGetter records a violation that ends no search, and reports it to the listener once.
func (t *twins) foundInGetter(f *runner.Counterexample) {
	t.getters = append(t.getters, f)

	s := t.w.search
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.getters[f.Key] == nil {
		s.getters[f.Key] = s.target.Describe(f)
		s.announce(s.getters[f.Key])
	}
}

// announce gives v its time, and reports it to the listener. The caller holds s.mu.
func (s *search) announce(v *runner.Failure) {
	v.FoundAfter = time.Since(s.began).Seconds()
	if s.listener.Found != nil {
		s.listener.Found(v)
	}
}

func (t *twins) checker(p *twin.Program) (_ *twin.Checker, err error) {
	if t.checkers[p] == nil {
		c, err := p.NewChecker(t.w.search.engine)
		if err != nil {
			return nil, err
		}
		c.Ended = func() bool { return t.w.search.limit.Load() == 0 }
		c.FoundRow = t.w.search.foundRow
		t.checkers[p] = c
	}
	return t.checkers[p], nil
}

func (t *twins) close() (err error) {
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
			w.coverage.novelty, w.own.novelty = newEdge, newEdge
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

// twinViolation shrinks a violation that twins have found, and confirms it on the engine plain.
func (s *search) twinViolation(ctx context.Context, f *runner.Counterexample,
	plain *canister.Engine) (*runner.Failure, error) {
	s.phase("shrinking " + display.Count(uint64(f.Trace.Size()), "step"))
	return s.finderOf(f).Violation(ctx, f, plain)
}

// finderOf returns the checker that has found f, after the search has ended.
func (s *search) finderOf(f *runner.Counterexample) *twin.Checker {
	i := slices.IndexFunc(s.workers, func(w *worker) bool { return w.twins.finders[f] != nil })
	c := s.workers[i].twins.finders[f]
	c.Ended = nil
	return c
}

// foundRow reports a field that differs to the listener, once. It ends no search.
func (s *search) foundRow(v *runner.Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.firstRow(v) == nil {
		s.rows = append(s.rows, v)
		s.announce(v)
	}
}

// firstRow returns the row that foundRow has reported for the field of v, or nil.
func (s *search) firstRow(v *runner.Failure) *runner.Failure {
	for _, row := range s.rows {
		if row.Canister == v.Canister && row.Field.Name == v.Field.Name {
			return row
		}
	}
	return nil
}

// finishRows adds the fields that differ with no consequence found to result, after its violations.
func (s *search) finishRows(ctx context.Context, result *runner.Result, plain *canister.Engine) error {
	if len(s.rows) > 0 {
		s.phase("shrinking the examples of fields")
	}
	for _, p := range s.programs {
		var first *twin.Checker
		for _, w := range s.workers {
			if c := w.twins.checkers[p]; c != nil {
				first = cmp.Or(first, c)
				first.LearnRows(c)
			}
		}
		if first == nil {
			continue
		}

		first.Ended = nil
		rows, err := first.Rows(ctx, result.Violations, plain)
		if err != nil {
			return err
		}
		for _, row := range rows {
			s.origins[row.Failure] = row.Origin
			row.FoundAfter = s.firstRow(row.Failure).FoundAfter
			result.Violations = append(result.Violations, row.Failure)
		}
	}
	return nil
}

// maxTwinWarnings limits the warnings of twins, each of which takes some shrinking.
const maxTwinWarnings = 4

// finishTwins adds the warnings of all workers' twins to result, and the line about a dependence that brief twins have
// seen. It is for a search with at most rows: a violation might disprove a warning that no reply has differed.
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
