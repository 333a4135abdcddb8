package fsmcheck

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/faultpool"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// This file injects faults into a machine that keeps files: it kills the process, or fails a write. A first run lists
// the points of a log, which are the changes of files at which a fault can happen. Package faultpool chooses among
// them, and each fault then runs as a check that compares the recovered machine with one that kept running.
//
// Faults have jobs of their own, on logs that have already been through the other checks. So they have their own
// budget, and a run that cannot be judged does not count as a lost log.

const (
	// faultsPerJob is the number of faults that a job tries, besides cut writes.
	faultsPerJob = 14
	// logsPerJob is the number of logs whose points a job lists before that.
	logsPerJob = 2
	// maxEntriesBeforeFault limits the entries before a fault, each of which is applied up to four times.
	maxEntriesBeforeFault = 512
	// faultBatchSize is the number of entries in a call of ApplyBatch that is killed.
	faultBatchSize = 3
	// maxFaultHangs is the number of hangs after which a search injects no more faults, since each hang takes
	// callLimit.
	maxFaultHangs = 3
	// maxRechecks limits the logs that a worker gives back to the other checks because even a clean restart differs in
	// them.
	maxRechecks = 3
)

// faults is the source of the jobs that inject kills and failing writes.
type faults struct {
	search *search
	pool   *faultpool.Pool
	// hangs counts the calls that have hung after a kill.
	hangs int
	// journals has the names of the files to which Apply appends records so small that no write of a judged log has
	// crossed the end of a page.
	journals map[string]bool
	// cutFiles has the names of the files in which a kill has cut a write of Apply short, so that a start has read a
	// partial record.
	cutFiles map[string]bool
}

func (fs *faults) isReady() bool { return fs.hangs < maxFaultHangs && fs.pool.HasWork() }

func (fs *faults) next() (j job, steps int, ok bool) {
	return job{source: schedule.Faults, number: fs.search.schedule.JobsBegun(schedule.Faults)}, faultsPerJob, true
}

func (fs *faults) run(j *judge, next job) error {
	in := injector{judge: j, pool: fs.pool}
	random := rand.New(rand.NewPCG(j.options.Seed+1, uint64(next.number)))
	j.abandoned = nil
	for range logsPerJob {
		if log := in.pool.NextLog(); log != nil {
			n := len(log.Entries)
			in.listPoints(log, fsmlog.SnapshotAt(log.Entries, n-random.IntN((n+1)/2), random))
		}
	}
	return in.trySome(faultsPerJob)
}

// mayContinue reports whether there is time for another fault. It also updates the display of progress.
func (fs *faults) mayContinue() bool {
	s := fs.search
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reportProgress()
	return fs.hangs < maxFaultHangs && s.schedule.HasTimeForFaults(time.Now())
}

func (fs *faults) caveats() (caveats []string) {
	s := fs.search
	if fs.hangs >= maxFaultHangs {
		caveats = append(caveats, fmt.Sprintf("no further crash was tried after %d had led to a hang", fs.hangs))
	}
	if tried, all := fs.pool.Coverage(); tried < all && len(s.ledger.violations) == 0 {
		caveats = append(caveats, fmt.Sprintf("the process was killed at only %d of %d distinct points", tried, all))
	}

	caveats = append(caveats, fs.journalCaveats()...)

	switch line := s.program.SkipsRestoreOnStart; {
	case !s.observed.hasKeptState || s.tally.stats.Kills == 0:
	case line.MayApply():
		caveats = append(caveats, "your server is assumed to repeat a Restore that a crash interrupts, "+
			"despite NoSnapshotRestoreOnStart")
	default:
		caveats = append(caveats, "no crash was tried with NoSnapshotRestoreOnStart, since "+line.At+
			" seems to set it for another program")
	}
	return caveats
}

// whyNoFaults returns the reason why no fault can be injected into the machine, or "".
func (rn *runner) whyNoFaults() string {
	switch {
	case !rn.machine.HasFolder, rn.options.AfterModule:
		return "the machine has no folder that outlasts a restart"
	case rn.options.NoCrashes:
		return "--no crashes is set"
	case sandbox.CanWatch() != nil:
		return sandbox.CanWatch().Error()
	}
	return ""
}

// offer gives a judge's current log to the pool, once its other checks have ended. plain is the log's uninterrupted
// run, or nil. If the log was saved with a fault, offer repeats that fault at once.
func (fs *faults) offer(j *judge, s script, plain *runResult) error {
	l, saved := j.ledger, j.job.fault
	if why := j.whyNoFaults(); why != "" {
		if j.options.FailOnDiskErrors || saved != nil && j.options.isReplay {
			l.undecided("no crash or failing write was tried, since " + why)
		} else if j.machine.HasFolder && !j.options.AfterModule {
			l.caveat("no crash was tried, since " + why)
		}
		return nil
	}
	if plain == nil || !plain.isComplete() || j.isDone() {
		return nil
	}

	s = s.UpTo(min(len(s.Entries), maxEntriesBeforeFault))
	log := &faultpool.Log{Name: j.job.name, Clock: j.job.clock, Script: s,
		Goals: j.search.frontier.GoalsIn(s.Entries, plain.Replies)}
	for at, e := range s.Entries {
		log.Kinds = append(log.Kinds, fmt.Sprint(j.program.KindsOf(e, plain.Replies[at].Kinds), e.IsConfiguration()))
	}
	fs.pool.Offer(log)
	if saved != nil {
		in := injector{judge: j, pool: faultpool.New(j.options.Seed)}
		return in.repeatSaved(faultpool.Trial{Log: log, Script: s, Fault: *saved})
	}
	return nil
}

