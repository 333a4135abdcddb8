package fuzz

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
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

	// played counts the tests and remixed sequences so far.
	played int
	// unupgraded has the tests of each job that get their upgrades if time is left.
	unupgraded map[*proposal.Job][][]wire.Call
	// deadline cuts the current sequence short. isNew is set if one of its successful calls has reached new code.
	deadline time.Time
	isNew    bool
	// awaited is the find that it replays, or nil. isSeen is set once the module has failed in that way.
	awaited *wire.Failure
	isSeen  bool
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
	// overtime is how long a sequence may go on after a turn, and confirmTime how long the replay of a find may take.
	overtime, confirmTime = 5 * time.Second, 30 * time.Second
	// An upgrade costs as much as a hundred calls. So of the sequences with nothing new, one in upgradeEvery gets any
	// at once.
	upgradeEvery = 8
)

func (s *search) newJudge(index int, sources []*proposal.Source) (*judge, error) {
	jobs := s.options.Jobs
	w, err := s.newWorker(jobs + index) // the number selects its random numbers
	if err != nil {
		return nil, err
	}

	j := &judge{worker: w, verbatim: runner.NewStats(s.target), nativeSteps: math.MaxUint64,
		sampleSteps: map[*proposal.Job]int{}, unupgraded: map[*proposal.Job][][]wire.Call{}}
	sampleSteps := math.MaxInt
	if steps := min(s.options.Steps, math.MaxUint32); steps > 0 {
		j.nativeSteps = max(steps*nativePerStep/uint64(jobs*len(sources)), 1)
		sampleSteps = max(int(steps)/sampleShare/(jobs*len(sources)), leastSampleSteps)
	}
	for _, source := range sources {
		job := source.NewJob(index, jobs, w.Explorer.Time())
		if s.skipsRefused() {
			job.KeepEnums()
		}
		j.jobs = append(j.jobs, job)
		j.sampleSteps[job] = sampleSteps
	}

	w.Warn = func(f *runner.Counterexample) {
		j.isSeen = j.isSeen || j.awaited != nil && shows(f, j.awaited)
		w.noteWarning(f)
	}
	w.Ended = func() bool {
		return w.sequenceEnded() || j.isSeen || !j.deadline.IsZero() && time.Now().After(j.deadline)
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
		hasTwins := j.Config.UsesTwins()
		if hasTwins || job.App.Properties.Len() == 0 || job.IsBehind() {
			native = length / 4
		}

		if err == nil {
			err = j.searchNatively(ctx, job, time.Now().Add(native))
		}
		if err == nil {
			err = j.replayProposals(ctx, job, time.Now().Add(max(time.Until(end), leastReplayTime)))
		}
		if err == nil {
			j.deadline = time.Now().Add(overtime)
			err = j.repeatWithoutNil()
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
	j.awaited = &f
	j.deadline = time.Now().Add(confirmTime)
	defer func() {
		j.Bounded = true
		j.awaited, j.isSeen = nil, false
	}()

	var shortest *sequence.Trace
	refused := j.Refused
	for _, calls := range f.Sequences {
		found := len(j.found)
		if _, err := j.play(job, calls, toLastRelease(job.App)...); err != nil {
			return err
		}

		// Another violation may have ended the sequence. It will not end the next.
		switch {
		case j.done() || len(j.found) > found && !shows(j.found[found].Counterexample, &f):
			return nil
		case len(j.found) > found || j.isSeen:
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
	if time.Now().After(j.deadline) {
		f.Reason = "its replay took too long. Natively it " + f.Reason
	}

	// Waits are known to differ, and the job has a note for them. A refused value has its own warning.
	if f.Method == "" || j.Refused != refused {
		return nil
	}
	if warning := job.App.NativeOnly(f.Method, f.Reason, shortest); warning != nil {
		j.missed = append(j.missed, warning)
	}
	return nil
}

// shows reports whether a failure in the module is that of a native find.
func shows(f *runner.Counterexample, find *wire.Failure) bool {
	switch f.Problem {
	case sequence.ProblemInvariant, sequence.ProblemAtRest:
		return f.Key == runner.NewKey(f.Problem, f.Canister(), find.Method)
	case sequence.ProblemTrap, sequence.ProblemFuel:
		if f.Problem == sequence.ProblemFuel && !find.Crashed { // a slow call may precede the panic
			return false
		}
		// The name of a kind of command begins with that of its method.
		return f.Trace != nil && strings.HasPrefix(f.Trace.Method+" ", find.Method+" ")
	}
	return false
}

// replayProposals runs tests and remixed sequences under all checks, until the given time.
func (j *judge) replayProposals(ctx context.Context, job *proposal.Job, until time.Time) error {
	j.deadline = until.Add(overtime)
	ctx, cancel := context.WithDeadline(ctx, j.deadline)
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

	for len(j.unupgraded[job]) > 0 && time.Now().Before(until) && !j.done() {
		if _, err := j.playUpgraded(job, j.unupgraded[job][0]); err != nil {
			return err
		}
		j.unupgraded[job] = j.unupgraded[job][1:]
	}
	return nil
}

// check runs one sequence as it is, on the twins, and with upgrades. It reports whether all have reached its end.
func (j *judge) check(ctx context.Context, job *proposal.Job, calls []wire.Call, isTest bool) (bool, error) {
	complete, err := j.play(job, calls, toLastRelease(job.App)...)

	file := &corpusFile{generated: true, saved: &sequence.Sequence{Steps: j.Encoded(j.Trace.Steps())}}
	for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
		if err == nil && !j.done() && (isTest || len(calls) <= shortSample) {
			err = j.judgeFile(ctx, file, onTwins(problem))
		}
	}
	if err == nil && ctx.Err() == nil {
		err = j.twins.follow()
	}
	complete = complete && !file.unreached && file.unrunnable == ""

	hasOld := job.App.First != job.App.Last
	if err != nil || !hasOld && j.SkipsUpgrades(job.App) {
		return complete, err
	}

	j.played++
	isAskedFor := hasOld || job.App.UpgradeArg != nil || j.Config.FailOn.Has(sequence.ProblemState)
	if isAskedFor || j.isNew || j.played%upgradeEvery == 0 {
		upgraded, err := j.playUpgraded(job, calls)
		return complete && upgraded, err
	}
	if isTest {
		j.unupgraded[job] = append(j.unupgraded[job], calls)
	}
	return complete, nil
}
