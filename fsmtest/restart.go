package fsmtest

import "github.com/lockstep-raft/lockstep/fsmtest/judge/image"

// restartChecks lists the checks that restart a machine on its own data directory. They run only if it has one.
var restartChecks = []*check{
	{
		name:     "restart",
		other:    variant{atCut: restarted},
		headline: "after a restart on its own disk, the machine differs from one that has kept running",
		sides:    [2]string{"without a restart", "after it"},
		reason: "Without a snapshot, raft applies the whole log again at each start. Store the index of the last " +
			"entry with the state and skip entries up to it, or start empty.",
		alwaysExplain: true,
		snapshots:     true,
		restores:      true,
	},
	{
		name:     "restart with a snapshot",
		base:     variant{atCut: restored},
		other:    variant{atCut: restartedWithSnapshot},
		headline: "after a restart on its own disk, Restore does not bring the machine back to its snapshot",
		sides:    [2]string{"restored into a new machine", "restored at a restart"},
		reason: "At each start, raft restores the newest snapshot and applies the entries after it again. " +
			"Restore must replace what the disk holds, the index of the last entry too.",
		alwaysExplain: true,
		snapshots:     true,
		restores:      true,
	},
}

// reopen simulates a restart: it closes r's state machine and opens a new one on the same directory. The returned
// replica records into the same outcome.
func (r *replica) reopen(h *host) *replica {
	next := &replica{runner: r.runner, variant: r.variant, outcome: r.outcome}
	r.callFSM("Open", -1, func() error { next.fsm = r.runner.reopen(h); return nil })
	return next
}

// restarted is a variant.atCut function. It restarts the machine on its own directory and applies the log again from
// the start, as raft does without a snapshot. The responses to the replayed entries are ignored.
func restarted(r *replica, h *host, s script) *replica {
	answers := append([]*image.Image(nil), r.outcome.answers...)
	next := r.reopen(h)
	next.feed(s.entries, 0, s.cut)
	next.outcome.answers = answers
	return next
}

// restartedWithSnapshot is a variant.atCut function. It takes a snapshot, applies some more entries, restarts the
// machine on its own directory, and restores the snapshot.
func restartedWithSnapshot(r *replica, h *host, s script) *replica {
	saved := r.save()
	r.feed(s.entries, s.cut, s.late)
	next := r.reopen(h)
	next.restore(saved)
	return next
}
