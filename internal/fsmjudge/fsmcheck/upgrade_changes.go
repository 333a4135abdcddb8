package fsmcheck

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

// The walks of an Upgrade prefer the blocks that differ between the versions. Running such a block seldom shows the
// change, so both versions preview the old one's walks. Like a walk, a preview only proposes logs.

// maxPreviewed limits the states that a preview compares before the last one.
const maxPreviewed = 8

// changedBlocks returns the blocks of p that another version lacks or has another number of, in ascending order.
func changedBlocks(p, other *fsmprogram.Program) (changed []int) {
	if len(p.Blocks) == 0 || len(other.Fingerprints) == 0 {
		return nil
	}

	surplus := map[string]int{}
	for _, f := range p.Fingerprints {
		surplus[f]++
	}
	for _, f := range other.Fingerprints {
		surplus[f]--
	}
	for block, f := range p.Fingerprints {
		if surplus[f] != 0 {
			changed = append(changed, block)
		}
	}
	return changed
}

// unreachedChanges counts the statements of the changed blocks that no judged log has run. All jobs have ended.
func (l *ledger) unreachedChanges() (statements int) {
	for _, n := range l.frontier.changed {
		if b := l.program.Blocks[n]; l.frontier.goals[n].judged == noChecks && !b.HandlesError {
			statements += b.Statements
		}
	}
	return statements
}

func (f *frontier) isChanged(goal int) bool {
	_, is := slices.BinarySearch(f.changed, goal)
	return is
}

// noteChanged remembers the last applied entry for each changed block among its goals.
func (w *walk) noteChanged(goals []int) {
	at := len(w.applied) - 1
	for _, goal := range goals {
		if w.ledger.frontier.isChanged(goal) && !w.applied[at].IsConfiguration() {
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

// preview applies a walk of the old version on both, and proposes it up to its first new difference. It also compares
// the states right after changed code, since a later entry may erase what that has done.
func (p *pair) preview(w *walk, random *rand.Rand) {
	s := script{Entries: w.applied}
	if s.Commands() == 0 {
		return
	}

	captures := map[int]bool{len(s.Entries) - 1: true}
	for n := 0; n < maxPreviewed && w.changed != nil; n++ {
		captures[w.someChanged(random)] = true
	}
	ops := check.Ops{session.Open{}}
	for at := range s.Entries {
		ops = append(ops, s.Apply(at, at+1)...)
		if captures[at] {
			ops = append(ops, session.CaptureEnd)
		}
	}

	runOn := func(v *version) *result {
		w.work += machineWork + len(s.Entries)/replaysPerWork + 2*len(captures)
		v.host.StopIfTainted()
		v.host.Recycle()
		v.job.clock = w.clock
		v.acceptsEntries = true
		defer v.resume()
		return v.execute(settings{mayBeInvalid: true}, ops...)
	}
	old, newer := runOn(p.old), runOn(p.new)
	if old.failure.HasEnded() || newer.failure.HasEnded() { // each further hang would cost seconds
		w.explorer.preview = nil
	}

	if n := p.untilNewDifference(s, captures, old, newer); n > 0 {
		f := p.ledger.frontier
		found := route{entries: s.UpTo(n).Entries, clock: w.clock}
		f.update(func() { f.suspects = slices.Insert(f.suspects, 0, found) }) // it matters more than a read of the clock
	}
}

// untilNewDifference returns the number of entries after which the runs of a preview differ in a new way, or 0.
func (p *pair) untilNewDifference(s script, captures map[int]bool, old, newer *result) int {
	// The first log with a difference may show nothing in a snapshot, so there is a second chance.
	const again = 16
	seen, isNew := map[string]bool{}, false
	note := func(key string) {
		if f := p.ledger.frontier; !seen[key] {
			seen[key] = true
			f.update(func() {
				f.known[key]++
				isNew = isNew || f.known[key] == 1 || f.known[key] == again
			})
		}
	}

	state := 0
	for at, e := range s.Entries {
		a, b := old.Replies[at], newer.Replies[at]
		if a.Value != nil && b.Value != nil && a.IsRejected != b.IsRejected {
			note(fmt.Sprint("outcome ", p.old.kindOf(e, a), a.IsRejected))
		}
		if captures[at] && state < min(len(old.States), len(newer.States)) {
			for _, d := range image.SharedDifferences(old.States[state].Image, newer.States[state].Image) {
				note("state " + areaOf(d))
			}
			state++
		}
		if f := newer.failure; at == len(s.Entries)-1 && f != nil && old.failure == nil {
			note("failure " + f.Method + atClause(f))
		}
		if isNew {
			return at + 1
		}
	}
	return 0
}
