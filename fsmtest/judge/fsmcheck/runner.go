package fsmcheck

import (
	"context"
	"hash/crc32"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

const (
	// callLimit is the time after which a call counts as hung.
	callLimit = 10 * time.Second
	// startLimit replaces callLimit for the first call of a process, which also waits for package initialization and
	// TestMain.
	startLimit = 90 * time.Second
	// enoughBlockedRuns is the number of runs with a slow call during an open snapshot, after which the snapshot is
	// assumed to block such calls. Later runs wait only briefly for them.
	enoughBlockedRuns = 3
)

// runner makes the runs of one worker. A run is a list of operations, such as "create a machine, apply these entries,
// take a snapshot", which package session sends to the user's test binary. The runner keeps that binary's process
// between runs, and remembers what the runs show about the machine in general.
type runner struct {
	ctx    context.Context
	search *search
	// These four are the search's.
	program *fsmprogram.Program
	options *Options
	inputs  *fsmlog.Inputs
	ledger  *ledger

	host session.Host
	baseline

	// isolated gives each machine a process of its own.
	isolated bool
	// hangPolicy says how long to wait for a blocked call.
	hangPolicy hangPolicy
	// blockedRuns counts the runs in which an open snapshot has blocked a call.
	blockedRuns int
	// crashes counts the calls at which a process has ended by itself.
	crashes int
	// explorer looks for generated logs that are worth judging. It is nil until the first job for such a log.
	explorer *walk.Explorer

	// job has the current log.
	job job
	// logNumber is the current log's number, from 1: generatedLogs for a generated log, and otherLogs for any other.
	logNumber int
	// generatedLogs counts the generated logs that this runner has begun.
	generatedLogs int
	// otherLogs counts the other logs that it has begun.
	otherLogs int
	// entriesKnownGood is set once a machine has applied all entries of the current log. A crash at one of them is then
	// a defect, and no reaction to an invalid entry.
	entriesKnownGood bool
	// restoreCache has the results of restoreAndSave in the current log, by the bytes of the snapshot.
	restoreCache map[string]*runResult
	// abandoned says why the current log cannot be judged any further, or is nil. Until clearAbandoned resets it, each
	// run fails at once.
	abandoned *abandonment
}

// settings describe a run, besides its operations.
type settings struct {
	session.Environment
	properties check.PropertyCalls
	// watchesFiles looks for plain files that the entries change.
	watchesFiles bool
	// covers asks for the blocks of code that each entry runs.
	covers bool
	// mayBeInvalid is set if the run has generated entries, which may lead to a state that no server reaches.
	mayBeInvalid bool
}

// runResult is a run with its outcome.
type runResult struct {
	session.Outcome
	settings
	ops check.Ops
	// failure is the failure that has ended the run early, or nil.
	failure *session.Failure
	// suspects has the differences in memory that the run's last comparison with a base run has shown.
	suspects []*finding
	// emptyStateError is the error of Snapshot that ignoreEmptyStateError has taken out of failure, or nil.
	emptyStateError *session.Failure
	// unjudged is the reason why the run's injected fault could not be judged, or "".
	unjudged policy.Fact
}

// isComplete reports whether the run has reached the end of its script. Its last snapshot may still have failed.
func (r *runResult) isComplete() bool { return r.End != nil }

// succeeded reports whether the entry at a position has been applied, and seems to have been accepted.
func (r *runResult) succeeded(at int) bool {
	return r.Replies[at].Value != nil && !r.Replies[at].IsRejected
}

// dropsSnapshots reports whether the run has snapshots that fail or are not written. r may be nil.
func (r *runResult) dropsSnapshots() bool {
	return r != nil && count[session.DroppedSnapshot](r.ops)+count[session.FailedClose](r.ops) > 0
}

// count returns the number of operations of a type.
func count[T session.Op](ops check.Ops) (n int) {
	for _, op := range ops {
		if _, ok := op.(T); ok {
			n++
		}
	}
	return n
}

func (s *search) processConfig(dir string) process.Config {
	return process.Config{Binary: s.program.Binary, WorkDir: s.program.Dir,
		Dir: dir, Folder: filepath.Join(dir, "machine"),
		Output: s.options.Output, VariesFixtures: s.fixtures.Varies, FixtureJumps: s.fixtures.Jumps}
}

// probeFixtures decides whether the package variables of test files can get the same random numbers and clock in all
// processes. It must precede all workers.
func (s *search) probeFixtures(ctx context.Context, scratch string) {
	fixtures, caveats := session.ProbeFixtures(ctx, s.processConfig(filepath.Join(scratch, "job0")), startLimit)
	s.fixtures = fixtures
	s.ledger.caveats = append(s.ledger.caveats, caveats...)

	// The probe may run a slow TestMain several times, which must not use up Options.Duration.
	s.schedule.Began = time.Now()
}

func (s *search) newRunner(ctx context.Context, dir string) *runner {
	return &runner{ctx: ctx, search: s, program: s.program, options: s.options, inputs: s.inputs, ledger: s.ledger,
		job: job{clock: s.schedule.Began.Round(0)}, restoreCache: map[string]*runResult{},
		host: session.Host{Config: s.processConfig(dir)}}
}

// close ends the runner's process, and merges what the runner has learned into the search.
func (rn *runner) close() {
	rn.host.Stop()
	_ = session.RemoveAll(rn.host.Dir) // the caller removes the scratch directory
	rn.search.update(func() { rn.search.observed.add(&rn.baseline) })
}

// startJob makes the log of a job the current log.
func (rn *runner) startJob(next job) {
	rn.job = next
	counter := &rn.otherLogs
	if next.isGenerated() {
		counter = &rn.generatedLogs
	}
	*counter++
	rn.logNumber = *counter

	rn.isolated = rn.isolated || rn.search.needsIsolation.Load()
	rn.abandoned = nil
	rn.host.Recycle()
}

// play runs a script on new machines, in the way that r describes.
func (rn *runner) play(s script, r *check.Run) *runResult {
	return rn.playWith(s, r, settings{Environment: r.Environment, properties: r.Properties})
}

func (rn *runner) playWith(s script, r *check.Run, how settings) *runResult {
	how.mayBeInvalid = !rn.options.AfterModule && rn.inputs.HasGenerated(s)
	return rn.withProperties(r.Ops(s), how.properties, func(ops check.Ops) *runResult {
		return rn.ignoreEmptyStateError(rn.execute(how, ops...))
	})
}

// inCurrentProcess returns an earlier result of a run, which may be nil. If the process of that run has ended, it
// repeats the run, so that it can be compared with the next. Only check.NewProcess knows what may differ between
// processes.
func (rn *runner) inCurrentProcess(s script, r *check.Run, earlier *runResult) *runResult {
	if earlier == nil || earlier.failure != nil || rn.isolated || rn.host.StillRuns(&earlier.Outcome) {
		return earlier
	}
	if again := rn.play(s, r); again.failure == nil {
		return again
	}
	return earlier
}

// execute runs operations in a session of their own.
func (rn *runner) execute(how settings, ops ...session.Op) *runResult {
	run := &runResult{settings: how, ops: ops}
	if rn.isAbandoned() {
		run.failure = &session.Failure{At: -1, Text: "the log is abandoned"}
		return run
	}

	s := rn.beginSession(run)
	run.failure = s.Do(ops...)
	rn.endSession(run, s)
	return run
}

// beginSession returns the session for a run. endSession must follow.
func (rn *runner) beginSession(run *runResult) *session.Session {
	o := session.Options{Environment: run.Environment, WatchesFiles: run.watchesFiles, Isolated: rn.isolated,
		Clock: rn.job.clock, Limit: rn.hangPolicy.limit(), StartTime: startLimit, OverlapTime: 500 * time.Millisecond,
		Bootstrap: rn.bootstrap, BootstrapsAtZero: rn.bootstrapsAtZero(), Covers: run.covers,
		MayChangeEntries: func() bool { return rn.options.Accepted.Accepts(changedEntry) },
		OnTiming:         func(t session.Timing) { rn.search.pace.add(rn.program, t) }}

	// The constructor may choose a random port, so each worker gets other random numbers.
	o.Seed = uint64(crc32.ChecksumIEEE([]byte(filepath.Base(rn.host.Dir))))

	if rn.blockedRuns >= enoughBlockedRuns {
		o.OverlapTime = 20 * time.Millisecond
	}
	if count[session.Getters](run.ops) > 0 {
		o.Limit = untilBlocked.limit() // a getter may wait for the server
		rn.ledger.update(func() { o.SkippedResults = rn.ledger.liveResults })
	}
	if run.failsWrite() {
		o.Limit = untilBlocked.limit() // after a failed write, a machine may block until it is stopped
	}

	// Sending several entries in one request is faster. But if the process ends, it is unknown at which entry, and a
	// report must name that. So only runs that are likely to pass are pipelined.
	switch {
	case run.dropsSnapshots(), run.properties == check.AfterEachCall:
	case rn.entriesKnownGood && !rn.isolated:
		o.MinPipeline = 1
	case rn.job.source == schedule.Grown:
		o.MinPipeline = fsmlog.LongestMix + 1
	}
	return session.New(rn.ctx, &rn.host, o)
}

// endSession ends the session of a run, and draws the conclusions that do not depend on a check. It may abandon the
// log.
func (rn *runner) endSession(run *runResult, s *session.Session) {
	run.Outcome = s.Outcome // copied before Close, since a denial in the last cleanup has caused nothing

	// After a failed write, a machine may stop in any way.
	if run.failsWrite() && run.hasFault() && !run.failure.Is(session.HostError) {
		s.Kill()
		return
	}

	s.Close()
	if !run.WatchesChanges { // a machine after a fault says nothing about others
		rn.learnFrom(run, s)
	}
	for _, f := range ordered.Add(run.Unanswered, run.failure) {
		if f.Is(session.Crash, session.OutOfMemory) {
			rn.crashes++
		}
		rn.abandon(rn.abandonmentFor(run, f))
	}
}

// learnFrom adds what a run has shown about the machine in general to the baseline and the caveats.
func (rn *runner) learnFrom(run *runResult, s *session.Session) {
	for _, state := range run.States {
		rn.noteState(state)
	}

	if run.Isolation != "" {
		rn.isolate(run.Isolation)
	}
	if s.CleanupFailed && rn.ctx.Err() == nil {
		rn.ledger.caveat("a cleanup of lockstepFSM has crashed or hung")
	}
	if run.WasBlocked {
		rn.blockedRuns++
	}
	if run.WasBlocked && rn.blockedRuns == enoughBlockedRuns {
		rn.ledger.minorCaveat("an open snapshot blocks Apply or Restore")
	}
}

// restoreAndSave restores a snapshot into a new machine, reads the state, and takes a snapshot again.
func (rn *runner) restoreAndSave(saved []byte) *runResult {
	return rn.execute(settings{}, session.Open{}, session.Restore{Data: saved},
		session.CaptureEnd, session.FinalSnapshot{})
}

// restoreAndSaveOnce is like restoreAndSave, but caches its results.
func (rn *runner) restoreAndSaveOnce(saved []byte) *runResult {
	if rn.restoreCache[string(saved)] == nil {
		rn.restoreCache[string(saved)] = rn.restoreAndSave(saved)
	}
	return rn.restoreCache[string(saved)]
}

// isolate gives each further machine a process of its own.
func (rn *runner) isolate(reason string) {
	if !rn.isolated {
		rn.ledger.minorCaveat("each machine had a process of its own, since " + reason)
	}
	rn.isolated = true
	rn.search.needsIsolation.Store(true)
	clear(rn.restoreCache)
}

// inNewProcesses calls f while each machine gets a process of its own.
func (rn *runner) inNewProcesses(f func()) { rn.withIsolation(true, f) }

// withIsolation calls f with another value of rn.isolated, and with an empty restoreCache.
func (rn *runner) withIsolation(isolated bool, f func()) {
	wasIsolated, resaved := rn.isolated, rn.restoreCache
	rn.isolated, rn.restoreCache = isolated, map[string]*runResult{}
	f()
	rn.isolated, rn.restoreCache = wasIsolated, resaved
}
