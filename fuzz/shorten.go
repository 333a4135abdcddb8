package fuzz

import "github.com/lockstep-raft/lockstep/fuzz/runner"

// shorteningDivisor limits the work for shortening histories to all work divided by this number.
const shorteningDivisor = 8

// shortener is the heuristic of a walk (see walk.go) that minimizes a milestone, as a fuzzer trims a seed. A milestone
// is a saved state with the history of moves that led to it, and the shortener removes the moves that are not needed to
// reach it. IDs stay small in the result, and its mutations (see historyMutator) are few enough to try.
type shortener struct {
	// work is the work that shortening has taken so far.
	work uint64
}

func (s *shortener) apply(w *walker, sc *stageContext) (bool, error) {
	affordable := s.work < w.Work/shorteningDivisor
	if sc.from.shortened || (!sc.urgent && !affordable) {
		return false, nil
	}
	before := w.Work
	err := s.shorten(w, sc.from)
	s.work += w.Work - before
	return true, err
}

// shorten tries to remove the moves of m's history, from the last to the first. Whenever the remaining moves reach m
// again, milestones.recordHit stores the shorter history in m.
func (s *shortener) shorten(w *walker, m *milestone) error {
	m.shortened = true
	w.milestones.beingShortened = m
	w.replaying = true
	defer func() {
		w.milestones.beingShortened = nil
		w.replaying = false
	}()

	moves := m.history.moves()
	err := w.replayTo(nil)
	defer w.setChecks(checkNovel)()
	before := make([]*runner.State, len(moves)) // the state before each move
	for i, h := range moves {
		before[i] = new(w.Save())
		defer w.hold(before[i])()
		if err == nil && h != m.history {
			err = w.steps(h.trace.Since(min(w.Trace.Len(), h.trace.Len())))
		}
	}

	// Try without moves[start:end]. After each removal, try to remove twice as many moves.
	for end, n := len(moves), 1; err == nil && end > 0; {
		start := max(end-n, 0)
		if end == len(moves) && m.call == nil {
			end-- // the last move is the milestone itself
			continue
		}
		if err = w.returnTo(before[start], moves[start].older); err == nil {
			w.milestones.foundShorter = false
			err = s.reachAgain(w, m, moves[end:])
		}
		switch {
		case w.milestones.foundShorter:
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

// reachAgain plays moves, and stops if one fails. If m is an error, it then makes the failing call of m, which is not
// part of its history.
func (*shortener) reachAgain(w *walker, m *milestone, moves []*history) error {
	r := newReplay(w)
	for i, h := range moves {
		if w.checks = checkAlways; i < len(moves)-2 {
			w.checks = checkNovel
		}
		if err := r.move(h, r.relinked(h)); err != nil || r.counterparts[h] == nil {
			return err
		}
	}
	if m.call == nil || w.milestones.foundShorter {
		return nil
	}
	call := r.relinked(&history{call: m.call, older: m.history})
	_, err := w.play(call)
	return err
}
