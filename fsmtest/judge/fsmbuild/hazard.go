package fsmbuild

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// findHazards looks for code that only fails together with the server. It needs the results of findServerFacts.
func (b *Built) findHazards(in *gobuild.Inspection) {
	b.Program.RemovesFolders = slices.ContainsFunc(in.Appliers, (*raftfsm.Machine).RemovesFolders)

	if !b.Program.SkipsRestoreOnStart.Counts() {
		for _, m := range in.Appliers {
			b.Caveats = ordered.Add(b.Caveats, m.LockedStarts()...)
		}
	}
}
