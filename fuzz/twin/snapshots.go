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

// This file chooses where to save and what to call afterwards. restore.go and continuation.go judge one such choice.

const (
	// A search saves at the end of a sequence, and at one more place for each callsPerSave calls, up to maxSaves.
	callsPerSave, maxSaves = 4, 16
	// triedLags is the number of earlier states into which it restores the snapshot at the end. The others get one.
	triedLags = 5
	// With each sequence, a raft.FSM also gets smallStates others of up to smallStateCalls calls.
	smallStates, smallStateCalls = 24, 3

	// Equal fields leave only what cannot be compared, so they get few calls.
	callsIfEqual = 6
	// If fields differ, a call may hide that as well as show it, so they get many short continuations. A field that has
	// often differed without effect, such as a cache, gets fewer.
	callsIfDifferent, mostContinuations = 16, 48
)

// Snapshots saves in states of a search's sequence, restores them, and goes on with both sides. generate returns a call
// for the current state of Runner. Snapshots returns the differences that it has not returned before.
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

// saveAfterLatent saves at the end of each sequence that has first shown a latent difference. A field that is rarely written
// would otherwise show its other shapes only with another seed, and need a second paste.
func (c *Checker) saveAfterLatent() error {
	traces := slices.Compact(c.pendingLatentTraces)
	defer func() { c.pendingLatentTraces = traces }() // the untried ones; those that it adds are the same sequences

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
	whole    *run
	random   *rand.Rand
	generate func() sequence.Step
}

// saveAfter restores a snapshot after n calls into a new instance, and into up to lags others.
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

		// Of the sides whose fields are alike, one goes on. It may be a lagging one, with what cannot be compared.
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

	if continuations == 0 && n < len(s.whole.calls) && s.random.IntN(callsPerSave) > 0 {
		return nil
	}
	err = s.runContinuation(saved, sides, s.continuation(n, callsIfEqual, true))
	for i := 0; i < continuations && err == nil && !s.violated() && !s.ended(); i++ {
		err = s.runContinuation(saved, sides, s.continuation(n, 1+s.random.IntN(callsIfDifferent), false))
	}
	return err
}

// tryOverlaps persists some snapshots late. What is new in a sequence is its end, so the first is there.
func (s *snapshotSearch) tryOverlaps() error {
	for save := len(s.whole.calls); save > 1 && !s.violated() && !s.ended(); save = s.random.IntN(save) {
		if err := s.tryOverlap(s.whole, save, 1+s.random.IntN(min(save-1, maxOverlap))); err != nil {
			return err
		}
	}
	return nil
}

// trySmallStates saves after a few calls on a new instance. A long sequence is hardly ever empty again, and may displace
// the odd value that an encoding loses. Only fields can show a loss here, since no calls follow.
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

// continuationsFor returns the number of continuations that a side deserves.
func (c *Checker) continuationsFor(side *restoredSide) (n int) {
	if !side.differs() {
		return 0
	}
	changes := slices.Clone(side.withoutLatent())
	for _, l := range side.latent { // side.fields has only the first
		changes = append(changes, l.Change)
	}
	for _, change := range changes {
		c.restoreDiffCounts[change.Field]++
		n = max(n, 1+mostContinuations/c.restoreDiffCounts[change.Field])
	}
	return n
}

// continuation returns calls for the state after n calls: those that follow in the sequence if rest is set, and then
// repetitions of its calls and new ones. A repetition asks for what an earlier call has left.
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

// trialVariants returns the ways to call Snapshot and Restore, as trials without places.
func (c *Checker) trialVariants() []trial {
	list := []trial{{}, {saveOrder: 1}, {restoreOrder: 1}}
	if c.Streams {
		list = append(list, trial{shortReads: true})
	}

	// For any other Restore, a delay is the same as a wait after it.
	if c.restoreReadsClock {
		list = append(list, trial{delay: time.Hour + time.Second}, trial{delay: farSkew})
	}
	if c.restoredReadsZone {
		list = append(list, trial{zone: hooks.East}, trial{zone: hooks.West})
	}
	return list
}

// maxExhaustive is the number of calls up to which checkAllSnapshots tries every lagging state. Beyond, it tries those
// whose fields differ after the Restore.
const maxExhaustive = 24

// checkAllSnapshots saves at every place of a sequence, from the last to the first, and plays the rest on both sides.
// It ends early once done reports true.
func (c *Checker) checkAllSnapshots(r *run, done func() bool) error {
	for save := len(r.calls); save >= 0; save-- {
		// A query or a panic leaves the state as it was.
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

// runTrial saves as t says, restores into the states after each of lags calls, and plays the rest of r on both sides.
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

// afterSnapshot are the settings of both sides. Snapshot and Restore draw random numbers, which must not move later
// ones.
var afterSnapshot = hooks.Settings{Mode: hooks.Pinned, Source: hooks.MapOrder}

func (c *Checker) snapshotKey(detail string) runner.Key {
	return runner.NewKey(sequence.ProblemSnapshots, c.Name, detail)
}
