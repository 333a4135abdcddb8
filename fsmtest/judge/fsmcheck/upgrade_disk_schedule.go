package fsmcheck

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// In an upgrade, the new version must start on the files that the old version has left, also after a kill. Each such
// start needs two processes or more, so only some scripts get them, on the search's budget for faults. This file
// chooses those scripts, and the points at which a start is killed. upgrade_disk.go judges each start.

const (
	// killsPerScript limits the kills that follow the clean starts of a script.
	killsPerScript = 6
	// killsPerReplay replaces killsPerScript in a replay, which has no other scripts.
	killsPerReplay = 24
	// edgePoints is the number of points at each end of a call that get a killClass each. The points between them share
	// one.
	edgePoints = 6
)

// oldDiskTally counts the starts that all workers of an upgrade have tried on the old disk.
type oldDiskTally struct {
	// judged counts the starts that could be judged.
	judged int
	// whyUnjudged is the reason for the first start that could not be judged, or "".
	whyUnjudged string
	// hasHadNoFiles is set once the old machine has left no files in its folder.
	hasHadNoFiles bool
	// kinds has the kinds of command that have succeeded in the old logs so far.
	kinds map[string]bool
	// kills has a key for each class of kill that a clean start has listed, with the number of kills that were tried.
	kills map[killClass]int
}

// killClass identifies the kills that are alike across scripts, such as "before the second rename of a start without a
// snapshot".
type killClass struct {
	in          check.Call
	hasSnapshot bool
	// at is the point in the call. A negative Nth counts from the call's end, and 0 stands for all points in its
	// middle.
	at session.Point
}

// diskKill is a point at which a start can be killed.
type diskKill struct {
	disk  *oldDiskTrial
	fault check.Fault
	class killClass
}

// costFactor is greater for a kill that is less likely to show a defect of the upgrade. Such kills are tried less
// often.
func (k diskKill) costFactor() int {
	switch restores := k.class.hasSnapshot && !k.disk.start.skipsRestore; {
	case restores, k.class.in == check.InApply: // most changes of Restore and Apply are no migration
		return 5
	case k.class.in == check.InShutdown: // it has only one point, whose files depend on the log
		return 1
	}
	return 3
}

// tryOldDisks judges starts on the old disk with the script of a trial that has passed, if the budget allows. A start
// that cannot be judged does not abandon the log.
func (p *versionPair) tryOldDisks(x *upgradeTrial) {
	us, s := p.search, x.script
	hasPassed := p.abandoned() == nil && x.oldRun.isComplete() &&
		!slices.ContainsFunc(x.found, (*mismatch).failsUpgrade)
	if !p.new.machine.HasFolder || !hasPassed || !us.beginDiskTurn(x) {
		return
	}
	defer us.update(func() { us.schedule.End(time.Now(), schedule.Faults) })
	defer p.new.host.Stop() // its writes wait for the sandbox's supervisor, which other runs must not do

	for _, v := range p.both() {
		v.learnKeptState(x.oldLog()) // it sets hasKeptState
	}
	p.clearAbandoned()

	// Restore repairs most corruption, and later entries may overwrite it. So the first script has neither a snapshot
	// nor later entries, the second adds the entries, and the third the snapshot. Script.LaggingAt is the position of
	// the snapshot.
	plain := s
	plain.LaggingAt = 0
	scripts := []script{plain.UpTo(s.SnapshotAt)}
	if s.SnapshotAt < len(s.Entries) {
		scripts = append(scripts, plain)
	}
	if x.oldRun.Final != nil {
		if s.UpTo(s.LaggingAt).Commands() == 0 || (!us.options.isReplay && p.old.logNumber%2 == 1) {
			s.LaggingAt = s.SnapshotAt
		}
		scripts = append(scripts, s)
	}

	var kills []diskKill
	for _, s := range scripts {
		for _, d := range p.oldDisks(s) {
			if d.tryStart(nil) {
				kills = append(kills, d.listKills()...)
			}
		}
	}
	p.tryKills(x.script, kills)
}

