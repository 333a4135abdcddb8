package fuzz

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/twin"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A corpus also holds regression tests, so a file that fails in a replay must fail in a search. Running it as a seed
// does not ensure that: seeds have budgets and ignore a file's options, and only some are compared on twins (see
// package twin). So before the search, its workers share out the files, and judge each as a replay does.

const (
	// The search keeps at least Options.Duration divided by searchTimeDivisor. The corpus may take the rest.
	searchTimeDivisor = 4
	// minCorpusTime is the time that the corpus may take however short the search is.
	minCorpusTime = 30 * time.Second
	// generatedFileWork limits the work of a check of twins on one long generated file. Work is in units of fuel, each
	// about a nanosecond, so this is some 10 s. The work of trying all snapshots grows at least with the square of the
	// length, and such a file may have thousands of steps.
	generatedFileWork = 10_000_000_000
	// longFile is the number of steps above which a file is long.
	longFile = 64
	// A search with Options.Steps may have no time limit. So a worker's check of twins gets corpusWorkPerStep for each
	// of those steps, but at least minCorpusWork: once for all generated files, and once for all recorded logs.
	minCorpusWork     = 30_000_000_000
	corpusWorkPerStep = 2_000_000
)

// corpusCheck judges one file. It returns its first violation, or nil.
type corpusCheck func(*worker, context.Context, *corpusFile) (*runner.Counterexample, error)

// judgeCorpus judges the files of the corpus folder and the logs of unit tests. Its time counts against
// Options.Duration.
func (s *search) judgeCorpus(ctx context.Context) error {
	isSkipped := func(f *corpusFile) bool { return f.saved == nil || s.options.CorpusJudged }
	files, logs := slices.DeleteFunc(slices.Clone(s.files), isSkipped), s.testLogs()
	switch {
	case len(files) > 0:
		s.phase("replaying " + display.Count(uint64(len(files)), "file") + " of the corpus")
	case len(logs) > 0:
		s.phase("replaying " + display.Count(uint64(len(logs)), "log") + " of the unit tests")
	default:
		return nil
	}
	files = append(files, logs...)

	s.began = time.Now()
	if d := s.options.Duration; d > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, max(d-d/searchTimeDivisor, minCorpusTime))
		defer cancel()
		defer func() { s.options.Duration = max(d-time.Since(s.began), d/searchTimeDivisor, 1) }()
	}

	// The time may run out, so the user's own files come first. Within each rank, cheap checks and short files do.
	slices.SortStableFunc(files, func(a, b *corpusFile) int { return a.size() - b.size() })
	checks := []corpusCheck{(*worker).replayFile, onTwins(sequence.ProblemNondeterminism),
		onTwins(sequence.ProblemSnapshots)}

	for rank := range fileRanks {
		part := slices.DeleteFunc(slices.Clone(files), func(f *corpusFile) bool { return f.rank() != rank })
		for _, check := range checks {
			group, ctx := errgroup.WithContext(ctx)
			for _, w := range s.workers {
				w.twins.corpusWork = 0
				group.Go(func() error { return w.judgeFiles(ctx, part, check) })
			}
			if err := group.Wait(); err != nil || slices.ContainsFunc(s.workers, (*worker).foundEnough) {
				return err
			}
		}
	}
	return nil
}

// The kinds of files, in the order in which they are judged.
const (
	userRank = iota
	recordedRank
	generatedRank
	fileRanks
)

func (f *corpusFile) rank() int {
	switch {
	case f.generated:
		return generatedRank
	case f.recorded:
		return recordedRank
	}
	return userRank
}

// workLimit returns the most work that a check of twins may spend on f. steps is Options.Steps, and spent is the work
// that the check has spent on other files of the same rank.
func (f *corpusFile) workLimit(steps, spent uint64) uint64 {
	limit := uint64(math.MaxUint64)
	if f.generated && f.size() > longFile {
		limit = generatedFileWork
	}
	if f.rank() != userRank && steps > 0 {
		total := max(minCorpusWork, min(steps, math.MaxUint32)*corpusWorkPerStep)
		limit = min(limit, total-min(total, spent))
	}
	return limit
}

