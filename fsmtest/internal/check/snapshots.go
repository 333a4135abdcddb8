package check

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// snapshotChecks test the usual life of a snapshot: taking it, restoring it, restarting with it, and failing to write
// it. The checks that are likeliest to make a call hang come last, since a hang ends the checks of the log.
var snapshotChecks = []*Check{
	Restore,
	propertiesAfter(Restore),
	propertiesAfter(overwrite),
	propertiesAfter(restart),
	propertiesAfter(restartWithRestore),
	propertiesAfter(RestartWithoutRestore),
	overwrite,
	{
		Name: "small reads", Accept: accept.Restore, Stage: Snapshots,
		Base: Restored, Other: AtCut(session.Snapshot{}, session.Open{}, session.Restore{SmallReads: true}),
		Headline: "Restore depends on how many bytes a Read returns",
		Sides:    [2]string{"read at once", "one byte at a time"},
		Advice: "Read may return less than it is asked for: " +
			"read with io.ReadFull, io.ReadAll or a decoder.", AdvisesFailures: true,
	},
	ConcurrentPersist,
	{
		Name: "install", Accept: accept.Restore, Stage: Snapshots,
		Needs: func(s Script) bool { return s.UpTo(s.LaggingAt).Commands() > 0 },
		Base:  Restored, Other: intoLagging(session.RestoreDuringSnapshot{}), Overwrites: true,
		Traits:      []policy.Fact{policy.OnlySavedCounts}, // a machine may note that its own snapshot has failed
		ExplainedBy: []string{Restore.Name, overwrite.Name},
		Headline:    "Restore between Snapshot and Release does not bring the machine to the restored state",
		Sides:       [2]string{"in a new instance", "in that one"},
		Advice: "Raft may call Restore while an earlier snapshot is open. " +
			"Its Persist and Release must leave the new state.",
	},
	{
		Name: "snapshot", Accept: accept.Snapshot, Stage: Snapshots,
		Base: Uninterrupted, Other: AtCut(session.Snapshot{}),
		Headline: "taking a snapshot changes the machine",
		Sides:    [2]string{"without a snapshot", "after one"},
		Advice:   snapshotAdvice,
	},
	restart,
	restartWithRestore,
	RestartWithoutRestore,
	failedSnapshots(Check{When: isEarly, Other: AtCut(session.FailedClose{})}),
	failedSnapshots(Check{Other: AtCut(session.Snapshot{}, session.FailedWrite{}, session.FailedWrite{Percent: 50},
		session.FailedWrite{Percent: 100}, session.DroppedSnapshot{})}),
	// A leak in Release may only show once a pool has run dry. The check is optional, since a correct machine may hang
	// too: it may tell its server of each snapshot, through a channel that nothing reads here.
	failedSnapshots(Check{When: isEarly, Other: AtCut(slices.Repeat(Ops{session.DroppedSnapshot{}}, ManyDrops)...),
		CaveatIfStuck: "many dropped snapshots in a row could not be tried"}),
}

const snapshotAdvice = "Snapshot, Persist and Release must leave the machine as it is, " +
	"whether a snapshot succeeds or not."

// isEarly limits a check to a job's first logs. That is enough if its result hardly depends on the state.
func isEarly(c Context) bool { return c.IsEarly }

// Restore compares a new machine that has restored a snapshot with the original. It is the first check of its stage, so
// a search that has not run it has judged no snapshot.
var Restore = &Check{
	Name: "restore", Accept: accept.Restore, Stage: Snapshots, AlsoOn: LargeStates, IsBasic: true,
	Base: Uninterrupted, Other: Restored,
	Traits:   []policy.Fact{policy.TestsRestore, policy.IntoNew},
	Headline: "Restore of a snapshot into a new instance differs from the original",
	Sides:    [2]string{"in the original", "after Restore"},
	Advice:   "Snapshot does not write this field, or Restore does not rebuild it as it was.",
}

// overwrite finds a Restore that adds to the machine's state, and does not replace it.
var overwrite = &Check{
	Name: "overwrite", Accept: accept.Restore, Stage: Snapshots, AlsoOn: LargeStates, IsBasic: true,
	Needs: func(s Script) bool { return s.LaggingAt > 0 },
	Base:  Restored, Other: intoLagging(session.Restore{}), Overwrites: true,
	Traits:      []policy.Fact{policy.TestsRestore, policy.IntoUsed},
	ExplainedBy: []string{Restore.Name},
	Headline:    "Restore of a snapshot into an instance that lags keeps some of its state",
	Sides:       [2]string{"in a new instance", "in the one that lags"},
	Advice:      "Restore must discard everything that the machine held.",
}

// ConcurrentPersist finds a snapshot that shares data with the live state, by applying entries before and during
// Persist. It is the only check whose differences at the cut are a policy.LiveSnapshot.
var ConcurrentPersist = &Check{
	Name: "meanwhile", Accept: accept.Persist, Stage: Snapshots, AlsoOn: LargeStates, IsBasic: true,
	Base: Restored, Reapplies: true,
	Other: atCutFunc(func(s Script) Ops {
		snapshot := session.SnapshotDuringApply{Before: s.applySilently(s.SnapshotAt, s.DelayedAt),
			During: s.applySilently(s.DelayedAt, len(s.Entries))}
		return Ops{snapshot, session.Open{}, session.Restore{}}
	}),
	Traits:   []policy.Fact{policy.TestsRestore},
	Headline: "a snapshot holds entries that were applied after Snapshot had returned",
	Sides:    [2]string{"written at once", "written while commands were applied"},
	Advice:   "Persist runs concurrently with Apply. Snapshot must copy whatever later commands change.",
}