// beginDiskTurn reports whether a trial gets starts on the old disk. If so, it begins a job of faults in the schedule,
// which the caller must end.
func (us *upgradeSearch) beginDiskTurn(x *upgradeTrial) bool {
	us.mu.Lock()
	defer us.mu.Unlock()

	// A migration may forget the data of one kind of command, so a log with a new kind is due whatever the budget.
	known := len(us.disks.kinds)
	for at, e := range x.oldLog().Entries {
		if x.oldRun.succeeded(at) {
			us.disks.kinds[x.old.kindOf(e, x.oldRun.Replies[at])] = true
		}
	}

	isDue := len(us.disks.kinds) > known || us.schedule.IsTurnOfOldDisk(time.Now())
	if !isDue || us.hasEndedStarts() {
		return false
	}
	us.schedule.Begin(time.Now(), schedule.Faults, 0)
	return true
}

// hasEndedStarts reports whether no further start is tried, whatever the budget. The caller holds the lock.
func (us *upgradeSearch) hasEndedStarts() bool {
	return us.ledger.isDecided() || us.faults.hangs >= maxFaultHangs
}

// tryStart judges one start, and reports its mismatches. It returns whether the node has applied all entries and agrees
// with its peers. kill may be nil.
func (d *oldDiskTrial) tryStart(kill *check.Fault) bool {
	us := d.search
	defer d.clearAbandoned()
	if us.ledger.isDecided() {
		return false
	}

	start := d.judgeStart(kill).start
	us.countStart(start)
	d.new.noteMapping(start.run)
	d.clearAbandoned()

	// Reporting may reveal that a version is nondeterministic at the mismatches. The start is then judged again without
	// those places.
	noise := len(d.noise)
	d.reportAll(d.found)
	if len(d.noise) > noise {
		return d.tryStart(kill)
	}
	hasAppliedAll := start.whyUnjudged == "" && start.run.Done >= len(start.ops(d.script))
	return hasAppliedAll && !d.has(start.rule())
}

// countStart adds a start to the tally and to the budget.
func (us *upgradeSearch) countStart(start *diskStart) {
	us.mu.Lock()
	defer us.mu.Unlock()
	defer us.reportProgress()

	us.schedule.AddSteps(schedule.Faults, 1)
	if start.run != nil && start.run.failure.HasHung() {
		us.faults.hangs++
	}
	switch start.whyUnjudged {
	case noOldFiles:
		us.disks.hasHadNoFiles = true
	case "":
		us.disks.judged++
		if start.run.hasFault() || killsOld(start.kill) {
			us.tally.stats.Kills++
		}
	default:
		us.disks.whyUnjudged = cmp.Or(us.disks.whyUnjudged, start.whyUnjudged)
	}
}

// listKills returns the kills that are possible in the last start, which was clean: one of the old version, and one
// before each change of a file. A further kill after each call finds a migration that is complete only in memory.
func (d *oldDiskTrial) listKills() (kills []diskKill) {
	class := killClass{in: check.InShutdown, hasSnapshot: d.start.snapshot != nil}
	kills = append(kills, diskKill{disk: d, fault: check.Fault{In: class.in}, class: class})

	for i, seen := range d.start.run.Interruptions {
		class.in = []check.Call{check.InRestart, check.InApply}[i]
		last := map[sandbox.Verb]int{}
		for _, at := range seen.Points {
			last[at.Verb] = at.Nth
		}

		for _, at := range append(seen.Points, session.Point{}) {
			class.at = at
			if fromEnd := last[at.Verb] + 1 - at.Nth; min(at.Nth, fromEnd) > edgePoints {
				class.at.Nth = 0
			} else if fromEnd < at.Nth {
				class.at.Nth = -fromEnd
			}
			kills = append(kills, diskKill{disk: d, fault: check.Fault{In: class.in, At: at}, class: class})
		}
	}
	return kills
}

