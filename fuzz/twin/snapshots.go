package twin

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// This file has the check of snapshots. It chooses the trials: where to call Snapshot, into which states to restore,
// and which calls follow. restore.go and continuation.go judge one trial.

const (
	// callsPerSave is the number of calls in a search's sequence for each snapshot besides the one at its end.
	callsPerSave = 4
	// maxSaves limits those further snapshots.
	maxSaves = 16
	// triedLags is the number of lagging states into which the snapshot at the end is restored. The other snapshots get
	// one.
	triedLags = 5
	// smallStates is the number of short sequences that a raft.FSM gets with each sequence (see trySmallStates).
	smallStates = 24
	// smallStateCalls limits the calls of such a short sequence.
	smallStateCalls = 3

	// callsIfEqual is the length of the first continuation, and of the only one if all fields are equal. It is short,
	// since only the parts of the state that cannot be compared may then differ.
	callsIfEqual = 6
	// callsIfDifferent limits the length of each further continuation if fields differ. A call may hide a difference as
	// well as show it, so there are many short continuations.
	callsIfDifferent = 16
	// mostContinuations is about the number of those continuations when a field first differs. A field that has often
	// differed without effect, such as a cache, gets fewer.
	mostContinuations = 48
)

// Snapshots takes snapshots at some positions of a search's sequence, restores them, and continues on both sides.
// generate returns a step for the current state of c.Runner. Snapshots returns the differences that it has not returned
// before.
func (c *Checker) Snapshots(t *sequence.Trace, random *rand.Rand, generate func() sequence.Step) ([]Finding, error) {
	return c.findNew(func() error {
		r, err := c.recordSearched(t)
		if err != nil {
			return err
		}

		s := snapshotSearch{Checker: c, whole: r, random: random, generate: generate}
		n := len(r.calls)
		err = s.saveAfter(n, triedLags)
		for _, save := range random.Perm(n)[:min(n, 1+n/callsPerSave, maxSaves)] {
			if err != nil || c.violated() || c.ended() {
				break
			}
			err = s.saveAfter(save, 1)
		}

		if err != nil || !c.isFSM {
			return err
		}
		if err := s.tryOverlaps(); err != nil {
			return err
		}
		if err := s.trySmallStates(); err != nil {
			return err
		}
		return c.saveAfterLatent()
	})
}