// size returns the number of steps, with each repetition of a call.
func (f *corpusFile) size() (n int) {
	for _, s := range f.saved.Steps {
		n += max(s.Times, 1)
	}
	return n
}

// judgeFiles gives the worker's share of the files to one check.
func (w *worker) judgeFiles(ctx context.Context, files []*corpusFile, check corpusCheck) error {
	for i := w.index; i < len(files) && !w.foundEnough(); i += len(w.search.workers) {
		if err := w.judgeFile(ctx, files[i], check); err != nil {
			return fmt.Errorf("replay %s: %w", files[i].path, err)
		}
	}
	return nil
}

// judgeFile gives a file to one check, and records its violation.
func (w *worker) judgeFile(ctx context.Context, file *corpusFile, check corpusCheck) error {
	f, err := check(w, ctx, file)
	switch {
	case err != nil && err == ctx.Err():
		file.unreached = true
	case err != nil:
		return err
	case f != nil && !w.hasFound(f.Key):
		// If a failure needs a value that the program's JSON unmarshaler refuses, no client can cause it, and the
		// search starts again without such values (SkipsRefused, see refused.go). A replay does not skip them, so it
		// would end that second search with the same failure. The file is a seed too, and then runs without those
		// values.
		if file.generated && w.SkipsRefused {
			if clause, err := w.RefusedValueAtStart(f.Trace.Steps()); clause != nil || err != nil {
				return err
			}
		}
		w.failedFiles[f] = file
		w.found = append(w.found, finding{f, w.Executed})
		w.search.found(w, f)
	}
	return nil
}

// sequenceOf returns the sequence of a file without the faults that are switched off.
func (w *worker) sequenceOf(f *corpusFile) *sequence.Sequence {
	s := *f.saved
	s.Steps = w.withoutDisabledFaults(s.Steps)

	// A replay assumes that the user has asked for a final upgrade, and counts its refusal as a violation. A generated
	// file ends in an upgrade by chance, and must not fail the next search of the same program.
	if n := len(s.Steps); f.generated && n > 0 && s.Steps[n-1].Action == sequence.Upgrade {
		s.Steps = append(s.Steps, sequence.Step{Action: sequence.Rest})
	}
	return &s
}

// replayFile is the corpusCheck for all problems that need no twins.
func (w *worker) replayFile(ctx context.Context, f *corpusFile) (failure *runner.Counterexample, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	failure, f.unrunnable, err = w.Judge(ctx, w.search.engine, w.sequenceOf(f))
	if failure == nil || err != nil {
		return nil, err
	}
	return w.WithoutInvalidEntries(w.search.engine, failure)
}

// onTwins returns the corpusCheck for a problem that needs twins. The check does nothing unless the search or the file
// makes that problem a violation.
func onTwins(problem sequence.Problem) corpusCheck {
	return func(w *worker, ctx context.Context, f *corpusFile) (*runner.Counterexample, error) {
		// The file's own FailOn is its line "option fail-on". Requires covers --fail-on and the defaults of a raft.FSM.
		// FailsOn adds the Snapshot and Restore of an ordinary package, which are checked unasked. Trying all snapshots
		// of a long file is slow, so only the workers that judge unit tests go by FailsOn.
		asked := func(p *twin.Program) bool {
			return f.saved.FailOn.Has(problem) || w.Requires(p.Name, problem) ||
				(w.isNativeWorker() && w.FailsOn(p.Name, problem))
		}
		if !f.saved.FailOn.Has(problem) && !slices.ContainsFunc(w.search.programs, asked) {
			return nil, nil
		}

		programs := slices.DeleteFunc(slices.Clone(w.search.programs), func(p *twin.Program) bool {
			return !asked(p) || problem == sequence.ProblemSnapshots && !p.CanRestore()
		})
		if len(programs) == 0 {
			f.unrunnable = fmt.Sprintf("%s: no program can be checked for %s", f.path, problem)
		}
		for _, p := range programs {
			if failure, err := w.twins.replayFile(ctx, p, f, problem); failure != nil || err != nil {
				return failure, err
			}
		}
		return nil, nil
	}
}

