package fuzz

import "github.com/lockstep-raft/lockstep/fuzz/runner"

// shorteningShare limits the work for shortening histories to this fraction of all work.
const shorteningShare = 8

// shortener removes the moves from the history of a milestone that it does not need. IDs stay small in the result, and
// its edits (see rework) are few enough to try.
type shortener struct {
	// work is the work that shortening has taken so far.
	work uint64
}

func (s *shortener) apply(w *walker, tn *turn) (bool, error) {
	affordable := s.work < w.Work/shorteningShare
	if tn.from.short || !tn.urgent && !affordable {
		return false, nil
	}
	before := w.Work
	err := s.shorten(w, tn.from)
	s.work += w.Work - before
	return true, err
}

// shorten removes moves from the last to the first.
func (s *shortener) shorten(w *walker, m *milestone) error {
	m.short = true
	w.milestones.sought = m
	w.replaying = true
	defer func() {
		w.milestones.sought = nil
		w.replaying = false
	}()

	moves := m.history.moves()
	err := w.rewind(nil)
	defer w.setChecks(checkNovel)()
	before := make([]*runner.State, len(moves)) // the state before each move
	for i, h := range moves {
		before[i] = new(w.Save())
		defer w.hold(before[i])()
		if err == nil && h != m.history {
			err = w.steps(h.trace.Since(min(w.Trace.Len(), h.trace.Len())))
		}
	}

	// After each removal it tries to remove twice as many moves.
	for end, n := len(moves), 1; err == nil && end > 0; {
		start := max(end-n, 0)
		if end == len(moves) && m.call == nil {
			end-- // the last move is the milestone
			continue
		}
		if err = w.returnTo(before[start], moves[start].older); err == nil {
			w.milestones.reached = false
			err = s.reachAgain(w, m, moves[end:])
		}
		switch {
		case w.milestones.reached:
			moves, end, n = m.history.moves(), start, 2*n
		case end-start > 1:
			n = 1
		default:
			end, n = start, 1
		}
	}

	m.score = w.milestones.scoreOf(m)
	return err
}

// reachAgain plays moves until one fails, and then the failing call of m, which is not part of its history.
func (*shortener) reachAgain(w *walker, m *milestone, moves []*history) error {
	r := newReplay(w)
	for i, h := range moves {
		if w.checks = checkAlways; i < len(moves)-2 {
			w.checks = checkNovel
		}
		if err := r.move(h, r.relinked(h)); err != nil || r.twins[h] == nil {
			return err
		}
	}
	if m.call == nil || w.milestones.reached {
		return nil
	}
	call := r.relinked(&history{call: m.call, older: m.history})
	_, err := w.play(call)
	return err
}
