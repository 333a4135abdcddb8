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

// Kills and failing writes have jobs of their own, on logs that have met the other checks. So they have their own
// budget, and whatever ends one of their runs loses no log.

const (
	// faultsPerJob follow the listing of up to logsPerJob logs.
	faultsPerJob, logsPerJob = 14, 2
	// maxEntriesBeforeFault limits the entries before a fault, each of which is applied up to four times.
	maxEntriesBeforeFault = 512
	// faultBatchSize is the size of the batches in which a machine is killed.
	faultBatchSize = 3
	// maxFaultHangs ends the faults of a search, since each takes callLimit.
	maxFaultHangs = 3
	// maxRechecks limits the logs that a job gives to the other checks because a clean restart differs in them.
	maxRechecks = 3
)

// faults is the source of kills and failing writes.
type faults struct {
	search *search
	pool   *faultpool.Pool
	// hangs counts the calls that have hung after a kill.
	hangs int
	// journals has the names of the files to which Apply adds records too small for the judged logs to reach the end
	// of a page.
	journals map[string]bool
	// cutFiles has the names of the files in which a kill has cut a write of Apply, so that a start has read the part.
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

// mayContinue reports progress after a fault, and whether there is time for another.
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

// whyNoFaults returns the reason for which the machine gets none, or "".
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

// offer gives a judge's current log, which has met its checks, to the pool. plain is its run, or nil.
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

// repeatSaved tries a saved fault, and others like it: an edit may have moved its point.
func (in injector) repeatSaved(t faultpool.Trial) error {
	in.pool.Prefer(t.Fault)

	isJudged := false
	for range 1 + check.Again.Retries { // so may the goroutines of a store
		isJudged = in.tryFault(t) || isJudged
	}
	if !isJudged && in.options.isReplay && !in.isDone() {
		in.ledger.undecided("the saved crash or failing write could not be judged")
	}

	in.listPoints(t.Log, t.Script)
	return in.trySome(faultsPerJob)
}

// injector tries the faults of a pool.
type injector struct {
	*judge
	pool *faultpool.Pool
}

// trySome tries up to n faults, and then some cuts. Other checks need a process whose writes do not wait, since that
// reorders goroutines.
func (in injector) trySome(n int) error {
	defer in.host.Stop()
	n += cutsPerJob
	for goesOn := true; n > 0 && goesOn && !in.isDone(); n-- {
		t, ok := in.nextTrial(n)
		if !ok {
			break
		}
		in.tryFault(t)
		goesOn = in.search.faults.mayContinue()
	}

	if in.abandoned.is(fatal) {
		return in.abandoned.err
	}
	return nil
}

// withLog calls runs while a log is the current one. Only a fatal error outlasts it.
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

func (in injector) planOf(t faultpool.Trial) check.Plan {
	if !in.machine.IsBatching { // a saved fault may be older than the machine
		t.Batch = 0
	}
	return check.Plan{Fault: t.Fault, SkipsRestore: in.skipsRestore(), HasProperties: in.hasProperties()}
}

// listPoints enters the points of a log into the pool. s has the places for its snapshot.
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

	if s.UpTo(s.Cut).Commands() == 0 {
		s.Cut = len(s.Entries)
	}
	in.listCall(log, check.InStart, fsmlog.Places{})
	in.listCall(log, check.InSnapshot, fsmlog.Places{Snapshot: s.Cut})
	in.listCall(log, check.InSnapshot, fsmlog.Places{Snapshot: s.Cut, Lagging: s.Cut})
	in.listCall(log, check.InInstall, fsmlog.Places{Snapshot: s.Cut, Lagging: min(s.Lag, s.Cut-1)})
	in.listCall(log, check.InRestart, fsmlog.Places{Snapshot: s.Cut, Persist: s.Late})
	in.listCall(log, check.InRestart, fsmlog.Places{Persist: s.Late}) // Restore would repair what a start has lost
}

// listEntries enters the points of each entry or batch, and returns what those calls have done.
func (in injector) listEntries(log *faultpool.Log, batch int) []session.Interruption {
	size := max(1, batch)
	calls := in.play(log.Script, check.EachEntry(size)).Interruptions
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

func (in injector) listCall(log *faultpool.Log, call check.Call, at fsmlog.Places) {
	t := faultpool.Trial{Log: log, Script: fsmlog.Placed(log.Entries, at), In: call}
	in.withLog(log, func() {
		if seen, ok := in.pointsOf(in.planOf(t), t.Script); ok {
			in.pool.Add(t, seen.Points)
			in.pool.AddCuts(t, seen.LongWrites)
		}
	})
}

// pointsOf returns the points of the call that a plan interrupts, unless a machine does not get that far.
func (rn *runner) pointsOf(p check.Plan, s script) (seen session.Interruption, ok bool) {
	p.At = session.Point{}
	if run := rn.play(s, p.UntilFault(session.Observe)); run.Done == len(run.ops) {
		return run.Interruptions[0], true
	}
	return seen, false
}

// tryFault runs one fault, and reports whether it could be judged.
func (in injector) tryFault(t faultpool.Trial) (isJudged bool) {
	c := in.planOf(t).Check()
	if !c.Fits(t.Script) || t.Script.Commands() == 0 {
		return false
	}

	isJudged, hasOtherStart := in.tryCheck(t, c)

	// Another program's line must not use up the budget of faults, so it only adds clean restarts.
	if hasOtherStart && in.triesBothStarts() && in.skipsRestore() {
		isOtherJudged, _ := in.tryCheck(t, c.OtherStart())
		isJudged = isJudged || isOtherJudged
	}
	if in.ledger.knows(defectKey{check: check.DiskError.Name}) {
		in.pool.EndFailingWrites()
	}
	return isJudged
}

// tryCheck is try for one value of NoSnapshotRestoreOnStart. It also reports whether that value mattered.
func (in injector) tryCheck(t faultpool.Trial, c *check.Check) (isJudged, hasOtherStart bool) {
	in.withLog(t.Log, func() {
		base, other := in.runsOf(c, t.Script, nil)
		found := in.compare(c, t.Script, base, other)
		isJudged = !in.isAbandoned() && other.unjudged == "" && len(other.Interruptions) > 0
		hasOtherStart = dependsOnSkipOption(c, other)
		in.countFaults(t, other)
		in.noteMapping(other)
		in.reportAll(found)

		if other.unjudged == policy.FailsWhenClean {
			in.recheck(t.Script)
		} else if seen := other.Interruptions; len(found) == 0 && len(seen) == 2 && !seen[1].IsFault() {
			in.pool.AddRecovery(t, seen[1].Points)
		}
	})
	return isJudged, hasOtherStart
}

// countFaults enters the faults of a trial's run into the tally, if it was judged.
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

// recheck gives a script to the other checks, which may never have restarted at the place of its fault.
func (in injector) recheck(s script) {
	if in.rechecks++; in.rechecks > maxRechecks {
		return
	}
	if s.Cut == 0 {
		s.Cut = s.Late
	}
	in.host.Stop()
	if plain := in.play(s, check.Uninterrupted); plain.failure == nil {
		in.runStages(s, plain)
		in.runCheck(check.TwoRestarts, fsmlog.Placed(s.Entries, fsmlog.Places{Snapshot: len(s.Entries), Lagging: s.Late}), nil)
	}
}