// repeatSaved tries a saved fault, and then others of its type, since an edit of the user's code may have moved its
// point.
func (in injector) repeatSaved(t faultpool.Trial) error {
	in.pool.Prefer(t.Fault)

	isJudged := false
	for range 1 + check.Again.Retries { // the goroutines of a store may shift the point too
		isJudged = in.tryFault(t) || isJudged
	}
	if !isJudged && in.options.isReplay && !in.isDone() {
		in.ledger.undecided("the saved crash or failing write could not be judged")
	}

	in.listPoints(t.Log, t.Script)
	return in.trySome(faultsPerJob)
}

// injector is a judge that tries the faults of a pool.
type injector struct {
	*judge
	pool *faultpool.Pool
}

// trySome tries up to n faults, and then some cut writes.
func (in injector) trySome(n int) error {
	// In this process, each write waits for the sandbox's supervisor, which reorders goroutines. Other checks must not
	// inherit it.
	defer in.host.Stop()

	n += cutsPerJob
	for goesOn := true; n > 0 && goesOn && !in.isDone(); n-- {
		t, ok := in.nextTrial(n)
		if !ok {
			break
		}
		in.tryFault(t)
		// A fault that cannot be judged counts too. Otherwise a machine with only such faults would run for all
		// overtime.
		in.search.update(in.search.schedule.NoteFault)
		goesOn = in.search.faults.mayContinue()
	}

	if in.abandoned.is(fatal) {
		return in.abandoned.err
	}
	return nil
}

// withLog calls runs while log is the current log. If runs abandons the log, withLog repeats it in new processes where
// that may help, or else adds a caveat. Only a fatal error stays in in.abandoned.
func (in injector) withLog(log *faultpool.Log, runs func()) {
	if in.isDone() {
		return
	}
	in.job = job{source: schedule.Faults, name: log.Name, clock: log.Clock}
	in.isolated = in.isolated || in.search.needsIsolation.Load()
	in.entriesKnownGood = true
	clear(in.restoreCache)

	if runs(); in.abandoned.is(mustRepeat, sharedProcessCrashed) {
		in.abandoned = nil
		in.inNewProcesses(runs)
	}
	if a := in.abandoned; a != nil && !a.is(fatal) {
		in.ledger.caveatOnce("some crashes could not be judged: ", narrator{in.runner}.withoutFolder(a.reason))
		in.abandoned = nil
	}
}

// planOf returns the plan that injects the fault of t into this machine.
func (in injector) planOf(t faultpool.Trial) check.Plan {
	if !in.machine.IsBatching { // a saved fault may be older than the machine
		t.Batch = 0
	}
	return check.Plan{Fault: t.Fault, SkipsRestore: in.skipsRestore(), HasProperties: in.hasProperties()}
}

// listPoints adds the points of all calls of a log to the pool: those of its entries, the first start, a snapshot,
// Restore and a restart. s gives the position of the snapshot.
func (in injector) listPoints(log *faultpool.Log, s script) {
	var journals []string
	in.withLog(log, func() {
		if in.learnKeptState(s) {
			in.pool.NoteStoredState()
		}
		journals = uncutJournals(in.listEntries(log, 0))
		if in.machine.IsBatching {
			in.listEntries(log, faultBatchSize)
		}
	})
	if journals = in.search.faults.addJournals(journals); len(journals) > 0 {
		in.listRepeated(log, journals)
	}

	if s.UpTo(s.SnapshotAt).Commands() == 0 {
		s.SnapshotAt = len(s.Entries)
	}

	// The second snapshot has another before it, whose files it may replace. The second restart has no snapshot, since
	// Restore would repair what a start has lost.
	in.listCall(log, check.InStart, fsmlog.Places{})
	in.listCall(log, check.InSnapshot, fsmlog.Places{Snapshot: s.SnapshotAt})
	in.listCall(log, check.InSnapshot, fsmlog.Places{Snapshot: s.SnapshotAt, Lagging: s.SnapshotAt})
	in.listCall(log, check.InInstall, fsmlog.Places{Snapshot: s.SnapshotAt, Lagging: min(s.LaggingAt, s.SnapshotAt-1)})
	in.listCall(log, check.InRestart, fsmlog.Places{Snapshot: s.SnapshotAt, Persist: s.DelayedAt})
	in.listCall(log, check.InRestart, fsmlog.Places{Persist: s.DelayedAt})
}