// restart finds a machine on disk that applies an entry twice when raft replays the log without a snapshot.
var restart = &Check{
	Name: "restart", Accept: accept.Restart, Stage: Snapshots,
	When: func(c Context) bool { return c.HasFolder },
	Base: Uninterrupted,
	Other: atCutFunc(func(s Script) Ops {
		return append(Ops{session.Restart{}},
			s.applySilently(0, s.SnapshotAt)...)
	}),
	Traits:   []policy.Fact{policy.TestsRestore},
	Headline: "a restart on its own disk leaves the machine different from one that kept running",
	Sides:    [2]string{"without a restart", "after it"},
	Advice: "Without a snapshot, raft applies the whole log again at each start. Store the index of the last " +
		"entry with the state and skip entries up to it, or start empty.", AdvisesFailures: true,
}

// restartWithRestore finds a Restore at startup that keeps the effects of later entries on the disk.
var restartWithRestore = &Check{
	Name: "restart with a snapshot", Accept: accept.Restart, Stage: Snapshots,
	When: func(c Context) bool { return c.HasFolder && (!c.SkipsRestore || c.TriesBothStarts) },
	Base: Restored, Other: restartAfterSnapshot(session.Restart{Restores: true}), Overwrites: true,
	Traits:      []policy.Fact{policy.TestsRestore},
	ExplainedBy: []string{Restore.Name, overwrite.Name},
	Headline:    "Restore at a restart on its own disk does not bring the machine back to its snapshot",
	Sides:       [2]string{"restored into a new machine", "restored at a restart"},
	Advice: "At each start, raft restores the newest snapshot and applies the entries after it again. " +
		"Restore must replace what the disk holds, the index of the last entry too.", AdvisesFailures: true,
}

// RestartWithoutRestore tests a start with NoSnapshotRestoreOnStart. It needs a script that leaves data on the disk.
// Only a run can show that, so the judge says so through the Context.
var RestartWithoutRestore = &Check{
	Name: "restart without Restore", Accept: accept.Restart, Stage: Snapshots,
	When: func(c Context) bool { return c.SkipsRestore || c.TriesBothStarts },
	Base: Uninterrupted, Other: restartAfterSnapshot(session.Restart{}), Reapplies: true,
	ExplainedBy: []string{restart.Name},
	Headline:    restart.Headline, Sides: restart.Sides,
	Advice: "With NoSnapshotRestoreOnStart, raft applies the entries after the newest snapshot again at " +
		"each start. The disk must hold all earlier ones, and Apply must skip the later ones that it holds.",
}

// SkipsRestore reports whether the check's starts follow NoSnapshotRestoreOnStart.
func (c *Check) SkipsRestore() bool {
	return c.Name == RestartWithoutRestore.Name || c.Plan != nil && c.Plan.SkipsRestore
}

// OtherStart returns the same check for the opposite value of NoSnapshotRestoreOnStart, or nil if it has none.
func (c *Check) OtherStart() (other *Check) {
	switch {
	case c.Plan != nil:
		p := *c.Plan
		p.SkipsRestore = !p.SkipsRestore
		return p.Check()
	case c.Name == restartWithRestore.Name:
		other = RestartWithoutRestore
	case c.Name == RestartWithoutRestore.Name:
		other = restartWithRestore
	}

	// A check without Other has come from propertiesAfter.
	if other != nil && c.Other == nil {
		return propertiesAfter(other)
	}
	return other
}

// propertiesAfter returns the check that judges the properties during c.Other. Properties may read local fields, which
// no comparison does.
func propertiesAfter(c *Check) *Check {
	return &Check{
		Name: c.Name, Stage: c.Stage, Needs: c.Fits,
		When:    func(x Context) bool { return hasProperties(x) && c.AppliesTo(x) },
		Base:    &Run{Ops: c.Other.Ops, Properties: AfterEachCall},
		Reports: (*session.Failure).IsProperty, // c reports any other failure
	}
}

// failedSnapshots returns the check that failed or dropped snapshots leave the machine as it is. It takes When, Other
// and CaveatIfStuck from c.
func failedSnapshots(c Check) *Check {
	return &Check{
		Name: "failed snapshot", Accept: accept.Snapshot, Stage: Snapshots, AlsoOn: ModuleLogs,
		When: c.When, Base: Uninterrupted, Other: c.Other, CaveatIfStuck: c.CaveatIfStuck,
		Traits:      []policy.Fact{policy.MemoryWarns}, // a machine may keep the error for its operator
		ExplainedBy: []string{"snapshot"},
		Headline:    "a snapshot that fails or is given up changes the machine",
		Sides:       [2]string{"without snapshots", "after some that failed or were given up"},
		Advice:      snapshotAdvice,
	}
}
