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
// claim before the first is approved. A rework edits a history at a random move, and plays the rest of it again.

// edit changes a history. The walk is at the end of the moves before rest. edit plays its own moves, and returns those
// that remain to be played.
type edit func(r *replay, rest []*history) ([]*history, error)

var (
	edits = []edit{(*replay).insertCall, (*replay).insertWait, (*replay).varyCall, (*replay).insertRepeats,
		(*replay).postpone, (*replay).insertSplice, (*replay).maximize}
	editWeights = []int{30, 6, 18, 16, 6, 14, 10}
)

// rework resumes half of the walks by playing the milestone's history with one or two edits.
type rework struct{}

func (rework) apply(w *walker, tn *turn) (bool, error) {
	if tn.from.history == nil || !w.generator.WithProbability(50) {
		return false, nil
	}
	return true, playEdited(w, tn.from.history)
}

func playEdited(w *walker, h *history) error {
	g, r, moves := w.generator, newReplay(w), h.moves()
	r.repairs = generate.Pick(g, []int{0, 100, 100})
	at := g.IntN(len(moves))
	if err := w.rewind(moves[at].older); err != nil {
		return err
	}
	rest := moves[at:]
	for n := generate.Pick(g, []int{1, 1, 2}); n > 0 && len(rest) > 0; n-- {
		var err error
		if rest, err = edits[g.Weighted(editWeights)](r, rest); err != nil {
			return err
		}
		unedited := len(rest)
		if n > 1 && unedited > 0 {
			unedited = g.IntN(unedited)
		}
		if err := r.run(rest[:unedited]); err != nil {
			return err
		}
		rest = rest[unedited:]
	}
	return nil
}

func (r *replay) insertCall(rest []*history) ([]*history, error) {
	w := r.w
	for before, left := w.history, 4; w.history == before && left > 0; left-- {
		if m := w.successRates.nextMethod(); m != nil {
			if _, err := w.attempt(request{method: m}); err != nil {
				return nil, err
			}
		}
	}
	return rest, nil
}

func (r *replay) insertWait(rest []*history) ([]*history, error) {
	w := r.w
	if w.Config.Off.Has(sequence.FaultTime) {
		return r.insertCall(rest)
	}
	return rest, w.wait()
}

// varyCall replaces the next move by a variation of it.
func (r *replay) varyCall(rest []*history) ([]*history, error) {
	w := r.w
	h := rest[0]
	if h.call.target == w.event {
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
			r.twins[h] = w.history
			return rest[1:], err
		}
	}
	return rest, nil
}

// postpone puts the next move after one of the later ones.
func (r *replay) postpone(rest []*history) ([]*history, error) {
	w := r.w
	if len(rest) < 2 {
		return r.insertCall(rest)
	}
	return slices.Insert(slices.Clone(rest[1:]), 1+w.generator.IntN(len(rest)-1), rest[0]), nil
}

func (r *replay) insertSplice(rest []*history) ([]*history, error) {
	return rest, splice(r.w)
}

func (r *replay) insertRepeats(rest []*history) ([]*history, error) { return rest, repeatMoves(r.w) }

// maximize makes the remaining calls move the greatest amounts that they can.
func (r *replay) maximize(rest []*history) ([]*history, error) {
	r.greedy = true
	return rest, nil
}

// splices takes a step of a walk with splice.
type splices struct{}

func (splices) apply(w *walker, _ *turn) (bool, error) {
	if w.history == nil || !w.generator.WithProbability(15) {
		return false, nil
	}
	return true, splice(w)
}

// splice plays the end of another milestone's history, with the walk's own IDs and users. That gives the steps that a
// deep method needs, such as a pledge and a wait before a claim.
func splice(w *walker) error {
	g := w.generator
	other := w.milestones.weighted(w.milestones.byKind[generate.Pick(g, []milestoneKind{kindOutcome, kindPath})],
		func(m *milestone) float64 {
			if !m.short || m.failed || m.history.len() < 2 || m.history.length > 12 {
				return 0
			}
			return m.score / math.Sqrt(float64(20+m.hits))
		})
	if other == nil {
		return nil
	}
	r, own, moves := newReplay(w), w.history.moves(), other.history.moves()
	r.repairs, r.greedy = 100, g.WithProbability(30)
	from := len(moves) - g.LogUniform(1, min(len(moves), 5))
	for i, h := range moves {
		// The earlier moves are played only if the walk has none like them.
		j := slices.IndexFunc(own, func(o *history) bool { return o.call.target == h.call.target })
		if j >= 0 && from > 0 {
			r.twins[h], own = own[j], slices.Delete(own, j, j+1)
		}
		if i >= from || j < 0 {
			if err := r.move(h, r.relinked(h)); err != nil {
				return err
			}
		}
	}
	return nil
}

// repeats takes a step of a walk with repeatMoves.
type repeats struct{}

func (repeats) apply(w *walker, _ *turn) (bool, error) {
	if w.history == nil || !w.generator.WithProbability(8) {
		return false, nil
	}
	return true, repeatMoves(w)
}

// repeatMoves plays an earlier move again, or the last few, or all. Mostly two users change places in them.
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
	r.repairs = generate.Pick(g, []int{0, 100})
	for range generate.Pick(g, []int{1, 1, 1, 1, 1, 2, 4}) {
		before := w.history
		for _, h := range moves {
			again := &history{call: h.call.exchanged(a, b, inArguments), older: h.older}
			if err := r.move(again, r.relinked(again)); err != nil {
				return err
			}
			r.twins[h] = r.twins[again]
		}
		if w.history == before {
			break
		}
	}
	return nil
}

// exchanged returns the call with the users a and b in each other's places as the caller, and optionally in the
// argument.
func (d *draft) exchanged(a, b []byte, inArgument bool) *draft {
	for i, c := range d.decisions {
		if c.class != value.Principal || i > 0 && !inArgument {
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