// listEntries adds the points of each entry to the pool, or those of each batch unless batch is 0. It returns the
// changes of files that each call has made.
func (in injector) listEntries(log *faultpool.Log, batch int) []session.Interruption {
	size := max(1, batch)
	calls := in.play(log.Script, check.EachBatch(size)).Interruptions
	for i, seen := range calls {
		s := fsmlog.Placed(log.Entries, fsmlog.Places{Persist: (i + 1) * size})
		if size > 1 || !s.Entries[i].IsConfiguration() || in.machine.TakesConfigurations() {
			t := faultpool.Trial{Log: log, Script: s, In: check.InApply, Batch: batch}
			in.pool.Add(t, seen.Points)
			in.pool.AddCuts(t, seen.LongWrites)
		}
	}
	return calls
}

// listCall adds the points of one call other than Apply to the pool. at gives the positions of the snapshot and the
// call.
func (in injector) listCall(log *faultpool.Log, call check.Call, at fsmlog.Places) {
	t := faultpool.Trial{Log: log, Script: fsmlog.Placed(log.Entries, at), In: call}
	in.withLog(log, func() {
		if seen, ok := in.pointsOf(in.planOf(t), t.Script); ok {
			in.pool.Add(t, seen.Points)
			in.pool.AddCuts(t, seen.LongWrites)
		}
	})
}

// pointsOf returns the points of the call that a plan interrupts. ok is false if the machine fails before the end of
// that call.
func (rn *runner) pointsOf(p check.Plan, s script) (seen session.Interruption, ok bool) {
	p.At = session.Point{}
	if run := rn.play(s, p.UntilFault(session.Observe)); run.Done == len(run.ops) {
		return run.Interruptions[0], true
	}
	return seen, false
}

// tryFault runs one fault, reports its findings, and returns whether it could be judged.
func (in injector) tryFault(t faultpool.Trial) (isJudged bool) {
	c := in.planOf(t).Check()
	if !c.Fits(t.Script) || t.Script.Commands() == 0 {
		return false
	}

	isJudged, hasOtherStart := in.tryCheck(t, c)

	// If the server may or may not set NoSnapshotRestoreOnStart, the other value is tried too. A line that seems to
	// belong to another program must not use up the budget of faults, so it adds only clean restarts.
	if hasOtherStart && in.triesBothStarts() && in.skipsRestore() {
		isOtherJudged, _ := in.tryCheck(t, c.OtherStart())
		isJudged = isJudged || isOtherJudged
	}

	// A search reports only one disk error, so further failing writes would be wasted.
	if in.ledger.knows(defectKey{check: check.DiskError.Name}) {
		in.pool.EndFailingWrites()
	}
	return isJudged
}

// tryCheck is tryFault for one value of NoSnapshotRestoreOnStart. It also reports whether that value has mattered.
func (in injector) tryCheck(t faultpool.Trial, c *check.Check) (isJudged, hasOtherStart bool) {
	in.withLog(t.Log, func() {
		base, other := in.runsOf(c, t.Script, nil)
		found := in.compare(c, t.Script, base, other)
		isJudged = !in.isAbandoned() && other.unjudged == "" && len(other.Interruptions) > 0
		hasOtherStart = dependsOnSkipOption(c, other)
		in.countFaults(t, other)
		in.noteMapping(other)
		in.reportAll(found)

		// After a kill without a finding, the changes of the recovery become points for a second kill.
		if other.unjudged == policy.FailsWhenClean {
			in.recheck(t.Script)
		} else if seen := other.Interruptions; len(found) == 0 && len(seen) == 2 && !seen[1].IsFault() {
			in.pool.AddRecovery(t, seen[1].Points)
		}
	})
	return isJudged, hasOtherStart
}

// countFaults adds the faults of a trial's run to the tally, if the run was judged.
func (in injector) countFaults(t faultpool.Trial, run *runResult) {
	s := in.search
	s.mu.Lock()
	defer s.mu.Unlock()
	if run.failure.HasHung() && !run.failsWrite() {
		s.faults.hangs++
	}
	if in.isAbandoned() || run.unjudged != "" {
		return
	}

	for _, seen := range run.Interruptions {
		if seen.IsKill && seen.IsCut && t.In == check.InApply {
			s.faults.cutFiles[seen.File] = true
		}
		switch {
		case seen.IsKill:
			s.tally.stats.Kills++
		case seen.IsFault():
			s.tally.stats.FailedWrites++
		}
	}
}

// recheck gives a script to the other checks after a clean restart has failed at the position of its fault. Those
// checks may never have restarted there.
func (in injector) recheck(s script) {
	if in.rechecks++; in.rechecks > maxRechecks {
		return
	}
	if s.SnapshotAt == 0 {
		s.SnapshotAt = s.DelayedAt
	}
	in.host.Stop()
	if plain := in.play(s, check.Uninterrupted); plain.failure == nil {
		in.runStages(s, plain)
		restarts := fsmlog.Places{Snapshot: len(s.Entries), Lagging: s.DelayedAt}
		in.runCheck(check.TwoRestarts, fsmlog.Placed(s.Entries, restarts), nil)
	}
}
