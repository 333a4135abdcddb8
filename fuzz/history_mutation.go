package fuzz

import (
	"bytes"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A bug often needs an ordinary sequence with one thing changed in its middle: a new price before a refund, or a second
// claim before the first is approved. So a walk (see walk.go) mutates histories, which are lists of moves: successful
// calls, waits and upgrades. It changes a history at a random move, and plays the remaining moves again.
//
// A history is a linked list, newest first, so a *history is both a list and its newest move. A []*history is a series
// of single moves, oldest first. An event is a move that is no call, such as a wait or an upgrade.
//
// A historyReplay (history.go) plays old moves in a new state, where IDs may differ. Its counterparts map each old move
// to the move that it has become, and relinked returns an old call with the IDs that those counterparts have now. Its
// repairPercent is the chance that a call which now fails is mutated until it succeeds. Otherwise the call is dropped.

// historyMutation changes a history. The walk is at the end of the moves before rest. The mutation plays its own moves,
// and returns the moves that remain to be played.
type historyMutation func(r *historyReplay, rest []*history) ([]*history, error)

var (
	historyMutations = []historyMutation{(*historyReplay).insertCall, (*historyReplay).insertWait,
		(*historyReplay).mutateCall, (*historyReplay).insertRepeats, (*historyReplay).postpone,
		(*historyReplay).insertSplice, (*historyReplay).maximize}
	historyMutationWeights = []int{30, 6, 18, 16, 6, 14, 10}
)

// historyMutator resumes half of the walks that start at a milestone by playing its history with one or two mutations.
type historyMutator struct{}

func (historyMutator) apply(w *walker, sc *stageContext) (bool, error) {
	if sc.from.history == nil || !w.generator.WithProbability(50) {
		return false, nil
	}
	return true, playMutated(w, sc.from.history)
}

// playMutated replays h up to a random move, and plays the remaining moves with one or two mutations.
func playMutated(w *walker, h *history) error {
	g, r, moves := w.generator, newReplay(w), h.moves()
	r.repairPercent = generate.Pick(g, []int{0, 100, 100})
	at := g.IntN(len(moves))
	if err := w.replayTo(moves[at].older); err != nil {
		return err
	}

	rest := moves[at:]
	for n := generate.Pick(g, []int{1, 1, 2}); n > 0 && len(rest) > 0; n-- {
		var err error
		if rest, err = historyMutations[g.Weighted(historyMutationWeights)](r, rest); err != nil {
			return err
		}

		// Leave some moves for the second mutation, if there is one.
		unchanged := len(rest)
		if n > 1 && unchanged > 0 {
			unchanged = g.IntN(unchanged)
		}
		if err := r.run(rest[:unchanged]); err != nil {
			return err
		}
		rest = rest[unchanged:]
	}
	return nil
}

// insertCall adds a successful call of a promising method, if four attempts find one.
func (r *historyReplay) insertCall(rest []*history) ([]*history, error) {
	w := r.w
	for before, left := w.history, 4; w.history == before && left > 0; left-- {
		if m := w.successRates.nextMethod(); m != nil {
			if _, err := w.attempt(attemptRequest{method: m}); err != nil {
				return nil, err
			}
		}
	}
	return rest, nil
}

func (r *historyReplay) insertWait(rest []*history) ([]*history, error) {
	w := r.w
	if w.Config.Off.Has(sequence.FaultTime) {
		return r.insertCall(rest)
	}
	return rest, w.wait()
}

// mutateCall replaces the next move by a mutation that succeeds, if it finds one. An event is replaced by a wait.
func (r *historyReplay) mutateCall(rest []*history) ([]*history, error) {
	w := r.w
	h := rest[0]
	if h.call.target == w.eventMethod {
		return r.insertWait(rest[1:])
	}

	call := r.relinked(h)
	for range 4 {
		d, err := w.drafts.newDraft(call.target, call, nil)
		if err != nil {
			return nil, err
		}
		if d.SameCall(&call.Step) {
			continue
		}
		if ok, err := w.play(d); err != nil || ok {
			r.counterparts[h] = w.history
			return rest[1:], err
		}
	}
	return rest, nil
}

// postpone puts the next move after one of the later ones.
func (r *historyReplay) postpone(rest []*history) ([]*history, error) {
	w := r.w
	if len(rest) < 2 {
		return r.insertCall(rest)
	}
	return slices.Insert(slices.Clone(rest[1:]), 1+w.generator.IntN(len(rest)-1), rest[0]), nil
}

func (r *historyReplay) insertSplice(rest []*history) ([]*history, error) {
	return rest, splice(r.w)
}

func (r *historyReplay) insertRepeats(rest []*history) ([]*history, error) {
	return rest, repeatMoves(r.w)
}

// maximize makes the remaining calls move the greatest amounts that they can.
func (r *historyReplay) maximize(rest []*history) ([]*history, error) {
	r.greedy = true
	return rest, nil
}

// spliceMove sometimes calls splice in place of a walk's next move.
type spliceMove struct{}

func (spliceMove) apply(w *walker, _ *stageContext) (bool, error) {
	if w.history == nil || !w.generator.WithProbability(15) {
		return false, nil
	}
	return true, splice(w)
}

// splice plays the end of another milestone's history, with the walk's own IDs and users. That supplies the moves that
// a deep method needs, such as a pledge and a wait before a claim.
func splice(w *walker) error {
	g := w.generator
	other := w.milestones.pickWeighted(w.milestones.byKind[generate.Pick(g, []milestoneKind{kindOutcome, kindPath})],
		func(m *milestone) float64 {
			if !m.shortened || m.failed || m.history.len() < 2 || m.history.length > 12 {
				return 0
			}
			return m.score / math.Sqrt(float64(20+m.hits))
		})
	if other == nil {
		return nil
	}

	r, own, moves := newReplay(w), w.history.moves(), other.history.moves()
	r.repairPercent, r.greedy = 100, g.WithProbability(30)
	from := len(moves) - g.LogUniform(1, min(len(moves), 5))
	for i, h := range moves {
		// A move before from is played only if the walk has no move of the same method to stand in for it.
		j := slices.IndexFunc(own, func(o *history) bool { return o.call.target == h.call.target })
		if j >= 0 && from > 0 {
			r.counterparts[h], own = own[j], slices.Delete(own, j, j+1)
		}
		if i >= from || j < 0 {
			if err := r.move(h, r.relinked(h)); err != nil {
				return err
			}
		}
	}
	return nil
}

// repetitionMove sometimes calls repeatMoves in place of a walk's next move.
type repetitionMove struct{}

func (repetitionMove) apply(w *walker, _ *stageContext) (bool, error) {
	if w.history == nil || !w.generator.WithProbability(8) {
		return false, nil
	}
	return true, repeatMoves(w)
}

// repeatMoves plays an earlier move again, or the last few. Mostly two users change places in the repeated moves.
func repeatMoves(w *walker) error {
	g, r := w.generator, newReplay(w)
	if w.history == nil {
		return nil
	}

	moves := []*history{w.recentMove()}
	if g.WithProbability(40) {
		moves = w.history.moves()
		moves = moves[max(len(moves)-g.LogUniform(2, 8), 0):]
	}

	a := generate.Pick(g, moves).call.Caller
	b := a
	if a != nil && g.WithProbability(60) {
		b = generate.Pick(g, w.actors)
	}
	inArguments := g.WithProbability(60)
	r.repairPercent = generate.Pick(g, []int{0, 100})

	// Repeat the moves up to four times, while any of them succeeds.
	for range generate.Pick(g, []int{1, 1, 1, 1, 1, 2, 4}) {
		before := w.history
		for _, h := range moves {
			again := &history{call: h.call.withUsersSwapped(a, b, inArguments), older: h.older}
			if err := r.move(again, r.relinked(again)); err != nil {
				return err
			}
			r.counterparts[h] = r.counterparts[again]
		}
		if w.history == before {
			break
		}
	}
	return nil
}

// withUsersSwapped returns the call with the users a and b swapped as the caller, and optionally in the argument.
func (d *callDraft) withUsersSwapped(a, b []byte, inArgument bool) *callDraft {
	for i, c := range d.decisions {
		if c.class != value.Principal || (i > 0 && !inArgument) {
			continue
		}
		switch p := value.Contents(value.Principal, c.encoded); {
		case bytes.Equal(p, a):
			d = d.with(i, value.EncodePrincipal(b))
		case bytes.Equal(p, b):
			d = d.with(i, value.EncodePrincipal(a))
		}
	}
	return d
}
