package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file has the checks of snapshots that raft takes or restores only in unusual circumstances: before the first
// command, from a backup, and from a file that cannot be read to its end.

// emptySnapshotChecks take a snapshot before the first command. The log then continues on a new machine that has
// restored it, on the same machine, or after a restart.
var emptySnapshotChecks = slices.Concat(
	emptySnapshot(func(Context) bool { return true }, session.Open{}, session.Restore{}),
	emptySnapshot(isOccasional),
	emptySnapshot(func(c Context) bool { return isOccasional(c) && c.HasFolder && !c.SkipsRestore },
		session.Restart{Restores: true}),
)

// rareChecks restore a backup into a machine that is ahead of it, or restore from a reader that fails.
var rareChecks = []*Check{
	backupCheck(func(s Script, restore Ops) Ops {
		return s.snapshotThen(s.Apply(s.SnapshotAt, len(s.Entries)),
			restore)
	}),
	// Here the later entries are applied again after the Restore. They overwrite their own leftovers, but may read
	// state that no snapshot shows, such as a stale cache.
	backupCheck(func(s Script, restore Ops) Ops {
		return s.snapshotThen(s.applySilently(s.SnapshotAt, len(s.Entries)), restore,
			s.proposedAgain().Apply(s.SnapshotAt, len(s.Entries)))
	}),
	readErrorCheck(0),
	readErrorCheck(50),
	{
		Name: "failed Restore", Accept: accept.FailedRestore, Stage: Snapshots,
		When: isOccasional, Needs: func(s Script) bool { return s.nextCommand(0) < s.LaggingAt },
		Base: endsLagging(), Other: endsLagging(session.FailedRead{Percent: 50}),
		// The leader sends its snapshot again, and a machine may note the error until then.
		Traits: []policy.Fact{policy.Advisory, policy.IgnoresMemory}, IsOneDefect: true,
		Headline: "a Restore that fails changes the state",
		Sides:    [2]string{"before", "after the failure"},
		Advice: "Raft logs the error, and the node serves this state until another snapshot arrives. " +
			"Read into new values, and replace the old ones at the end.", AdvisesFailures: true,
		CaveatIfStuck: "the state after a failed Restore could not be read",
	},
}

// isOccasional selects the few logs that get a check which may have to start a new process.
func isOccasional(c Context) bool { return c.IsEarly || c.HasNewKind || c.InJob%8 == 0 }

// emptySnapshot returns the checks that take a snapshot before the first command, and run the operations then before
// the log continues. Raft takes no snapshot until a barrier or an entry has reached the machine's goroutine. So a
// machine that takes configurations has had one by then, and gets a second check whose script must begin with a
// configuration.
func emptySnapshot(when func(Context) bool, then ...session.Op) []*Check {
	plain := Check{
		Name: "empty snapshot", Accept: accept.EmptySnapshot, Stage: Snapshots,
		When:  func(c Context) bool { return when(c) && !c.TakesConfigurations() },
		Needs: func(s Script) bool { return s.nextCommand(0) < s.SnapshotAt },
		Base:  Uninterrupted,
		Other: &Run{Ops: func(s Script) Ops {
			n := s.nextCommand(0)
			first := slices.Concat(s.Apply(0, n), Ops{session.RefusableSnapshot{}}, then, s.Apply(n, s.SnapshotAt))
			return s.wholeRun(first, s.Apply(s.SnapshotAt, len(s.Entries)))
		}},
		Traits:      []policy.Fact{policy.NeedsBarrier, policy.TestsRestore, policy.MemoryWarns},
		ExplainedBy: []string{Restore.Name, "snapshot", restart.Name, restartWithRestore.Name},
		Headline:    "a snapshot before the first command leads to another state",
		Sides:       [2]string{"without that snapshot", "after it"},
		Advice: "Raft can take a snapshot before the first command, if your server calls Barrier or the machine " +
			"takes configurations. Restore must then accept it, or Snapshot must return an error.",
		AdvisesFailures: true,
		CaveatIfStuck:   "no snapshot before the first command could be tried",
	}

	configured := plain
	configured.When = func(c Context) bool { return when(c) && c.TakesConfigurations() }
	configured.Needs = func(s Script) bool { return plain.Needs(s) && s.Entries[0].IsConfiguration() }
	return []*Check{&plain, &configured}
}

