package fsmcheck

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/faultpool"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/policy"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// Kills and failing writes have jobs of their own, on logs that have met the other checks. So they have their own
// budget, and whatever ends one of their runs loses no log.

const (
	// faultsPerJob follow the listing of up to logsPerJob logs.
	faultsPerJob, logsPerJob = 14, 2
	// stepsPerFault gives faults about a quarter of a search with Options.Steps. firstFaults come on top of that.
	stepsPerFault, firstFaults = 8, 28
	// replayedFaults limits the faults of a replay, besides those of repeatFault.
	replayedFaults = 56
	// longestFaulted limits the entries before a fault, each of which is applied up to four times.
	longestFaulted = 512
	// faultedBatch is the size of the batches in which a machine is killed.
	faultedBatch = 3
	// maxFaultHangs ends the faults of a search, since each takes callLimit.
	maxFaultHangs = 3
	// maxRechecks limits the logs that a job gives to the other checks because a clean restart differs in them.
	maxRechecks = 3
)

// hasFaultsDue reports whether the next job is one of faults. The caller holds the lock.
func (l *ledger) hasFaultsDue() bool {
	if !l.mayInjectFault() || !l.faults.HasWork() {
		return false
	}
	switch {
	case !l.searches:
		return l.stats.Reached == len(l.inputs.Given) && l.faulted.steps < replayedFaults
	case l.options.Steps > 0:
		return l.faulted.steps < firstFaults+min(l.steps(), l.options.Steps)/stepsPerFault
	}
	return 4*l.timeOf(&l.faulted) < time.Since(l.began)
}

// mayInjectFault reports whether faults have time left: they get about a quarter of a timed search.
// The caller holds the lock.
func (l *ledger) mayInjectFault() bool {
	hasTime := l.options.Duration == 0 || 4*l.timeOf(&l.faulted) < max(l.options.Duration, l.givenTime)
	return hasTime && l.faultHangs < maxFaultHangs
}

// faultCaveats says which kills were left out.
func (l *ledger) faultCaveats() (caveats []string) {
	if l.faultHangs >= maxFaultHangs {
		caveats = append(caveats, fmt.Sprintf("no further crash was tried after %d had led to a hang", l.faultHangs))
	}
	if tried, all := l.faults.Coverage(); tried < all && len(l.violations) == 0 {
		caveats = append(caveats, fmt.Sprintf("the process was killed at only %d of %d distinct points", tried, all))
	}

	switch line := l.program.SkipsRestoreOnStart; {
	case !l.hasKeptState || l.stats.Kills == 0:
	case line.IsOwn():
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
	case !rn.facts.HasFolder, rn.ledger.options.Supplements:
		return "the machine has no folder that outlasts a restart"
	case rn.ledger.options.NoCrashes:
		return "--no crashes is set"
	case sandbox.CanWatch() != nil:
		return sandbox.CanWatch().Error()
	}
	return ""
}

// offerForFaults gives the current log, which has met its checks, to the pool. plain is its run, or nil.
func (j *judge) offerForFaults(s script, plain *result) error {
	l, saved := j.ledger, j.job.fault
	if why := j.whyNoFaults(); why != "" {
		if l.options.FailOnDiskErrors || saved != nil && !l.searches {
			l.undecided("no crash or failing write was tried, since " + why)
		} else if j.facts.HasFolder && !l.options.Supplements {
			l.caveat("no crash was tried, since " + why)
		}
		return nil
	}
	if plain == nil || !plain.isComplete() || j.isDone() {
		return nil
	}

	s = s.UpTo(min(len(s.Entries), longestFaulted))
	log := &faultpool.Log{Name: j.job.name, Clock: j.job.clock, Script: s, Goals: l.frontier.GoalsIn(s.Entries, plain.Replies)}
	for at, e := range s.Entries {
		log.Kinds = append(log.Kinds, fmt.Sprint(l.program.KindsOf(e, plain.Replies[at].Kinds), e.IsConfiguration()))
	}
	l.faults.Offer(log)
	if saved != nil {
		return j.repeatFault(faultpool.Trial{Log: log, Script: s, Fault: *saved})
	}
	return nil
}

// repeatFault tries a saved fault, and others like it: an edit may have moved its point.
func (j *judge) repeatFault(t faultpool.Trial) error {
	in := injector{judge: j, pool: faultpool.New(j.ledger.options.Seed)}
	in.pool.Prefer(t.Fault)

	isJudged := false
	for range 1 + check.Again.Retries { // so may the goroutines of a store
		isJudged = in.try(t) || isJudged
	}
	if !isJudged && !j.ledger.searches && !in.isDone() {
		j.ledger.undecided("the saved crash or failing write could not be judged")
	}

	in.list(t.Log, t.Script)
	return in.trySome(faultsPerJob)
}

