package check

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Crash and DiskError are the templates of the checks that inject a Fault. They are not in All, since they lack their
// runs: Plan.Check adds the runs for one fault.
var (
	Crash = Check{
		Name: "crash", Accept: accept.Crash,
		Traits:      []policy.Fact{policy.AfterFault, policy.AfterKill},
		ExplainedBy: faultExplanations,
		Headline:    "the machine differs from one that kept running",
		Sides:       [2]string{"without a crash", "after it"},
		Advice: "A clean restart there does no harm. Make the changes of one call atomic, together with the index " +
			"of its entry, or repair them at the start.", AdvisesFailures: true,
	}
	DiskError = Check{
		Name: "disk error", Accept: accept.DiskError, IsOneDefect: true,
		Traits:      []policy.Fact{policy.AfterFault, policy.AfterFailedWrite},
		ExplainedBy: faultExplanations,
		// Only a failed property, start or Restore counts. At any other failure, the machine has merely stopped a
		// little after the failed write.
		Reports: func(f *session.Failure) bool {
			return f.IsProperty() || f.Is(session.StartFailed, session.Error, session.Panic) && !f.HasHung() &&
				(f.Op == protocol.New || f.Op == protocol.Restore)
		},
		Headline: "the machine goes on with another state",
		Sides:    [2]string{"without the error", "after it"},
		Advice: "The other replicas had no such error, and no client reads a follower's reply. " +
			"Stop the process, or finish the write. A part of it may be stored: write only the rest, or truncate first.",
		AdvisesFailures: true,
	}
)

// TwoRestarts restarts the machine cleanly after Script.LaggingAt entries, and again at the end of the log. The runs of
// Plan.Controls do the same, so this check is only for a log in which such a run has failed, and for a saved violation.
var TwoRestarts = &Check{
	Name: restart.Name, Accept: accept.Restart, Stage: Snapshots,
	Base: &Run{Ops: func(s Script) Ops { return s.wholeRun(s.Apply(0, len(s.Entries)), nil) }},
	Other: &Run{Ops: func(s Script) Ops {
		restartAt := func(n int) Ops { return append(Ops{session.Recover{}}, s.applySilently(0, n)...) }
		end := len(s.Entries)
		return s.wholeRun(slices.Concat(s.Apply(0, s.LaggingAt), restartAt(s.LaggingAt), s.Apply(s.LaggingAt, end),
			restartAt(end)), nil)
	}},
	Reports:     func(f *session.Failure) bool { return !f.HasHung() }, // Recover gives a slow start little time
	Traits:      []policy.Fact{policy.TestsRestore, policy.IgnoresMemory},
	ExplainedBy: twinNames(session.InApply),
	Headline:    "two restarts on its own disk leave the machine different from one that kept running",
	Sides:       [2]string{"without a restart", "after them"},
	Advice: "Raft applies the earlier steps again after each restart. A start must leave files from which the " +
		"next one can go on.", AdvisesFailures: true,
}

// faultExplanations has the Names of the checks that find a defect which needs no fault to show.
var faultExplanations = append(twinNames(session.InApply), Restore.Name, overwrite.Name, restart.Name,
	restartWithRestore.Name, RestartWithoutRestore.Name)

// Plan is a Fault, with the facts about one machine that its runs need. The runs take the snapshot at Script.SnapshotAt
// only if a command precedes the cut.
type Plan struct {
	Fault
	// SkipsRestore is set if restarts follow NoSnapshotRestoreOnStart.
	SkipsRestore bool
	// HasProperties is set if the machine has properties, which the runs then call at their end.
	HasProperties bool
}

// Check returns the check that compares a machine that suffers the fault with a machine that keeps running.
func (p Plan) Check() *Check {
	c, effect := Crash, session.Kill
	if p.FailsWrite {
		c, effect = DiskError, session.FailWrite
	} else if p.Tears {
		effect = session.TearAndKill
	}
	if p.RestartsLater {
		c.Traits = append(slices.Clip(c.Traits), policy.RestartsLater)
	}

	c.Plan = &p
	c.Needs = p.fits
	c.Base = watchingFiles(func(s Script) Ops {
		return slices.Concat(Ops{session.Open{}}, s.Apply(0, len(s.Entries)), p.observations())
	})
	c.Other = p.run(effect)
	return &c
}

// Controls returns the control runs, which do the same without the fault. A kill becomes a clean stop, in one run after
// the interrupted call and in another before it.
func (p Plan) Controls() []*Run {
	p.At, p.SecondKill = session.Point{}, session.Point{}
	if p.FailsWrite {
		return []*Run{p.run(session.Observe)}
	}
	return []*Run{p.run(session.StopAfter), p.run(session.StopBefore)}
}

// UntilFault returns the run that ends with the interrupted call.
func (p Plan) UntilFault(effect session.Effect) *Run {
	return watchingFiles(func(s Script) Ops { return p.untilFault(s, effect) })
}

