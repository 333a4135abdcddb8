package fsmcheck

import (
	"context"
	"path/filepath"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
)

// Upgrade is the older version of a machine. It exchanges only logs, snapshots and its folder with the newer one.
type Upgrade struct {
	Old *fsmprogram.Program
	// OldLogs are those of the old version's tests.
	OldLogs []fsmlog.Log
	// SkipsTests is set if those tests were not run. Generated entries then count as they do beside tests.
	SkipsTests bool
	// FailOnRollback makes it a violation if the old version cannot go on from a snapshot of the new one.
	FailOnRollback bool
	// FailOnDifferences makes violations of the findings with IsUpgradeDifference.
	FailOnDifferences bool
}

// Search is like the function Search, but runs only the checks between the versions. newLogs has entries that may
// follow the upgrade. The Kinds and Stats of the result are those of the old version's logs.
func (u *Upgrade) Search(ctx context.Context, newer *fsmprogram.Program, newLogs []fsmlog.Log,
	o Options) (*Result, error) {
	return u.newSearch(newer, newLogs, o).judgeAll(ctx)
}

// Replay judges the logs of violations again. The upgrade is at their Places.Snapshot.
func (u *Upgrade) Replay(ctx context.Context, newer *fsmprogram.Program, saved []fsmlog.Log,
	o Options) (*Result, error) {
	replay := *u
	replay.OldLogs = saved
	return replay.newSearch(newer, nil, o.forReplay()).judgeAll(ctx)
}

// upgradeSearch is what the jobs of an Upgrade share. The old version's search hands out the logs, and its lock guards
// the other fields too.
type upgradeSearch struct {
	*search
	ledger                            *upgradeLedger
	newer                             *search
	failOnRollback, failOnDifferences bool

	// validCommands has the data of the commands that the old version has accepted at least once.
	validCommands  map[string]bool
	learnValidOnce sync.Once
	// skipsTests is Upgrade.SkipsTests.
	skipsTests bool
	// usedNewLogs counts the given logs of the new version that have followed an upgrade.
	usedNewLogs int
	// refusedByOld has the kinds of the new entries that only the old version has refused.
	refusedByOld []string
	// droppedFields has the names in //lockstep:drop that have matched, and noisy the places in which one version has
	// differed from itself.
	droppedFields, noisyAreas []string
	disks                     oldDiskTally
}

func (u *Upgrade) newSearch(newer *fsmprogram.Program, newLogs []fsmlog.Log, o Options) *upgradeSearch {
	o.AfterModule = false
	o.Recording = nil
	o.Keep = nil // a corpus is of the new version
	older := newSearch(u.Old, asGiven(u.OldLogs), o)
	older.frontier.Changed = changedBlocks(u.Old, newer)
	older.grown.hasBegun = true // so no job grows a large state

	later := newSearch(newer, asGiven(newLogs),
		Options{Accepted: o.Accepted, NoCrashes: o.NoCrashes, isReplay: o.isReplay})
	later.frontier.Changed = changedBlocks(newer, u.Old)
	later.options.Output = older.options.Output
	later.pace = older.pace

	return &upgradeSearch{search: older, ledger: &upgradeLedger{ledger: older.ledger}, newer: later,
		failOnRollback: u.FailOnRollback, failOnDifferences: u.FailOnDifferences, skipsTests: u.SkipsTests,
		validCommands: map[string]bool{}, disks: oldDiskTally{kinds: map[string]bool{}, kills: map[killClass]int{}}}
}

// asGiven gives places to the logs with generated entries, which would otherwise only be seeds for walks. They come
// from a module's search, and may be all that a version has.
func asGiven(logs []fsmlog.Log) []fsmlog.Log {
	logs = slices.Clone(logs)
	for i, log := range logs {
		if log.Places == nil && slices.ContainsFunc(log.Entries, func(e fsmlog.Entry) bool { return e.IsGenerated }) {
			logs[i].Places = &fsmlog.Places{Snapshot: len(log.Entries)}
		}
	}
	return logs
}

func (us *upgradeSearch) judgeAll(ctx context.Context) (*Result, error) {
	// The old version is last, since its search keeps the time.
	us.newer.probeFixtures(ctx, us.options.Scratch)
	us.probeFixtures(ctx, us.options.Scratch)

	logs := slices.Concat(us.inputs.Given, us.newer.inputs.Given)
	if err := us.runWorkers(ctx, logs, func(ctx context.Context, job string) error {
		// The last element of the folder selects the constructor's random numbers, which both versions share.
		versionOf := func(name string, own *search) *version {
			rn := own.newRunner(ctx, filepath.Join(us.options.Scratch, name, job))
			rn.job.clock = us.schedule.Began.Round(0)
			return &version{runner: rn, narrator: narrator{rn}, name: name}
		}
		p := &versionPair{search: us, options: us.options, inputs: us.inputs, ledger: us.ledger,
			old: versionOf("old", us.search), new: versionOf("new", us.newer)}
		return p.work()
	}); err != nil {
		return nil, err
	}
	return us.result(), nil
}

// isValid reports whether an old server is likely to propose a command. Tests also apply examples of invalid ones. A
// saved log does not say which are valid, but shrinking has left only those that its violation needs.
func (us *upgradeSearch) isValid(e entry) (is bool) {
	us.update(func() { is = us.validCommands[string(e.Data)] || us.options.isReplay })
	return is
}

// learnValid enters the commands that have succeeded in a run of the old version.
func (us *upgradeSearch) learnValid(entries []entry, run *runResult) {
	us.mu.Lock()
	defer us.mu.Unlock()
	for i, e := range entries {
		if run.succeeded(i) && !e.IsConfiguration() {
			us.validCommands[string(e.Data)] = true
		}
	}
}

// countLater enters the kinds of command that have succeeded in a run after the upgrade.
func (us *upgradeSearch) countLater(s script, run *runResult) {
	us.newer.mu.Lock()
	defer us.newer.mu.Unlock()
	for i, e := range s.Entries {
		for _, k := range us.newer.program.KindsOf(e, run.Replies[i].Kinds) {
			if i >= s.Cut && !run.Replies[i].IsRejected {
				us.newer.tally.kinds[k].Succeeded++
			}
		}
	}
}
