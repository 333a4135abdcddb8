package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// restartTrials returns the trials that restart a machine on its own disk.
func (rn *runner) restartTrials(s script) []*trial {
	withoutSnapshot := &trial{check: restartChecks[0], problem: Snapshots, acceptedAs: accept.Restart,
		headline: "a restart on its own disk leaves the machine different from one that kept running"}
	withSnapshot := &trial{check: restartChecks[1], problem: Snapshots, acceptedAs: accept.Restart,
		sameAs:   []*check{restoreCheck, overwriteCheck},
		headline: "Restore at a restart on its own disk does not bring the machine back to its snapshot"}

	// With this option, raft applies the entries after the newest snapshot to what the disk holds.
	if rn.program.SkipsRestoreOnStart && rn.keepsStateOnDisk(s) {
		withSnapshot = &trial{problem: Snapshots, acceptedAs: accept.Restart,
			headline: withoutSnapshot.headline, reapplies: true,
			sameAs: []*check{restartChecks[0]},
			check: &check{name: skippedRestoreName, other: variant{atCut: restartedWithoutRestore}, snapshots: true,
				sides: restartChecks[0].sides,
				reason: "With NoSnapshotRestoreOnStart, raft applies the entries after the newest snapshot again at " +
					"each start. The disk must hold all earlier ones, and Apply must skip the later ones that it holds."}}
	}
	return []*trial{withoutSnapshot, withSnapshot}
}

// keepsStateOnDisk reports whether the machine has ever come up with data after a restart. A server may set
// NoSnapshotRestoreOnStart only when it trusts its disk, and start empty otherwise. That errs towards a pass for one
// that always sets it and always starts empty, so the verdict says so.
func (rn *runner) keepsStateOnDisk(s script) bool {
	rn.hasKeptState = rn.hasKeptState || rn.restartsWithData(s)
	return rn.hasKeptState
}

// restartsWithData reports whether a machine that has applied a script has data after a restart, before any entry.
func (rn *runner) restartsWithData(s script) bool {
	var empty []byte
	if rn.hasUnreadState() {
		empty = rn.emptySnapshot().finalSnapshot
	}

	rn.begin(settings{})
	h := rn.newHost()
	defer h.close()
	r := rn.replica(h, variant{}, len(s.entries))
	r.feed(s.entries, 0, len(s.entries))
	r = r.reopen(h)

	state := r.captureState()
	isData := func(d image.Difference) bool { return !rn.own.has(d) && !d.Scalar }
	return state != nil && slices.ContainsFunc(image.Distinct(rn.empty, state), isData) ||
		empty != nil && len(r.save()) > len(empty)+lengthSlack
}

// restartedWithoutRestore is like restartedWithSnapshot, but does not restore the snapshot.
func restartedWithoutRestore(r *replica, h *host, s script) *replica {
	r.save()
	r.feed(s.entries, s.cut, s.late)
	return r.reopen(h)
}