// EachBatch returns the run that applies a log in batches of a size, without a fault. It lists each batch's changes of
// files, which are the points at which a fault can strike.
func EachBatch(size int) *Run {
	return watchingFiles(func(s Script) Ops {
		ops := Ops{session.Open{}}
		for at := 0; at+size <= len(s.Entries); at += size {
			ops = append(ops, session.Interrupt{Op: session.Apply{Entries: s.Entries[at : at+size], At: at}})
		}
		return ops
	})
}

// InCleanup returns the run that applies a log, and is killed at a point of the machine's cleanups.
func InCleanup(at session.Point) *Run {
	return watchingFiles(func(s Script) Ops {
		last := session.Interrupt{Op: session.Shutdown{}, At: at, By: session.Kill}
		return slices.Concat(Ops{session.Open{}}, s.Apply(0, len(s.Entries)), Ops{last})
	})
}

// watchingFiles returns a run in a process that reports its changes of files, as session.Interrupt requires.
func watchingFiles(ops func(Script) Ops) *Run {
	return &Run{Ops: ops, WatchesChanges: true}
}

func (s Script) hasCommandBeforeCut() bool { return s.nextCommand(0) < s.SnapshotAt }

// fits is Check.Needs: it reports whether the script's positions suit the call that the fault interrupts.
func (p Plan) fits(s Script) bool {
	switch p.In {
	case InStart:
		return s.DelayedAt == 0
	case InApply:
		return s.SnapshotAt < s.DelayedAt
	case InSnapshot:
		return s.hasCommandBeforeCut() && s.DelayedAt == s.SnapshotAt
	case InInstall:
		return s.hasCommandBeforeCut() && s.DelayedAt == s.SnapshotAt && s.LaggingAt < s.SnapshotAt
	case InShutdown:
		return false
	}
	return true
}

// run returns the whole run with the fault: the log up to the fault, the recovery, and the rest of the log.
func (p Plan) run(effect session.Effect) *Run {
	return watchingFiles(func(s Script) Ops {
		ops := p.untilFault(s, effect)

		// After a failed write, the machine keeps running. After a kill it recovers, and an Interrupt without an effect
		// lists the points for a second kill.
		if recovery := p.recovery(s, s.DelayedAt); p.SecondKill != (session.Point{}) {
			ops = append(ops, session.Interrupt{Op: recovery, At: p.SecondKill, By: session.Kill}, recovery)
		} else if !p.FailsWrite {
			ops = append(ops, session.Interrupt{Op: recovery})
		}

		ops = append(ops, s.Apply(s.DelayedAt, len(s.Entries))...)
		if p.RestartsLater {
			ops = append(ops, p.recovery(s, len(s.Entries)))
		}
		return append(ops, p.observations()...)
	})
}

// untilFault returns the operations up to the interrupted call, which is the last of them.
func (p Plan) untilFault(s Script, effect session.Effect) Ops {
	// upTo applies n entries, with the snapshot at the cut. InSnapshot gets that earlier snapshot only if LaggingAt is
	// set.
	upTo := func(n int) Ops {
		ops := append(Ops{session.Open{}}, s.Apply(0, s.SnapshotAt)...)
		if s.hasCommandBeforeCut() && (p.In != InSnapshot || s.LaggingAt > 0) {
			ops = append(ops, session.Snapshot{})
		}
		return append(ops, s.Apply(s.SnapshotAt, n)...)
	}

	var before Ops
	var call session.Op
	switch p.In {
	case InStart:
		call = session.Open{}
	case InApply:
		first := max(s.SnapshotAt, s.DelayedAt-max(1, p.Batch))
		before, call = upTo(first), session.Apply{Entries: s.Entries[first:s.DelayedAt], At: first}
	case InSnapshot:
		before, call = upTo(s.SnapshotAt), session.Snapshot{}
	case InRestart:
		before, call = append(upTo(s.DelayedAt), session.Shutdown{}), p.recovery(s, 0)
	case InInstall: // raft has stored the snapshot before it calls Restore
		before, call = slices.Concat(upTo(s.SnapshotAt), Ops{session.Open{}}, s.applySilently(0, s.LaggingAt)),
			session.Restore{}
	}
	return append(before, session.Interrupt{Op: call, At: p.At, By: effect, PageEnd: p.PageEnd})
}

// recovery returns a restart with n committed entries. After InInstall it restores the snapshot even with SkipsRestore:
// any server must restore a snapshot whose state its disk has never held.
func (p Plan) recovery(s Script, n int) session.Recover {
	op := session.Recover{Log: s.Entries[:n], Cut: s.SnapshotAt, SkipsRestore: p.SkipsRestore && p.In != InInstall}
	if p.Batch > 0 {
		op.Batch = defaultBatch
	}
	return op
}

// observations returns the operations that read the final state. The properties come last, since they may write.
func (p Plan) observations() Ops {
	ops := Ops{session.CaptureEnd, session.FinalSnapshot{}}
	if p.HasProperties {
		ops = append(ops, session.Properties{}, session.Properties{AtRest: true})
	}
	return ops
}
