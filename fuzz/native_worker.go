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

// nativeWorker is one parallel worker of the native phase (see native.go). It runs native searches, which remix the
// calls of a Go package's unit tests. It then judges their proposals in the module: the tests themselves, remixed
// sequences (samples), and sequences that have failed natively.
//
// A job here is a proposal.Job: one worker's native search of one package. Options.Jobs, in contrast, is the number of
// workers.
type nativeWorker struct {
	*worker
	// jobs has the native search of each package.
	jobs []*proposal.Job
	// prepared is set once the worker has run the workload and the opening sequence, which checks the initial state and
	// upgrades each canister once (runOpening).
	prepared bool
	// verbatim counts the calls that are unchanged from a test. Their success says nothing about the reach of the
	// search.
	verbatim *runner.Stats
	// maxNativeSteps limits the native steps of each job.
	maxNativeSteps uint64
	// sampleSteps has, for each job, the steps that its samples may still take in the module.
	sampleSteps map[*proposal.Job]int

	// played counts the tests and samples that could have run with upgrades (see upgradeEvery).
	played int
	// notYetUpgraded has, for each job, the tests that run again with upgrades if time is left.
	notYetUpgraded map[*proposal.Job][][]wire.Call
	// deadline cuts the current sequence short, unless it is zero.
	deadline time.Time
	// reachedNewCode is set if a successful call of the current sequence has reached a new edge of the user's code.
	reachedNewCode bool
	// replaying is the native failure that the worker is replaying, or nil.
	replaying *wire.Failure
	// reproduced is set once the module has given a warning that matches replaying.
	reproduced bool
	// nativeOnly has the warnings about native failures that the module did not reproduce.
	nativeOnly []*runner.Counterexample
}

const (
	// nativePerStep is the number of native steps for each of Options.Steps. They take about as long as one step.
	nativePerStep = 40
	// Samples get Options.Steps divided by sampleStepsDivisor steps in the module.
	sampleStepsDivisor = 4
	// minSampleSteps lets even a short search show which updates can succeed.
	minSampleSteps = 200
	// shortSample is the length up to which a sample gets every check of twins, as a test does. Longer samples get only
	// the usual share of those checks.
	shortSample = 16
	// minReplayTime is the time that a turn has for sequences in the module, however late the native search has ended.
	minReplayTime = time.Second
	// overtime is how long a sequence may go on after a turn.
	overtime = 5 * time.Second
	// confirmTime limits the replay of a native failure.
	confirmTime = 30 * time.Second
	// An upgrade costs as much as a hundred calls. So of the sequences that reach no new code, only one in upgradeEvery
	// runs with upgrades at once.
	upgradeEvery = 8
)

func (s *search) newNativeWorker(index int, sources []*proposal.Source) (*nativeWorker, error) {
	jobs := s.options.Jobs              // the number of workers
	w, err := s.newWorker(jobs + index) // a worker's index selects its random numbers
	if err != nil {
		return nil, err
	}

	nw := &nativeWorker{worker: w, verbatim: runner.NewStats(s.target), maxNativeSteps: math.MaxUint64,
		sampleSteps: map[*proposal.Job]int{}, notYetUpgraded: map[*proposal.Job][][]wire.Call{}}
	sampleSteps := math.MaxInt
	if steps := min(s.options.Steps, math.MaxUint32); steps > 0 {
		nw.maxNativeSteps = max(steps*nativePerStep/uint64(jobs*len(sources)), 1)
		sampleSteps = max(int(steps)/sampleStepsDivisor/(jobs*len(sources)), minSampleSteps)
	}
	for _, source := range sources {
		job := source.NewJob(index, jobs, w.Explorer.Time())
		if s.skipsRefused() {
			// The module now skips the values that an unmarshaler refuses (refused.go), so failures with such values
			// would not replay. KeepEnums limits each enum that has an unmarshaler to its constants.
			job.KeepEnums()
		}
		nw.jobs = append(nw.jobs, job)
		nw.sampleSteps[job] = sampleSteps
	}

	// A native panic may be only a warning in the module, which still reproduces it.
	w.Warn = func(f *runner.Counterexample) {
		nw.reproduced = nw.reproduced || (nw.replaying != nil && matchesNative(f, nw.replaying))
		w.noteWarning(f)
	}
	w.Ended = func() bool {
		return w.sequenceEnded() || nw.reproduced || (!nw.deadline.IsZero() && time.Now().After(nw.deadline))
	}
	return nw, nil
}

