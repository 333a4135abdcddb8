package fsmbuild

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// findHazards looks for code that is harmless in the machine alone, but can harm a real server. An Apply that removes
// folders enables a check of replays. A server that calls NewRaft while it holds a lock which Restore takes becomes a
// caveat. findServerFacts must have run.
func (b *Built) findHazards(in *gobuild.Inspection) {
	b.Program.RemovesFolders = slices.ContainsFunc(in.Appliers, (*raftfsm.Machine).RemovesFolders)

	// With NoSnapshotRestoreOnStart, NewRaft does not call Restore.
	if !b.Program.SkipsRestoreOnStart.Counts() {
		for _, m := range in.Appliers {
			b.Caveats = ordered.Add(b.Caveats, m.LockedStarts()...)
		}
	}
}
