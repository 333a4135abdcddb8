package fuzzer

// shorten removes the moves from the history of m that m does not need, from the last to the first. IDs stay small in
// the result, and its edits (see rework) are few enough to try.
func (w *walker) shorten(m *milestone) error {
	m.short, w.sought, w.replaying = true, m, true
	defer func() { w.sought, w.replaying, w.nested = nil, false, nil }()
	defer func(before uint64) { w.shortening += w.Work - before }(w.Work)
	moves := m.history.moves()
	err := w.rewind(nil)
	defer w.setChecks(checkNovel)()
	for _, h := range moves { // w.nested[i] becomes the state before move i
		if w.nested = append(w.nested, new(w.Save())); err == nil && h != m.history {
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
		if err = w.goTo(w.nested[start].Trace, w.nested[start]); err == nil {
			w.history, w.reached = moves[start].older, false
			err = w.reachAgain(m, moves[end:])
		}
		switch {
		case w.reached:
			moves, end, n = m.history.moves(), start, 2*n
		case end-start > 1:
			n = 1
		default:
			end, n = start, 1
		}
	}
	m.score = w.scoreOf(m)
	return err
}

// reachAgain plays moves until one fails, and then the call of m that is not part of its history: a query, or a call
// that fails.
func (w *walker) reachAgain(m *milestone, moves []*history) error {
	r := w.newReplay()
	for i, h := range moves {
		if w.checks = checkAlways; i < len(moves)-2 {
			w.checks = checkNovel
		}
		if err := r.move(h, r.relinked(h)); err != nil || r.twins[h] == nil {
			return err
		}
	}
	if m.call == nil || w.reached {
		return nil
	}
	call := r.relinked(&history{call: m.call, older: m.history})
	if call.target.Query {
		return w.observe(call)
	}
	_, err := w.play(call)
	return err
}

// shorteningShare limits the work for shortening histories to this fraction of all work.
const shorteningShare = 8