// isNativeWorker reports whether a worker belongs to the native phase.
func (w *worker) isNativeWorker() bool { return w.index >= w.search.options.Jobs }

// takeTurn runs each job's native search and then judges its proposals, for about the given time in all.
func (nw *nativeWorker) takeTurn(ctx context.Context, length time.Duration) (err error) {
	if !nw.prepared {
		nw.prepared = true
		err = nw.uncounted(func() error { return nw.runSeeds(nil) })
	}

	length /= time.Duration(len(nw.jobs))
	for _, job := range nw.jobs {
		// A native search checks only properties and panics. It gets less time if there are no properties, or if
		// the module has twins or earlier tests to check.
		end, native := time.Now().Add(length), length*3/4
		hasTwins := nw.Config.UsesTwins()
		if hasTwins || job.App.Properties.Len() == 0 || job.IsBehind() {
			native = length / 4
		}

		if err == nil {
			err = nw.searchNatively(ctx, job, time.Now().Add(native))
		}
		if err == nil {
			err = nw.replayProposals(ctx, job, time.Now().Add(max(time.Until(end), minReplayTime)))
		}
		if err == nil {
			// A nil dereference only warns if the sequence has a generated nil pointer. Such sequences run again
			// without those pointers, to find the program's own nil bugs (nilarguments.go).
			nw.deadline = time.Now().Add(overtime)
			err = nw.repeatWithoutNil()
		}
	}
	return err
}

// searchNatively runs processes of the native search until the given time, but at least one, and replays their
// failures.
func (nw *nativeWorker) searchNatively(ctx context.Context, job *proposal.Job, until time.Time) error {
	for job.Steps < nw.maxNativeSteps && !job.Ended() && !nw.done() && ctx.Err() == nil {
		for _, f := range job.Search(ctx, nw.generator.Uint64(), nw.maxNativeSteps-job.Steps, time.Until(until)) {
			if err := nw.confirm(job, f); err != nil {
				return err
			}
		}
		if time.Now().After(until) {
			break
		}
	}
	return nil
}

// confirm replays a native failure in the module, with the real fuel limits. If the module does not fail, it keeps a
// warning.
//
// The replay has steps that the native search lacks. play appends the action sequence.Rest, which lets pending calls
// and timers finish. If the program starts at an older release, toLastRelease adds an upgrade before the first call.
func (nw *nativeWorker) confirm(job *proposal.Job, f wire.Failure) error {
	nw.Bounded = false
	nw.replaying = &f
	nw.deadline = time.Now().Add(confirmTime)
	defer func() {
		nw.Bounded = true
		nw.replaying, nw.reproduced = nil, false
	}()

	var shortest *sequence.Trace
	refused := nw.Refused
	for _, calls := range f.Sequences {
		found := len(nw.found)
		if _, err := nw.play(job, calls, toLastRelease(job.App)...); err != nil {
			return err
		}

		// A different violation may have ended the sequence. That one is known now, and will not end the next replay.
		switch {
		case nw.done() || (len(nw.found) > found && !matchesNative(nw.found[found].Counterexample, &f)):
			return nil
		case len(nw.found) > found || nw.reproduced:
			job.Settle(f, true)
			return nil
		case shortest == nil:
			shortest = nw.Trace
		}
	}

	// No sequence has failed in the module. The warning shows the shortest, without the Rest step that play has added.
	job.Settle(f, false)
	if shortest != nil && shortest.Action == sequence.Rest {
		shortest = shortest.Before
	}
	if time.Now().After(nw.deadline) {
		f.Reason = "its replay took too long. Natively it " + f.Reason
	}

	// Two cases need no warning here. Waits are known to differ natively, and the job has a note for them. A value that
	// an unmarshaler refuses has its own warning.
	if f.Method == "" || nw.Refused != refused {
		return nil
	}
	if warning := job.App.NativeOnly(f.Method, f.Reason, shortest); warning != nil {
		nw.nativeOnly = append(nw.nativeOnly, warning)
	}
	return nil
}