// tryKills tries the kill that was saved with the log, if any, and then kills from the classes that have had the
// fewest.
func (p *versionPair) tryKills(s script, kills []diskKill) {
	us, saved := p.search, p.old.job.fault
	if why := p.new.whyNoFaults(); why != "" {
		reason := "no crash was tried on the old disk, since " + why
		if saved != nil {
			us.ledger.undecided(reason)
		} else {
			us.ledger.caveat(reason)
		}
		return
	}
	if saved != nil {
		disks := p.oldDisks(s)
		unjudged := 0
		for _, d := range disks {
			if !d.tryStart(saved) && d.start != nil && d.start.whyUnjudged != "" {
				unjudged++
			}
		}
		if unjudged == len(disks) {
			us.ledger.undecided("the saved crash could not be judged: " + disks[0].start.whyUnjudged)
		}
	}

	random := rand.New(rand.NewPCG(us.options.Seed+1, uint64(p.old.job.number)))
	random.Shuffle(len(kills), func(i, j int) { kills[i], kills[j] = kills[j], kills[i] })
	for n := 0; n < killsPerScript || (us.options.isReplay && n < killsPerReplay); n++ {
		i := us.takeKill(kills)
		if i < 0 {
			return
		}

		next := kills[i]
		kills = slices.Delete(kills, i, i+1)
		next.fault.Tears = next.fault.At.Verb == sandbox.Write && random.IntN(2) == 0
		next.disk.tryStart(&next.fault)
	}
}

// takeKill returns the position in kills of the next kill to try, or -1 if none is left or the budget is spent.
func (us *upgradeSearch) takeKill(kills []diskKill) int {
	us.mu.Lock()
	defer us.mu.Unlock()
	for _, k := range kills {
		if _, isListed := us.disks.kills[k.class]; !isListed {
			us.disks.kills[k.class] = 0
		}
	}
	if len(kills) == 0 || !us.schedule.IsTurnOfOldDisk(time.Now()) || us.hasEndedStarts() {
		return -1
	}

	cost := func(k diskKill) int { return (1 + us.disks.kills[k.class]) * k.costFactor() }
	next := slices.MinFunc(kills, func(a, b diskKill) int { return cmp.Compare(cost(a), cost(b)) })
	us.disks.kills[next.class]++
	return slices.Index(kills, next)
}

// diskCaveats says which starts on the old disk were left out.
func (us *upgradeSearch) diskCaveats() (caveats []string) {
	const untried = "no start of the new version on the old one's disk was tried"
	switch t := us.disks; {
	case t.whyUnjudged != "":
		caveats = append(caveats, "some starts on the old disk could not be judged: "+t.whyUnjudged)
	case t.judged > 0:
	case t.hasHadNoFiles:
		caveats = append(caveats, untried+", since "+noOldFiles)
	case us.observed.machine.HasFolder:
		caveats = append(caveats, untried)
	case us.observed.survey.Files, us.observed.survey.Database, us.observed.survey.Store:
		caveats = append(caveats, untried+", since the machine has no folder from t.TempDir")
	}

	if us.disks.judged > 0 && us.newer.program.NeverSnapshots {
		caveats = append(caveats, "on the old disk, only failures and replies were judged, for lack of snapshots")
	}
	if us.faults.hangs >= maxFaultHangs {
		caveats = append(caveats,
			fmt.Sprintf("no further start on the old disk was tried after %d had hung", us.faults.hangs))
	}

	tried := 0
	for _, n := range us.disks.kills {
		tried += min(n, 1)
	}
	if all := len(us.disks.kills); tried < all && len(us.ledger.violations) == 0 {
		caveats = append(caveats,
			fmt.Sprintf("on the old disk, the process was killed at only %d of %d distinct points", tried, all))
	}
	return caveats
}
