package fuzzer

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/proposal"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/gopackage/native/wire"
)

// judge is one job of the native phase. It runs native searches, and then what they propose in the module.
type judge struct {
	*worker
	// jobs has one for each package.
	jobs     []*proposal.Job
	prepared bool
	// verbatim counts the calls that are a test's own. Their success says nothing about the reach of the search.
	verbatim *runner.Stats
	// nativeSteps limits those of each job. sampleSteps has the steps that are left for its remixed sequences.
	nativeSteps uint64
	sampleSteps map[*proposal.Job]int

	// raised has the failures that have not ended the current sequence.
	raised []runner.Key
	// missed has the warnings of finds that did not replay.
	missed []*runner.Counterexample
}

const (
	// For each of Options.Steps, the phase has nativePerStep native steps, which take about as long, and 1/sampleShare
	// of a step for remixed sequences in the module.
	nativePerStep, sampleShare = 40, 4
	// leastSampleSteps lets even a short search show which updates can succeed.
	leastSampleSteps = 200
	// A remixed sequence of up to shortSample steps gets every check of twins, as a test does. Others share in them.
	shortSample = 16
	// leastReplayTime is the time of a turn for sequences in the module, however late the native search has ended.
	leastReplayTime = time.Second
	// twinsOvertime is how long twins may go on after a turn, to finish a sequence.
	twinsOvertime = 5 * time.Second
)

func (s *search) newJudge(index int, sources []*proposal.Source) (*judge, error) {
	jobs := s.options.Jobs
	w, err := s.newWorker(jobs + index) // the number selects its random numbers
	if err != nil {
		return nil, err
	}

	j := &judge{worker: w, verbatim: runner.NewStats(s.target), nativeSteps: math.MaxUint64,
		sampleSteps: map[*proposal.Job]int{}}
	sampleSteps := math.MaxInt
	if steps := min(s.options.Steps, math.MaxUint32); steps > 0 {
		j.nativeSteps = max(steps*nativePerStep/uint64(jobs*len(sources)), 1)
		sampleSteps = max(int(steps)/sampleShare/(jobs*len(sources)), leastSampleSteps)
	}
	for _, source := range sources {
		job := source.NewJob(index, jobs, w.Explorer.Time())
		j.jobs = append(j.jobs, job)
		j.sampleSteps[job] = sampleSteps
	}

	w.Warn = func(f *runner.Counterexample) {
		j.raised = append(j.raised, f.Key)
		w.noteWarning(f)
	}
	return j, nil
}

// isJudge reports whether a worker belongs to the native phase.
func (w *worker) isJudge() bool { return w.index >= w.search.options.Jobs }

// takeTurn works for about the given time.
func (j *judge) takeTurn(ctx context.Context, length time.Duration) (err error) {
	if !j.prepared {
		j.prepared = true
		err = j.uncounted(func() error { return j.runSeeds(nil) })
	}

	length /= time.Duration(len(j.jobs))
	for _, job := range j.jobs {
		// Natively there are only properties and panics. All other checks need the module.
		end, native := time.Now().Add(length), length*3/4
		if job.App.Properties.Len() == 0 || slices.ContainsFunc(j.Config.FailOn, sequence.Problem.NeedsTwins) {
			native = length / 4
		}

		if err == nil {
			err = j.searchNatively(ctx, job, time.Now().Add(native))
		}
		if err == nil {
			err = j.replayProposals(ctx, job, time.Now().Add(max(time.Until(end), leastReplayTime)))
		}
	}
	return err
}

// searchNatively runs processes until the given time, but at least one, and replays their finds.
func (j *judge) searchNatively(ctx context.Context, job *proposal.Job, until time.Time) error {
	for job.Steps < j.nativeSteps && !job.Ended() && !j.done() && ctx.Err() == nil {
		for _, f := range job.Search(ctx, j.generator.Uint64(), j.nativeSteps-job.Steps, time.Until(until)) {
			if err := j.confirm(job, f); err != nil {
				return err
			}
		}
		if time.Now().After(until) {
			break
		}
	}
	return nil
}