// replayFile checks a file for a problem on the twins of p, and returns the first violation that ends a search, or nil.
func (t *twinScheduler) replayFile(ctx context.Context, p *twin.Program, f *corpusFile,
	problem sequence.Problem) (*runner.Counterexample, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	limit := f.workLimit(t.w.search.options.Steps, t.corpusWork)
	if limit == 0 {
		f.unreached = true
		return nil, nil
	}

	c, err := t.checker(p)
	if err != nil {
		return nil, err
	}

	searchEnded := c.Ended
	defer func() { c.Ended = searchEnded }()
	before := c.Work()
	c.Ended = func() bool {
		ended := ctx.Err() != nil || searchEnded() || c.Work()-before > limit
		f.unreached = f.unreached || ended
		return ended
	}

	if f.recorded {
		c.RecordedLogs = t.w.search.countLogs()
		defer func() { c.RecordedLogs = 0 }()
	}

	// A guessed getter is a method that the build has made a query. It often shows mere statistics, so a violation in
	// it ends no search. Judge returns that violation only once, so the loop gets past it.
	failure, unjudged, err := c.Judge(t.w.sequenceOf(f).Steps, problem)
	for failure != nil && !c.EndsSearch(failure) {
		t.finders[failure] = c
		t.w.failedFiles[failure] = f
		t.foundInGetter(failure)
		failure, unjudged, err = c.Judge(t.w.sequenceOf(f).Steps, problem)
	}

	t.corpusWork += c.Work() - before
	if unjudged != "" {
		f.unrunnable = cmp.Or(f.unrunnable, f.path+": "+unjudged)
	}
	if failure != nil {
		t.finders[failure] = c
	}
	return failure, err
}

// confirmFile is the fallback for a violation f whose shrunk form v was not confirmed. If f came from a file of the
// corpus, it returns the violation of that file's replay, and otherwise v. Shrinking can lose such a violation, since
// the shrinker knows neither the file's options, nor that its final upgrade was asked for.
func (s *search) confirmFile(ctx context.Context, f *runner.Counterexample,
	v *runner.Failure) (*runner.Failure, error) {
	i := slices.IndexFunc(s.workers, func(w *worker) bool { return w.failedFiles[f] != nil })
	if i < 0 {
		return v, nil
	}

	w := s.workers[i]
	r, err := twin.Replay(context.WithoutCancel(ctx), s.target, []*sequence.Sequence{w.sequenceOf(w.failedFiles[f])})
	if err != nil || len(r.Violations) == 0 {
		return v, err
	}
	return r.Violations[0], nil
}

// countFiles adds the files that were not judged to result, with an example of each cause.
func (s *search) countFiles(result *runner.Result) {
	var unrunnable, unreached []string
	for _, f := range s.files {
		// A search saves a sequence for its coverage alone, and that must not make the next search undecided.
		switch {
		case f.unrunnable != "" && !f.generated:
			unrunnable = append(unrunnable, f.unrunnable)
		case f.unrunnable != "" || f.unreached:
			unreached = append(unreached, f.path)
			if f.rank() == userRank {
				result.OwnNotReached++
			}
		}
	}
	result.CorpusFiles = runner.CorpusFiles{Total: len(s.files), NotRunnable: len(unrunnable),
		NotReached: len(unreached)}

	note := func(format string, examples []string) {
		if len(examples) > 0 {
			result.Notes = append(result.Notes,
				fmt.Sprintf(format, len(examples), len(s.files), display.OneLine(examples[0])))
		}
	}
	note("%d of %d files of the corpus could not be run, such as %s", unrunnable)
	note("The checks did not reach the end of %d of %d files of the corpus, such as %s. --replay has no limit.",
		unreached)
}