// backupCheck returns the check for Raft.Restore. run applies a whole log, and then returns to the snapshot at the cut
// by the operations in restore: into a new machine for Base, and into the same machine for Other.
func backupCheck(run func(s Script, restore Ops) Ops) *Check {
	return &Check{
		Name: "backup", Accept: accept.Backup, Stage: Snapshots,
		When: func(c Context) bool { return c.CallsRestore || isOccasional(c) },
		Needs: func(s Script) bool {
			return s.nextCommand(0) < s.SnapshotAt && s.nextCommand(s.SnapshotAt) < len(s.Entries)
		},
		Base:        &Run{Ops: func(s Script) Ops { return run(s, Ops{session.Open{}, session.Restore{}}) }},
		Other:       &Run{Ops: func(s Script) Ops { return run(s, Ops{session.Restore{}}) }},
		Overwrites:  true,
		Traits:      []policy.Fact{policy.NeedsRaftRestore, policy.TestsRestore, policy.MemoryWarns},
		ExplainedBy: []string{Restore.Name, overwrite.Name},
		Headline:    "Restore of a backup into an instance that is ahead of it keeps some of its state",
		Sides:       [2]string{"in a new instance", "in the one that was ahead"},
		Advice: "Raft.Restore gives an old snapshot to running nodes. " +
			"If your server calls it, Restore must discard everything that the machine held.", AdvisesFailures: true,
		CaveatIfStuck: "no backup could be restored into a later state",
	}
}

// proposedAgain gives the entries after the cut indexes, terms and times that follow the end of the log. After
// Raft.Restore, indexes go on rising: the snapshot and a no-op take one index each.
func (s Script) proposedAgain() Script {
	first, last := s.Entries[s.SnapshotAt], s.Entries[len(s.Entries)-1]
	pause := last.AppendedAt.Sub(first.AppendedAt) + time.Millisecond
	return s.WithGap(last.Index+3-first.Index, last.Term-first.Term, pause)
}

// readErrorCheck returns the check for a Restore that returns nil although a read has failed. percent is the share of
// the snapshot that can be read.
func readErrorCheck(percent int) *Check {
	intoNew := func(restore session.Op) *Run {
		return &Run{Ops: func(s Script) Ops { return s.snapshotThen(Ops{session.Open{}, restore}) }}
	}
	return &Check{
		Name: "read error", Accept: accept.ReadError, Stage: Snapshots,
		When: isOccasional, Needs: func(s Script) bool { return s.nextCommand(0) < s.SnapshotAt },
		Base: intoNew(session.Restore{}), Other: intoNew(session.FailedRead{Percent: percent, ReturnsNil: true}),
		Traits:   []policy.Fact{policy.TestsRestore, policy.OnlySavedCounts},
		Headline: "Restore returns nil after a failed read, with another state",
		Sides:    [2]string{"from the whole snapshot", "after the failed read"},
		Advice: "Raft then goes on from the snapshot's index. Return each error but io.EOF, also that of " +
			"Scanner.Err, and the one that Decoder.More hides.", AdvisesFailures: true,
		CaveatIfStuck: "no Restore with a failing read could be tried",
	}
}

// endsLagging returns the run that takes the snapshot at the cut, applies Script.LaggingAt entries to a new machine,
// and then runs ops on that machine.
func endsLagging(ops ...session.Op) *Run {
	return &Run{Ops: func(s Script) Ops {
		return s.snapshotThen(Ops{session.Open{}}, s.applySilently(0, s.LaggingAt),
			ops)
	}}
}

// snapshotThen returns the operations that take the snapshot at the cut, run parts, and only then read the state.
func (s Script) snapshotThen(parts ...Ops) Ops {
	return slices.Concat(Ops{session.Open{}}, s.Apply(0, s.SnapshotAt), Ops{session.Snapshot{}},
		slices.Concat(parts...),
		Ops{session.CaptureEnd, session.FinalSnapshot{}})
}
