package walk

import (
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// In the search of an upgrade, walks prefer the changed blocks: the blocks of code that differ between the two
// versions. Merely running such a block seldom shows the change. So a walk gets a preview: both versions apply its log
// and compare their states, and a log with a new difference is proposed to the checks. Only the old version's walks get
// one, since they make the logs that a cluster has before its upgrade.

// maxPreviewCaptures limits the states that a preview compares before the final state.
const maxPreviewCaptures = 8

// UnreachedChanges counts the statements of the changed blocks that no judged log has run, apart from
// blocks that handle errors. All jobs must have ended.
func (f *Frontier) UnreachedChanges() (statements int) {
	for _, n := range f.Changed {
		if b := f.program.Blocks[n]; f.goals[n].judged == NoChecks && !b.HandlesError {
			statements += b.Statements
		}
	}
	return statements
}

func (f *Frontier) isChanged(goal int) bool {
	_, is := slices.BinarySearch(f.Changed, goal)
	return is
}

// noteChanged records the position of the last applied entry for each changed block among the goals that it has
// reached.
func (w *walk) noteChanged(goals []int) {
	at := len(w.applied) - 1
	for _, goal := range goals {
		if w.Frontier.isChanged(goal) && !w.applied[at].IsConfiguration() {
			if w.positionsByBlock[goal] == nil {
				w.changedBlocks = append(w.changedBlocks, goal)
			}
			w.positionsByBlock[goal] = append(w.positionsByBlock[goal], at)
		}
	}
}

// randomChangedEntry returns the position of an entry that has run a changed block. It chooses the block first, so a
// rare block has the same chance as a block that every entry runs. The walk must have reached a changed block.
func (w *walk) randomChangedEntry(random *rand.Rand) int {
	positions := w.positionsByBlock[w.changedBlocks[random.IntN(len(w.changedBlocks))]]
	return positions[random.IntN(len(positions))]
}

// preview passes the log of a finished walk to Explorer.Preview. States are compared at the end, and also right after
// changed code, since a later entry may erase the effect of the change.
func (w *walk) preview(random *rand.Rand) {
	if session.Commands(w.applied) == 0 {
		return
	}

	captures := map[int]bool{len(w.applied) - 1: true}
	for n := 0; n < maxPreviewCaptures && w.changedBlocks != nil; n++ {
		captures[w.randomChangedEntry(random)] = true
	}

	// Each version creates a machine, replays the log, and reads its state at each capture.
	const versions = 2
	w.work += versions * (machineWork + len(w.applied)/replaysPerWork + 2*len(captures))

	// Preview returns false if either version has crashed, hung or run out of memory. This job then makes no more
	// previews, since each further hang would cost seconds.
	if !w.Preview(TimedLog{Entries: w.applied, Clock: w.Clock}, captures) {
		w.Preview = nil
	}
}

// CountDifference counts a difference that a preview has shown, and returns how often its key has been seen.
func (f *Frontier) CountDifference(key string) (n int) {
	f.update(func() {
		f.seenCounts[key]++
		n = f.seenCounts[key]
	})
	return n
}

// AddDifference queues a log that ends with a new difference between the versions. The queue, f.suspects, has the logs
// with a sign of a possible violation, which wait for the checks. This log goes first, since a difference is a stronger
// sign than the others, such as an entry that reads the clock.
func (f *Frontier) AddDifference(log TimedLog) {
	f.update(func() { f.suspects = slices.Insert(f.suspects, 0, log) })
}