// injectFaults is the job of that sort.
func (j *judge) injectFaults(next job) error {
	in := injector{judge: j, pool: j.ledger.faults}
	random := rand.New(rand.NewPCG(j.ledger.options.Seed+1, uint64(next.number)))
	j.abandoned = nil
	for range logsPerJob {
		if log := in.pool.NextLog(); log != nil {
			n := len(log.Entries)
			in.list(log, fsmlog.SnapshotAt(log.Entries, n-random.IntN((n+1)/2), random))
		}
	}
	return in.trySome(faultsPerJob)
}

// injector tries the faults of a pool.
type injector struct {
	*judge
	pool *faultpool.Pool
}

// trySome tries up to n faults. Other checks need a process whose writes do not wait, since that reorders goroutines.
func (in injector) trySome(n int) error {
	defer in.host.Stop()
	for goesOn := true; n > 0 && goesOn && !in.isDone(); n-- {
		t, ok := in.pool.Next()
		if !ok {
			break
		}
		in.try(t)
		in.ledger.update(func() {
			in.ledger.reportProgress()
			goesOn = in.ledger.mayInjectFault()
		})
	}

	if in.abandoned.is(fatal) {
		return in.abandoned.err
	}
	return nil
}

// with calls runs while a log is the current one. Only a fatal error outlasts it.
func (in injector) with(log *faultpool.Log, runs func()) {
	if in.isDone() {
		return
	}
	in.job = job{name: log.Name, clock: log.Clock, injectsFaults: true}
	in.isolated = in.isolated || in.ledger.needsIsolation.Load()
	in.acceptsEntries = true
	clear(in.resaved)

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
	if !in.facts.IsBatching { // a saved fault may be older than the machine
		t.Batch = 0
	}
	return check.Plan{Fault: t.Fault, SkipsRestore: in.skipsRestore(), HasProperties: in.hasProperties()}
}

// list enters the points of a log into the pool. s has the places for its snapshot.
func (in injector) list(log *faultpool.Log, s script) {
	in.with(log, func() {
		if in.keepsState(s) {
			in.pool.NoteStoredState()
		}
		in.listEntries(log, 0)
		if in.facts.IsBatching {
			in.listEntries(log, faultedBatch)
		}
	})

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

func (in injector) listEntries(log *faultpool.Log, batch int) {
	size := max(1, batch)
	for i, seen := range in.play(log.Script, check.EachEntry(size)).Interruptions {
		s := fsmlog.Placed(log.Entries, fsmlog.Places{Persist: (i + 1) * size})
		if size > 1 || !s.Entries[i].IsConfiguration() || in.facts.TakesConfigurations() {
			t := faultpool.Trial{Log: log, Script: s, Fault: check.Fault{In: check.InApply, Batch: batch}}
			in.pool.Add(t, seen.Points)
		}
	}
}

func (in injector) listCall(log *faultpool.Log, call check.Call, at fsmlog.Places) {
	t := faultpool.Trial{Log: log, Script: fsmlog.Placed(log.Entries, at), Fault: check.Fault{In: call}}
	in.with(log, func() {
		if points, ok := in.pointsOf(in.planOf(t), t.Script); ok {
			in.pool.Add(t, points)
		}
	})
}

// pointsOf returns the points of the call that a plan interrupts, unless a machine does not get that far.
func (rn *runner) pointsOf(p check.Plan, s script) (points []session.Point, ok bool) {
	p.At = session.Point{}
	if run := rn.play(s, p.UntilFault(session.Observe)); run.Done == len(run.ops) {
		return run.Interruptions[0].Points, true
	}
	return nil, false
}

// try runs one fault, and reports whether it could be judged.
func (in injector) try(t faultpool.Trial) (isJudged bool) {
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
	in.with(t.Log, func() {
		base, other := in.runsOf(c, t.Script, nil)
		found := in.compare(c, t.Script, base, other)
		isJudged = !in.isAbandoned() && other.unjudged == "" && len(other.Interruptions) > 0
		hasOtherStart = dependsOnSkipOption(c, other)
		in.count(other)
		in.reportAll(found)

		if other.unjudged == policy.FailsWhenClean {
			in.recheck(t.Script)
		} else if seen := other.Interruptions; len(found) == 0 && len(seen) == 2 && !seen[1].IsFault() {
			in.pool.AddRecovery(t, seen[1].Points)
		}
	})
	return isJudged, hasOtherStart
}

// count enters the faults of a run into the ledger, if it was judged.
func (in injector) count(run *result) {
	l := in.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if run.failure.HasHung() && !run.failsWrite() {
		l.faultHangs++
	}

	for _, seen := range run.Interruptions {
		switch {
		case in.isAbandoned(), run.unjudged != "":
		case seen.IsKill:
			l.stats.Kills++
		case seen.IsFault():
			l.stats.FailedWrites++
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
		in.examine(check.TwoRestarts, fsmlog.Placed(s.Entries, fsmlog.Places{Snapshot: len(s.Entries), Lagging: s.Late}), nil)
	}
}
