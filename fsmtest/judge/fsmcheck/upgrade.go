package fsmcheck

import (
	"context"
	"path/filepath"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
)

// Upgrade describes the old version of a machine, and searches for defects of the upgrade to a newer version. The two
// versions run in separate test binaries. Only logs, snapshots and the machine's folder pass between them.
type Upgrade struct {
	Old *fsmprogram.Program
	// OldLogs are the logs that the old version's tests apply.
	OldLogs []fsmlog.Log
	// SkipsTests is set if those tests were not run. A finding that needs a generated entry then counts as unusual, as
	// it does if there are tests that lack the entry.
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

// Replay judges the saved logs of violations again. In each log, the upgrade happens after Places.Snapshot entries.
func (u *Upgrade) Replay(ctx context.Context, newer *fsmprogram.Program, saved []fsmlog.Log,
	o Options) (*Result, error) {
	replay := *u
	replay.OldLogs = saved
	return replay.newSearch(newer, nil, o.forReplay()).judgeAll(ctx)
}

// upgradeSearch is the state that the workers of an Upgrade share. The embedded search is that of the old version. It
// hands out the logs, and its lock guards the other fields too.
type upgradeSearch struct {
	*search
	ledger *upgradeLedger
	// newer holds the new version's program, logs and counts. It hands out no jobs.
	newer             *search
	failOnRollback    bool
	failOnDifferences bool

	// validCommands has the data of the commands that the old version has accepted at least once.
	validCommands map[string]bool
	// learnValidOnce lets only the first worker fill validCommands from the given logs.
	learnValidOnce sync.Once
	// skipsTests is Upgrade.SkipsTests.
	skipsTests bool
	// usedNewLogs counts the given logs of the new version that have been applied after an upgrade.
	usedNewLogs int
	// refusedByOld has the kinds of the new entries that only the old version has refused.
	refusedByOld []string
	// droppedFields has the names in //lockstep:drop that have matched a field.
	droppedFields []string
	// noisyAreas has the places that were not compared because one version differs from itself there.
	noisyAreas []string
	// disks counts the starts of the new version on the old version's folder.
	disks oldDiskTally
}

func (u *Upgrade) newSearch(newer *fsmprogram.Program, newLogs []fsmlog.Log, o Options) *upgradeSearch {
	o.AfterModule = false
	o.Recording = nil
	o.Keep = nil // a corpus is of the new version
	older := newSearch(u.Old, asGiven(u.OldLogs), o)
	older.frontier.Changed = changedBlocks(u.Old, newer)
	older.grown.hasBegun = true // so no job grows a large state

	// The new version's search only supplies its runners and its entries.
	later := newSearch(newer, asGiven(newLogs),
		Options{Accepted: o.Accepted, NoCrashes: o.NoCrashes, isReplay: o.isReplay})
	later.frontier.Changed = changedBlocks(newer, u.Old)
	later.options.Output = older.options.Output
	later.pace = older.pace

	return &upgradeSearch{search: older, ledger: &upgradeLedger{ledger: older.ledger}, newer: later,
		failOnRollback: u.FailOnRollback, failOnDifferences: u.FailOnDifferences, skipsTests: u.SkipsTests,
		validCommands: map[string]bool{}, disks: oldDiskTally{kinds: map[string]bool{}, kills: map[killClass]int{}}}
}

// asGiven gives a position for the snapshot to each log with generated entries. Without one, the search would not judge
// the log, and only generate further entries from it. Such logs come from the search of a module, and may be all that a
// version has.
func asGiven(logs []fsmlog.Log) []fsmlog.Log {
	logs = slices.Clone(logs)
	for i, log := range logs {
		if log.Places == nil && slices.ContainsFunc(log.Entries, func(e fsmlog.Entry) bool { return e.IsGenerated }) {
			logs[i].Places = &fsmlog.Places{Snapshot: len(log.Entries)}
		}
	}
	return logs
}

// judgeAll runs the workers, and returns the verdict.
func (us *upgradeSearch) judgeAll(ctx context.Context) (*Result, error) {
	// The old version is probed last, since the budget's time counts from the end of its probe.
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

// isValid reports whether an old server is likely to propose a command. Being in a test is not enough, since tests also
// apply examples of invalid commands. In a replay, all commands count as valid: a saved log does not say which are, and
// shrinking has left only those that its violation needs.
func (us *upgradeSearch) isValid(e entry) (is bool) {
	us.update(func() { is = us.validCommands[string(e.Data)] || us.options.isReplay })
	return is
}

// learnValid records the commands that have succeeded in a run of the old version.
func (us *upgradeSearch) learnValid(entries []entry, run *runResult) {
	us.mu.Lock()
	defer us.mu.Unlock()
	for i, e := range entries {
		if run.succeeded(i) && !e.IsConfiguration() {
			us.validCommands[string(e.Data)] = true
		}
	}
}

// countLater counts the kinds of command that have succeeded in a run after the upgrade.
func (us *upgradeSearch) countLater(s script, run *runResult) {
	us.newer.mu.Lock()
	defer us.newer.mu.Unlock()
	for i, e := range s.Entries {
		for _, k := range us.newer.program.KindsOf(e, run.Replies[i].Kinds) {
			if i >= s.SnapshotAt && !run.Replies[i].IsRejected {
				us.newer.tally.kinds[k].Succeeded++
			}
		}
	}
}
