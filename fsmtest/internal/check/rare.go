package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// emptySnapshots go on from a snapshot before the first command: on another machine, on the same, and after a restart.
var emptySnapshots = slices.Concat(
	emptySnapshot(func(Context) bool { return true }, session.Open{}, session.Restore{}),
	emptySnapshot(isOccasional),
	emptySnapshot(func(c Context) bool { return isOccasional(c) && c.HasFolder && !c.SkipsRestore },
		session.Restart{Restores: true}),
)

// rare has the snapshots that raft restores only in unusual circumstances.
var rare = []*Check{
	backup(func(s Script, restore Ops) Ops { return s.endsWith(s.Apply(s.Cut, len(s.Entries)), restore) }),
	// The later entries write their state again, but meet what no snapshot shows, such as a stale cache.
	backup(func(s Script, restore Ops) Ops {
		return s.endsWith(s.prepare(s.Cut, len(s.Entries)), restore, s.proposedAgain().Apply(s.Cut, len(s.Entries)))
	}),
	readError(0),
	readError(50),
	{
		Name: "failed Restore", Accept: accept.FailedRestore, Stage: Snapshots,
		When: isOccasional, Needs: func(s Script) bool { return s.nextCommand(0) < s.Lag },
		Base: endsLagging(), Other: endsLagging(session.FailedRead{Percent: 50}),
		// The leader sends its snapshot again, and a machine may note the error until then.
		Traits: []policy.Fact{policy.Advisory, policy.IgnoresMemory}, IsOneDefect: true,
		Headline: "a Restore that fails changes the state",
		Sides:    [2]string{"before", "after the failure"},
		Advice: "Raft logs the error, and the node serves this state until another snapshot arrives. " +
			"Read into new values, and replace the old ones at the end.", AdvisesFailures: true,
		IfStuck: "the state after a failed Restore could not be read",
	},
}

// isOccasional is for checks that may cost a process.
func isOccasional(c Context) bool { return c.IsEarly || c.HasNewKind || c.InJob%8 == 0 }

// emptySnapshot returns the checks in which operations follow such a snapshot. Raft takes none until a barrier or an
// entry has reached the machine's goroutine. So a machine that takes configurations has had one by then.
func emptySnapshot(when func(Context) bool, then ...session.Op) []*Check {
	plain := Check{
		Name: "empty snapshot", Accept: accept.EmptySnapshot, Stage: Snapshots,
		When:  func(c Context) bool { return when(c) && !c.TakesConfigurations() },
		Needs: func(s Script) bool { return s.nextCommand(0) < s.Cut },
		Base:  Uninterrupted,
		Other: &Run{Ops: func(s Script) Ops {
			n := s.nextCommand(0)
			first := slices.Concat(s.Apply(0, n), Ops{session.RefusableSnapshot{}}, then, s.Apply(n, s.Cut))
			return s.frame(first, s.Apply(s.Cut, len(s.Entries)))
		}},
		Traits:      []policy.Fact{policy.NeedsBarrier, policy.TestsRestore, policy.MemoryWarns},
		ExplainedBy: []string{Restore.Name, "snapshot", restart.Name, restartWithRestore.Name},
		Headline:    "a snapshot before the first command leads to another state",
		Sides:       [2]string{"without that snapshot", "after it"},
		Advice: "Raft can take a snapshot before the first command, if your server calls Barrier or the machine " +
			"takes configurations. Restore must then accept it, or Snapshot must return an error.",
		AdvisesFailures: true,
		IfStuck:         "no snapshot before the first command could be tried",
	}

	configured := plain
	configured.When = func(c Context) bool { return when(c) && c.TakesConfigurations() }
	configured.Needs = func(s Script) bool { return plain.Needs(s) && s.Entries[0].IsConfiguration() }
	return []*Check{&plain, &configured}
}

// backup returns the check for a run that applies a whole log, and then returns to its cut by the given operations.
func backup(run func(s Script, restore Ops) Ops) *Check {
	return &Check{
		Name: "backup", Accept: accept.Backup, Stage: Snapshots,
		When:        func(c Context) bool { return c.CallsRestore || isOccasional(c) },
		Needs:       func(s Script) bool { return s.nextCommand(0) < s.Cut && s.nextCommand(s.Cut) < len(s.Entries) },
		Base:        &Run{Ops: func(s Script) Ops { return run(s, Ops{session.Open{}, session.Restore{}}) }},
		Other:       &Run{Ops: func(s Script) Ops { return run(s, Ops{session.Restore{}}) }},
		Overwrites:  true,
		Traits:      []policy.Fact{policy.NeedsRaftRestore, policy.TestsRestore, policy.MemoryWarns},
		ExplainedBy: []string{Restore.Name, overwrite.Name},
		Headline:    "Restore of a backup into an instance that is ahead of it keeps some of its state",
		Sides:       [2]string{"in a new instance", "in the one that was ahead"},
		Advice: "Raft.Restore gives an old snapshot to running nodes. " +
			"If your server calls it, Restore must discard everything that the machine held.", AdvisesFailures: true,
		IfStuck: "no backup could be restored into a later state",
	}
}

// proposedAgain moves the entries after the cut behind the end of the log. After Raft.Restore, indexes go on rising:
// the snapshot and a no-op take one each.
func (s Script) proposedAgain() Script {
	first, last := s.Entries[s.Cut], s.Entries[len(s.Entries)-1]
	pause := last.AppendedAt.Sub(first.AppendedAt) + time.Millisecond
	return s.WithGap(last.Index+3-first.Index, last.Term-first.Term, pause)
}

// readError returns the check for a Restore that returns nil although a read has failed.
func readError(percent int) *Check {
	intoNew := func(restore session.Op) *Run {
		return &Run{Ops: func(s Script) Ops { return s.endsWith(Ops{session.Open{}, restore}) }}
	}
	return &Check{
		Name: "read error", Accept: accept.ReadError, Stage: Snapshots,
		When: isOccasional, Needs: func(s Script) bool { return s.nextCommand(0) < s.Cut },
		Base: intoNew(session.Restore{}), Other: intoNew(session.FailedRead{Percent: percent, ReturnsNil: true}),
		Traits:   []policy.Fact{policy.TestsRestore, policy.OnlySavedCounts},
		Headline: "Restore returns nil after a failed read, with another state",
		Sides:    [2]string{"from the whole snapshot", "after the failed read"},
		Advice: "Raft then goes on from the snapshot's index. Return each error but io.EOF, also that of " +
			"Scanner.Err, and the one that Decoder.More hides.", AdvisesFailures: true,
		IfStuck: "no Restore with a failing read could be tried",
	}
}

// endsLagging returns the run that ends with some operations on an instance that lags.
func endsLagging(ops ...session.Op) *Run {
	return &Run{Ops: func(s Script) Ops { return s.endsWith(Ops{session.Open{}}, s.prepare(0, s.Lag), ops) }}
}

// endsWith returns a run that takes the snapshot at the cut, and is observed only after further operations.
func (s Script) endsWith(parts ...Ops) Ops {
	return slices.Concat(Ops{session.Open{}}, s.Apply(0, s.Cut), Ops{session.Snapshot{}}, slices.Concat(parts...),
		Ops{session.CaptureEnd, session.FinalSnapshot{}})
}