// matchesNative reports whether the failure f in the module corresponds to a native failure.
func matchesNative(f *runner.Counterexample, native *wire.Failure) bool {
	switch f.Problem {
	case sequence.ProblemInvariant, sequence.ProblemAtRest:
		return f.Key == runner.NewKey(f.Problem, f.Canister(), native.Method)
	case sequence.ProblemTrap, sequence.ProblemFuel:
		if f.Problem == sequence.ProblemFuel && !native.Crashed { // a slow call may precede the panic
			return false
		}
		// The name of a kind of command begins with that of its method.
		return f.Trace != nil && strings.HasPrefix(f.Trace.Method+" ", native.Method+" ")
	}
	return false
}

// replayProposals runs tests and samples in the module under all checks, until the given time.
func (nw *nativeWorker) replayProposals(ctx context.Context, job *proposal.Job, until time.Time) error {
	nw.deadline = until.Add(overtime)
	ctx, cancel := context.WithDeadline(ctx, nw.deadline)
	defer cancel()

	for time.Now().Before(until) && !nw.done() {
		calls, isTest := job.Next(nw.sampleSteps[job] > 0)
		if calls == nil && !isTest {
			break
		}
		if !isTest {
			nw.sampleSteps[job] -= len(calls)
		}

		complete, err := nw.check(ctx, job, calls, isTest)
		if err != nil {
			return err
		}
		if complete && isTest {
			job.Checked()
		}
	}

	for len(nw.notYetUpgraded[job]) > 0 && time.Now().Before(until) && !nw.done() {
		if _, err := nw.playUpgraded(job, nw.notYetUpgraded[job][0]); err != nil {
			return err
		}
		nw.notYetUpgraded[job] = nw.notYetUpgraded[job][1:]
	}
	return nil
}

// check runs one sequence as it is, on the twins, and with upgrades. It reports whether all checks have reached its
// end.
func (nw *nativeWorker) check(ctx context.Context, job *proposal.Job, calls []wire.Call, isTest bool) (bool, error) {
	complete, err := nw.play(job, calls, toLastRelease(job.App)...)

	// The checks of twins are the same as for a file of the corpus folder.
	file := &corpusFile{generated: true, saved: &sequence.Sequence{Steps: nw.Encoded(nw.Trace.Steps())}}
	for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
		if err == nil && !nw.done() && (isTest || len(calls) <= shortSample) {
			err = nw.judgeFile(ctx, file, onTwins(problem))
		}
	}
	if err == nil && ctx.Err() == nil {
		err = nw.twins.afterSequence()
	}
	complete = complete && !file.unreached && file.unrunnable == ""

	hasOld := job.App.First != job.App.Last
	if err != nil || (!hasOld && nw.SkipsUpgrades(job.App)) {
		return complete, err
	}

	nw.played++
	isAskedFor := hasOld || job.App.UpgradeArg != nil || nw.Config.FailOn.Has(sequence.ProblemState)
	if isAskedFor || nw.reachedNewCode || nw.played%upgradeEvery == 0 {
		upgraded, err := nw.playUpgraded(job, calls)
		return complete && upgraded, err
	}
	if isTest {
		nw.notYetUpgraded[job] = append(nw.notYetUpgraded[job], calls)
	}
	return complete, nil
}
