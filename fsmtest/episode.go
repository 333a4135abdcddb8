package fsmtest

import (
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// commonEpisode adds a randomly chosen fault episode for member n, from the kinds that expose the most bugs.
func (b *scenarioBuilder) commonEpisode(n int) {
	switch b.r.IntN(12) {
	case 0, 1, 2, 3, 4:
		b.forceSnapshotInstall(n)
	case 5:
		b.add(step{kind: inject, fault: &plan.Fault{Kind: plan.Crash, Nodes: plan.Named(plan.All), Power: plan.Lost, For: longOutage}})
	default:
		b.episode(oneOf(b.r, plan.Clock, plan.Clock, plan.Crash, plan.CrashIn, plan.Transfer, plan.Members), n)
	}
}

// episode adds the steps for one fault of the given kind on member n: its start, the steps that make it take effect,
// and its end.
func (b *scenarioBuilder) episode(kind plan.Kind, n int) {
	f := b.fault(kind, n)
	switch kind {
	case plan.Transfer, plan.Rolling:
		b.add(step{kind: inject, fault: f})
	case plan.Clock:
		b.jump(f, n)
	case plan.StaleInstall:
		b.awaitSnapshotInstall(n)
		b.commands(4)
		b.add(step{kind: inject, fault: f})
	default:
		b.add(step{kind: inject, fault: f})
		b.provoke(f, n)
		b.add(step{kind: heal, fault: f})
	}
}

// fault returns a fault of the given kind for member n, with generated parameters. Some network faults apply to all
// links of the cluster instead.
func (b *scenarioBuilder) fault(kind plan.Kind, n int) *plan.Fault {
	f, all := &plan.Fault{Kind: kind, Nodes: plan.Listed(n)}, plan.Named(plan.All)
	if spec, _ := plan.SpecOf(kind); len(spec.Modes) > 0 {
		f.Mode = oneOf(b.r, spec.Modes...)
	}
	switch kind {
	case plan.Delay:
		f.Nodes, f.To, f.Delay, f.Jitter = all, all, 20*time.Millisecond, 100*time.Millisecond
	case plan.Loss:
		f.Nodes, f.To, f.Rate = all, all, 0.1
	case plan.Duplicate, plan.Reorder:
		f.Nodes, f.To, f.Rate, f.Delay = all, all, 0.3, 200*time.Millisecond
	case plan.SlowLink:
		f.Nodes, f.To, f.Bytes = all, all, 4096
	case plan.Cut:
		f.To = plan.Named(plan.Others)
	case plan.Ring:
		f.Nodes = plan.Target{}
	case plan.Bridge:
		// Make a follower the bridge. With the leader, the fault would only cut links between followers, which carry no
		// traffic.
		f.Nodes = plan.Named(plan.Follower)
	case plan.Swizzle:
		f.Gap = electionTimeout / 2
	case plan.TruncatedInstall, plan.FullDisk:
		f.Bytes = 1 + b.r.IntN(16)
	case plan.SlowInstall:
		f.Bytes = 256
	case plan.Crash, plan.CrashIn:
		f.Power = oneOf(b.r, plan.Kept, plan.Lost, plan.Torn)
		if f.Mode == plan.InAppend {
			f.After = b.r.IntN(3)
		}
	case plan.Rolling:
		f.Nodes, f.Gap, f.Shift = plan.Target{}, electionTimeout/2, 1
	case plan.Clock:
		f.Mode, f.Skew = plan.Jump, clockJump
	case plan.DiskError:
		f.Op = oneOf(b.r, plan.OpCheckpoint, plan.OpCheckpoint, plan.OpAppend, plan.OpTruncate, plan.OpVote)
	case plan.FsyncError:
		// Never drop a sync silently: the disk would lose acknowledged data, which raft cannot tolerate.
		f.Mode = oneOf(b.r, plan.Once, plan.Always)
	case plan.SlowDisk:
		f.Delay = 40 * time.Millisecond
	case plan.Wipe:
		f.Mode = plan.Careful // an abrupt wipe may lose acknowledged entries
	case plan.Transfer:
		f.Nodes, f.To = plan.Target{}, plan.Named(plan.Follower)
	}
	return f
}

// provoke adds the steps that make the fault f on member n take effect, such as a snapshot transfer for a fault that
// strikes during one.
func (b *scenarioBuilder) provoke(f *plan.Fault, n int) {
	switch {
	case f.Kind == plan.DuplicateInstall, f.Kind == plan.TruncatedInstall, f.Kind == plan.SlowInstall, f.Mode == plan.InInstall, f.Mode == plan.InRestore:
		b.awaitSnapshotInstall(n)
		return
	case f.Mode == plan.InVote, f.Op == plan.OpVote:
		b.episode(plan.Transfer, n)
	case f.Mode == plan.InCompact, f.Op == plan.OpTruncate:
		// Compaction needs two snapshots, since the log is kept back to the older one.
		b.add(step{kind: snapshot, member: n})
	case f.Kind == plan.FullDisk, f.Kind == plan.FsyncError:
		// Take the snapshot before any command: the first failed log write stops the replica, and Persist would never
		// see the fault.
		b.add(step{kind: snapshot, member: n})
	}
	b.commands(4)
	b.add(step{kind: wait, gap: oneOf(b.r, electionTimeout/4, 2*electionTimeout)}, step{kind: snapshot, member: n})
	b.commands(4)
}

// jump adds the clock jump f on member n, unless the scenario already has one. There is at most one, because each takes
// a minute of simulated heartbeats.
func (b *scenarioBuilder) jump(f *plan.Fault, n int) {
	if b.jumped {
		return
	}
	b.jumped = true
	// Restart the member from a snapshot, to expose a Restore that uses the clock.
	kill := b.fault(plan.Kill, n)
	b.add(step{kind: wait, gap: electionTimeout / 4}, step{kind: snapshot, member: n}, step{kind: inject, fault: kill}, step{kind: heal, fault: kill})
	b.commands(2)
	b.add(step{kind: inject, fault: f})
	b.commands(4)
	// Wait out the jump, or the next fault might stop the machine before it has seen the new time.
	b.add(step{kind: wait, gap: f.Skew})
}

// awaitSnapshotInstall adds steps that make the leader send member n a snapshot, and a step that waits for the
// transfer.
func (b *scenarioBuilder) awaitSnapshotInstall(n int) {
	b.forceSnapshotInstall(n)
	b.add(step{kind: wait, gap: 2 * electionTimeout})
}

// forceSnapshotInstall adds steps that partition member n until the others have compacted away the log entries that it
// missed, so that the leader must send it a snapshot. Member n may still be writing a snapshot of its own at that time.
func (b *scenarioBuilder) forceSnapshotInstall(n int) {
	if b.r.IntN(3) > 0 {
		slow := b.fault(plan.SlowDisk, n)
		b.add(step{kind: inject, fault: slow}, step{kind: snapshot, member: n})
		defer b.add(step{kind: heal, fault: slow})
		b.commands(6)
	} else {
		b.add(step{kind: snapshot, member: n})
	}
	cut := &plan.Fault{Kind: plan.Partition, Nodes: plan.Listed(n)}
	b.add(step{kind: inject, fault: cut})
	for range 3 {
		b.commands(4)
		for other := 1; other <= b.replicas; other++ {
			if other != n {
				b.add(step{kind: snapshot, member: other})
			}
		}
	}
	b.add(step{kind: heal, fault: cut})
}
