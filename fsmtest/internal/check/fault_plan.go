package check

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Crash and DiskError lack their runs, which Plan.Check adds. So All does not have them.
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
		// At any other failure, the machine has only stopped a little later.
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

// TwoRestarts has clean ones at Lag and at the end. The controls of faults cover that, so it is only for a log in which
// one of those has failed, and for a saved violation.
var TwoRestarts = &Check{
	Name: restart.Name, Accept: accept.Restart, Stage: Snapshots,
	Base: &Run{Ops: func(s Script) Ops { return s.frame(s.Apply(0, len(s.Entries)), nil) }},
	Other: &Run{Ops: func(s Script) Ops {
		again := func(n int) Ops { return append(Ops{session.Recover{}}, s.prepare(0, n)...) }
		end := len(s.Entries)
		return s.frame(slices.Concat(s.Apply(0, s.Lag), again(s.Lag), s.Apply(s.Lag, end), again(end)), nil)
	}},
	Reports:     func(f *session.Failure) bool { return !f.HasHung() }, // Recover gives a slow start little time
	Traits:      []policy.Fact{policy.TestsRestore, policy.IgnoresMemory},
	ExplainedBy: twinNames(session.InApply),
	Headline:    "two restarts on its own disk leave the machine different from one that kept running",
	Sides:       [2]string{"without a restart", "after them"},
	Advice: "Raft applies the earlier steps again after each restart. A start must leave files from which the " +
		"next one can go on.", AdvisesFailures: true,
}

var faultExplanations = append(twinNames(session.InApply), Restore.Name, overwrite.Name, restart.Name,
	restartWithRestore.Name, RestartWithoutRestore.Name)

// Plan is a Fault for one machine. The script has a snapshot only if commands precede its Cut.
type Plan struct {
	Fault
	// SkipsRestore is as in Context.
	SkipsRestore  bool
	HasProperties bool
}

// Check returns the comparison of a machine that meets the fault with one that keeps running.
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
	c.Base = watched(func(s Script) Ops {
		return slices.Concat(Ops{session.Open{}}, s.Apply(0, len(s.Entries)), p.observations())
	})
	c.Other = p.run(effect)
	return &c
}

// Controls returns the runs that do the same without the fault. A kill becomes a clean stop at either end of its call.
func (p Plan) Controls() []*Run {
	p.At, p.Again = session.Point{}, session.Point{}
	if p.FailsWrite {
		return []*Run{p.run(session.Observe)}
	}
	return []*Run{p.run(session.StopAfter), p.run(session.StopBefore)}
}

// UntilFault returns the run that ends with the interrupted call.
func (p Plan) UntilFault(effect session.Effect) *Run {
	return watched(func(s Script) Ops { return p.untilFault(s, effect) })
}

// EachEntry returns the run that lists the points of each batch of a size.
func EachEntry(size int) *Run {
	return watched(func(s Script) Ops {
		ops := Ops{session.Open{}}
		for at := 0; at+size <= len(s.Entries); at += size {
			ops = append(ops, session.Interrupt{Op: session.Apply{Entries: s.Entries[at : at+size], At: at}})
		}
		return ops
	})
}

// InCleanup returns the run that applies a log, and is killed at a point of the machine's cleanups.
func InCleanup(at session.Point) *Run {
	return watched(func(s Script) Ops {
		last := session.Interrupt{Op: session.Shutdown{}, At: at, By: session.Kill}
		return slices.Concat(Ops{session.Open{}}, s.Apply(0, len(s.Entries)), Ops{last})
	})
}

func watched(ops func(Script) Ops) *Run {
	return &Run{Ops: ops, WatchesChanges: true}
}

func (s Script) hasSnapshot() bool { return s.nextCommand(0) < s.Cut }

func (p Plan) fits(s Script) bool {
	switch p.In {
	case InStart:
		return s.Late == 0
	case InApply:
		return s.Cut < s.Late
	case InSnapshot:
		return s.hasSnapshot() && s.Late == s.Cut
	case InInstall:
		return s.hasSnapshot() && s.Late == s.Cut && s.Lag < s.Cut
	case InShutdown:
		return false
	}
	return true
}

func (p Plan) run(effect session.Effect) *Run {
	return watched(func(s Script) Ops {
		ops := p.untilFault(s, effect)
		if recovery := p.recovery(s, s.Late); p.Again != (session.Point{}) {
			ops = append(ops, session.Interrupt{Op: recovery, At: p.Again, By: session.Kill}, recovery)
		} else if !p.FailsWrite {
			ops = append(ops, session.Interrupt{Op: recovery})
		}

		ops = append(ops, s.Apply(s.Late, len(s.Entries))...)
		if p.RestartsLater {
			ops = append(ops, p.recovery(s, len(s.Entries)))
		}
		return append(ops, p.observations()...)
	})
}

func (p Plan) untilFault(s Script, effect session.Effect) Ops {
	upTo := func(n int) Ops {
		ops := append(Ops{session.Open{}}, s.Apply(0, s.Cut)...)
		if s.hasSnapshot() && (p.In != InSnapshot || s.Lag > 0) {
			ops = append(ops, session.Snapshot{})
		}
		return append(ops, s.Apply(s.Cut, n)...)
	}

	var before Ops
	var call session.Op
	switch p.In {
	case InStart:
		call = session.Open{}
	case InApply:
		first := max(s.Cut, s.Late-max(1, p.Batch))
		before, call = upTo(first), session.Apply{Entries: s.Entries[first:s.Late], At: first}
	case InSnapshot:
		before, call = upTo(s.Cut), session.Snapshot{}
	case InRestart:
		before, call = append(upTo(s.Late), session.Shutdown{}), p.recovery(s, 0)
	case InInstall: // raft has stored the snapshot before it calls Restore
		before, call = slices.Concat(upTo(s.Cut), Ops{session.Open{}}, s.prepare(0, s.Lag)), session.Restore{}
	}
	return append(before, session.Interrupt{Op: call, At: p.At, By: effect, PageEnd: p.PageEnd})
}

// recovery returns a start with n committed entries. Any server must restore a snapshot that its disk has never held.
func (p Plan) recovery(s Script, n int) session.Recover {
	op := session.Recover{Log: s.Entries[:n], Cut: s.Cut, SkipsRestore: p.SkipsRestore && p.In != InInstall}
	if p.Batch > 0 {
		op.Batch = defaultBatch
	}
	return op
}

// observations calls the properties last, since they may write.
func (p Plan) observations() Ops {
	ops := Ops{session.CaptureEnd, session.FinalSnapshot{}}
	if p.HasProperties {
		ops = append(ops, session.Properties{}, session.Properties{AtRest: true})
	}
	return ops
}