// confirm replays a native find, with the real fuel limits. If the module does not fail, it keeps a warning.
func (j *judge) confirm(job *proposal.Job, f wire.Failure) error {
	j.Bounded = false
	defer func() { j.Bounded = true }()

	name := job.App.Name
	isAlike := func(k runner.Key) bool {
		isTrap := k.Problem == sequence.ProblemTrap || k.Problem == sequence.ProblemFuel
		return isTrap && f.Key != f.Method || k == runner.NewKey(k.Problem, name, f.Method)
	}

	// The native search has run all calls on the release under test.
	var upgrades []int
	if job.App.First != job.App.Last {
		upgrades = []int{0}
	}

	var shortest *sequence.Trace
	for _, calls := range f.Sequences {
		found := len(j.found)
		if err := j.runSequence(1<<62, func() error { return j.play(job, calls, upgrades...) }); err != nil {
			return err
		}

		// Another violation may have ended the sequence. It will not end the next.
		switch {
		case j.done() || len(j.found) > found && !isAlike(j.found[found].Key):
			return nil
		case len(j.found) > found || slices.ContainsFunc(j.raised, isAlike):
			job.Settle(f, true)
			return nil
		case shortest == nil:
			shortest = j.Trace
		}
	}

	job.Settle(f, false)
	if shortest != nil && shortest.Action == sequence.Rest {
		shortest = shortest.Before
	}
	if f.Method != "" { // waits are known to differ, and the job has a note for them
		j.missed = append(j.missed, job.App.NativeOnly(f.Method, f.Reason, shortest))
	}
	return nil
}

// replayProposals runs tests and remixed sequences under all checks, until the given time.
func (j *judge) replayProposals(ctx context.Context, job *proposal.Job, until time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, until.Add(twinsOvertime))
	defer cancel()

	for time.Now().Before(until) && !j.done() {
		calls, isTest := job.Next(j.sampleSteps[job] > 0)
		if calls == nil && !isTest {
			break
		}
		if !isTest {
			j.sampleSteps[job] -= len(calls)
		}

		complete, err := j.check(ctx, job, calls, isTest)
		if err != nil {
			return err
		}
		if complete && isTest {
			job.Checked()
		}
	}
	return nil
}

// check runs one sequence with upgrades, and on the twins. It reports whether all checks have reached its end.
func (j *judge) check(ctx context.Context, job *proposal.Job, calls []wire.Call, isTest bool) (complete bool, _ error) {
	// Later calls should meet the upgraded state, which should not be empty.
	upgradeAt := len(calls) - j.generator.IntN(len(calls)/2+1)
	err := j.runSequence(10*seedWork, func() error {
		if isTest {
			j.AllowFullFuel()
		}
		err := j.play(job, calls, upgradeAt, len(calls))
		complete = err != runner.ErrCutShort
		return err
	})

	file := &corpusFile{generated: true, saved: &sequence.Sequence{Steps: j.Encoded(j.Trace.Steps())}}
	for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
		if err == nil && !j.done() && (isTest || len(calls) <= shortSample) {
			err = j.judgeFile(ctx, file, onTwins(problem))
		}
	}
	if err == nil {
		err = j.twins.follow()
	}
	return complete && !file.unreached, err
}

// play applies calls and a rest. upgrades has the numbers of calls after which it upgrades the program.
func (j *judge) play(job *proposal.Job, calls []wire.Call, upgrades ...int) error {
	j.raised = j.raised[:0]
	err := j.goTo(nil, j.base)
	steps := job.StepsOf(j.Runner, calls)
	j.Labels += len(steps)

	for i := 0; i <= len(steps) && err == nil; i++ {
		if slices.Contains(upgrades, i) {
			err = j.upgrade(job.App)
		}

		switch {
		case err != nil:
		case i == len(steps):
			err = j.apply(sequence.Step{Action: sequence.Rest})
		case calls[i].Verbatim:
			err = j.uncounted(func() error { return j.apply(steps[i]) })
		default:
			err = j.apply(steps[i])
		}
	}
	return err
}

func (j *judge) upgrade(a *runner.App) error {
	if c := j.Named(a.Name); c == nil || !j.ShouldUpgrade(a, c) {
		return nil
	}
	j.RetryFullFuel = true
	j.AllowFullFuel()
	return j.apply(sequence.Step{Action: sequence.Upgrade, Canister: a.Name})
}

// apply is like worker.step. But its entry is saved only if no other worker has reached its code, since a judge has not
// run the files that the corpus folder has already.
func (j *judge) apply(s sequence.Step) error {
	entries, edges := len(j.corpus), j.search.coverage.count()
	err := j.step(s)
	if len(j.corpus) > entries {
		e := j.corpus[entries]
		e.seeded = j.search.coverage.count() == edges
		e.after, e.beforeCall = nil, nil // no strategy resumes there
	}
	return err
}

// uncounted applies steps whose calls do not count as the search's.
func (j *judge) uncounted(apply func() error) error {
	j.Stats, j.verbatim = j.verbatim, j.Stats
	defer func() { j.Stats, j.verbatim = j.verbatim, j.Stats }()
	return apply()
}
