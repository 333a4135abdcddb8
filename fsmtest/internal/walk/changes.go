package walk

import (
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// The walks of an upgrade prefer the blocks that differ between the versions. Running such a block seldom shows the
// change, so both versions preview the old one's walks.

// maxPreviewed limits the states that a preview compares before the last one.
const maxPreviewed = 8

// UnreachedChanges counts the statements of the changed blocks that no judged log has run. All jobs have ended.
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

// noteChanged remembers the last applied entry for each changed block among its goals.
func (w *walk) noteChanged(goals []int) {
	at := len(w.applied) - 1
	for _, goal := range goals {
		if w.Frontier.isChanged(goal) && !w.applied[at].IsConfiguration() {
			if w.inChanged[goal] == nil {
				w.changed = append(w.changed, goal)
			}
			w.inChanged[goal] = append(w.inChanged[goal], at)
		}
	}
}

// someChanged returns the position of an entry that has run a changed block. A rare block has the same chance as one
// that every entry runs. The walk must have reached one.
func (w *walk) someChanged(random *rand.Rand) int {
	positions := w.inChanged[w.changed[random.IntN(len(w.changed))]]
	return positions[random.IntN(len(positions))]
}

// preview gives the log of a walk that has ended to Explorer.Preview. States are compared right after changed code too,
// since a later entry may erase what that has done.
func (w *walk) preview(random *rand.Rand) {
	if session.Commands(w.applied) == 0 {
		return
	}

	captures := map[int]bool{len(w.applied) - 1: true}
	for n := 0; n < maxPreviewed && w.changed != nil; n++ {
		captures[w.someChanged(random)] = true
	}

	const versions = 2
	w.work += versions * (machineWork + len(w.applied)/replaysPerWork + 2*len(captures))
	if !w.Preview(Route{Entries: w.applied, Clock: w.Clock}, captures) {
		w.Preview = nil
	}
}

// CountDifference counts a difference that a preview has shown, and returns how often that has happened.
func (f *Frontier) CountDifference(key string) (n int) {
	f.update(func() {
		f.known[key]++
		n = f.known[key]
	})
	return n
}

// AddDifference takes a log that ends with a new difference between versions. It matters more than a read of the clock.
func (f *Frontier) AddDifference(log Route) {
	f.update(func() { f.suspects = slices.Insert(f.suspects, 0, log) })
}