// saveAfterLatent tries a snapshot at the end of each sequence that was the first to show a latent difference. A field
// that is rarely written would otherwise show its other shapes only with another seed, and the user would have to add
// directives a second time.
func (c *Checker) saveAfterLatent() error {
	traces := slices.Compact(c.pendingLatentTraces)

	// Only the untried sequences stay pending. Those that the trials add meanwhile are the same sequences again.
	defer func() { c.pendingLatentTraces = traces }()

	for ; len(traces) > 0 && !c.violated() && !c.ended(); traces = traces[1:] {
		r, err := c.record(traces[0].Steps())
		if n := len(r.calls); err == nil && n > 0 {
			err = c.runTrial(r, trial{save: n}, []int{0, n})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// snapshotSearch tries the snapshots of one sequence.
type snapshotSearch struct {
	*Checker
	// whole is the original's run of the sequence.
	whole  *run
	random *rand.Rand
	// generate returns a step for the current state of the original's machine.
	generate func() sequence.Step
}

// saveAfter takes a snapshot after n calls in a random trial variant. It restores the snapshot into a new instance and
// into up to lags lagging ones, and runs continuations on them.
func (s *snapshotSearch) saveAfter(n, lags int) error {
	defer s.original.mark()()
	base := s.trialVariants()[s.random.IntN(len(s.trialVariants()))]
	base.save = n
	if base.zone != 0 {
		lags = 0
	}
	saved, err := s.save(s.whole, base)
	if saved == nil {
		return err
	}

	var sides []*restoredSide
	var fresh *restoredSide
	continuations := 0
	for i := 0; i <= min(lags, n); i++ {
		t := base
		if i > 0 {
			t.lag = 1 + s.random.IntN(n)
		}
		side, err := s.restore(saved, t, fresh)
		if side == nil {
			return err
		}
		if t.lag == 0 {
			fresh = side
		}

		// Of the sides with the same differences, only a random one goes on. It may be a lagging side, whose stale
		// state may lie in a part that cannot be compared.
		alike := slices.IndexFunc(sides, func(old *restoredSide) bool {
			return slices.Equal(old.fields, side.fields) && slices.Equal(old.latent, side.latent)
		})
		if alike < 0 {
			sides = append(sides, side)
			continuations = max(continuations, s.continuationsFor(side))
		} else if s.random.IntN(i+1) == 0 {
			sides[alike] = side
		}
	}

	// If all fields are equal in the middle of a sequence, only one snapshot in callsPerSave gets a continuation.
	if continuations == 0 && n < len(s.whole.calls) && s.random.IntN(callsPerSave) > 0 {
		return nil
	}
	err = s.runContinuation(saved, sides, s.continuation(n, callsIfEqual, true))
	for i := 0; i < continuations && err == nil && !s.violated() && !s.ended(); i++ {
		err = s.runContinuation(saved, sides, s.continuation(n, 1+s.random.IntN(callsIfDifferent), false))
	}
	return err
}

// tryOverlaps tries some snapshots that are persisted after later calls. The first is at the end of the sequence, which
// is its new part.
func (s *snapshotSearch) tryOverlaps() error {
	for save := len(s.whole.calls); save > 1 && !s.violated() && !s.ended(); save = s.random.IntN(save) {
		if err := s.tryOverlap(s.whole, save, 1+s.random.IntN(min(save-1, maxOverlap))); err != nil {
			return err
		}
	}
	return nil
}

// trySmallStates tries snapshots after a few calls on a new instance. The state of a long sequence is hardly ever empty
// again, and may overwrite the unusual value that an encoding loses. Only fields can show a loss here, since no calls
// follow.
func (s *snapshotSearch) trySmallStates() error {
	for i := 0; i < smallStates && !s.violated() && !s.ended(); i++ {
		r := s.whole.prefix(0)
		err := s.extend(r, hooks.Settings{}, s.continuation(len(s.whole.calls), 1+i%smallStateCalls, false))
		if n := len(r.calls); err == nil && n > 0 {
			err = s.runTrial(r, trial{save: n}, slices.Compact([]int{0, n - 1}))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// continuationsFor counts the differing fields of side in c.restoreDiffCounts, and returns the number of further
// continuations for it. The field that has differed least often decides.
func (c *Checker) continuationsFor(side *restoredSide) (n int) {
	if !side.differs() {
		return 0
	}
	changes := slices.Clone(side.withoutLatent())
	for _, l := range side.latent { // side.fields has only the first few
		changes = append(changes, l.Change)
	}
	for _, change := range changes {
		c.restoreDiffCounts[change.Field]++
		n = max(n, 1+mostContinuations/c.restoreDiffCounts[change.Field])
	}
	return n
}

// continuation returns the steps to apply after n calls. If rest is set, they begin with up to length calls that follow
// in the sequence. Then come up to length steps that are generated, or that repeat an earlier call. A repetition is
// likely to read what the earlier call has stored.
func (s *snapshotSearch) continuation(n, length int, rest bool) func(func(sequence.Step) bool) {
	calls := s.whole.calls
	return func(yield func(sequence.Step) bool) {
		if rest {
			for _, step := range s.whole.traceUntil(min(len(calls), n+length)).Since(s.whole.traceUntil(n).Len()) {
				if !yield(step) {
					return
				}
			}
		}

		for range length {
			step := s.generate()
			switch {
			case n > 0 && s.random.IntN(3) == 0:
				step = calls[s.random.IntN(n)].trace.Step
				step.Label, step.Times = 0, 0
			case step.Action != sequence.Wait && (step.Action != sequence.Call || step.Canister != s.Name):
				continue
			}
			if !yield(step) {
				return
			}
		}
	}
}

// trialVariants returns the ways to call Snapshot and Restore, as trials whose save and lag are not set yet.
func (c *Checker) trialVariants() []trial {
	list := []trial{{}, {saveOrder: 1}, {restoreOrder: 1}}
	if c.Streams {
		list = append(list, trial{shortReads: true})
	}

	// Unless Restore reads the clock, a delay is the same as a wait after it.
	if c.restoreReadsClock {
		list = append(list, trial{delay: time.Hour + time.Second}, trial{delay: farSkew})
	}
	if c.restoredReadsZone {
		list = append(list, trial{zone: hooks.East}, trial{zone: hooks.West})
	}
	return list
}

// maxExhaustive is the number of lagging states up to which runTrial continues on all of them. If there are more, it
// continues only on the new instance and on the sides whose fields differ after Restore.
const maxExhaustive = 24

// checkAllSnapshots takes a snapshot at every position of a sequence, from the last to the first, in every trial
// variant, and plays the rest on both sides. A raft.FSM then gets every overlap. It ends early once done reports true.
func (c *Checker) checkAllSnapshots(r *run, done func() bool) error {
	for save := len(r.calls); save >= 0; save-- {
		// Restore goes into a new instance, and into the state after each update. A query or a panic adds no state.
		lags := []int{0}
		for i, k := range r.calls[:save] {
			if !k.query && k.result.Status == fsm.StatusReplied {
				lags = append(lags, i+1)
			}
		}

		for i := 0; i < len(c.trialVariants()); i++ { // the first Restore may add to them
			t := c.trialVariants()[i]
			t.save = save
			if err := c.runTrial(r, t, lags); err != nil || done() || c.ended() {
				return err
			}
		}
	}

	for save := len(r.calls); c.isFSM && save > 1; save-- {
		for overlap := 1; overlap <= maxOverlap; overlap++ {
			if err := c.tryOverlap(r, save, overlap); err != nil || done() || c.ended() {
				return err
			}
		}
	}
	return nil
}

// runTrial takes the snapshot of t, and restores it once for each number in lags, into the state after that many calls.
// It then plays the rest of r on the original and the restored sides.
func (c *Checker) runTrial(r *run, t trial, lags []int) error {
	defer c.original.mark()()
	saved, err := c.save(r, t)
	if saved == nil {
		return err
	}

	if t.zone != 0 {
		lags = []int{0}
	}
	var sides []*restoredSide
	var fresh *restoredSide
	for _, t.lag = range lags {
		side, err := c.restore(saved, t, fresh)
		if err != nil {
			return err
		}
		if t.lag == 0 {
			fresh = side
		}
		if side != nil && (t.lag == 0 || side.differs() || len(lags) <= maxExhaustive) {
			sides = append(sides, side)
		}
	}

	rest := r.traceUntil(len(r.calls)).Since(r.traceUntil(t.save).Len())
	return c.runContinuation(saved, sides, slices.Values(rest))
}

// afterSnapshot holds the settings of the calls after a snapshot, on both sides. Their random numbers are pinned to the
// call, since the numbers that Snapshot and Restore consume must not shift later ones.
var afterSnapshot = hooks.Settings{Mode: hooks.Pinned, Source: hooks.MapOrder}

func (c *Checker) snapshotKey(detail string) runner.Key {
	return runner.NewKey(sequence.ProblemSnapshots, c.Name, detail)
}
