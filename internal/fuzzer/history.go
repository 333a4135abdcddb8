package fuzzer

import (
	"bytes"
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
)

// history is an immutable list of the moves of a walk, newest first. A move is a successful call with the deliveries
// that follow it, or an event (see walker.event).
type history struct {
	call *draft
	// facts are the caller, and the values in the call's argument and reply.
	facts     []value.Fact
	gaps      []gap
	path      uint32 // see coverage
	situation situation
	// trace is the sequence up to the end of the move.
	trace  *sequence.Trace
	older  *history
	length int
}

func (h *history) len() int {
	if h == nil {
		return 0
	}
	return h.length
}

// caller returns the encoded caller of the newest move, or nil.
func (h *history) caller() []byte {
	if h == nil || h.call.Caller == nil {
		return nil
	}
	return value.EncodePrincipal(h.call.Caller)
}

// callers returns the number of users who have called the method of the newest move, up to limit.
func (h *history) callers(limit int) int {
	var users [][]byte
	for o := h; o != nil && len(users) < limit; o = o.older {
		same := func(user []byte) bool { return bytes.Equal(user, o.call.Caller) }
		if o.call.target == h.call.target && !slices.ContainsFunc(users, same) {
			users = append(users, o.call.Caller)
		}
	}
	return len(users)
}

// moves returns the elements of h, oldest first.
func (h *history) moves() []*history {
	moves := make([]*history, h.len())
	for ; h != nil; h = h.older {
		moves[h.length-1] = h
	}
	return moves
}

// recentMove returns a random element of the history, or nil. It prefers recent ones.
func (w *walker) recentMove() *history {
	h := w.history
	if h != nil {
		for range w.generator.LogUniform(1, min(h.length, value.RecentMessages)) - 1 {
			h = h.older
		}
	}
	return h
}

// maxExamples limits methodRecord.examples.
const maxExamples = 12

// extend adds a successful call to the history, and returns the values in its reply.
func (w *walker) extend(t tried) []value.Fact {
	reply := w.Stats.Messages.Facts(t.reply)
	w.history = &history{call: t.call, facts: w.placedFacts(t.call, reply), gaps: t.gaps, path: t.path, trace: w.Trace,
		situation: w.afterCall(t), older: w.history, length: w.history.len() + 1}
	return reply
}

// succeeded adds a successful call to the history, and counts its milestones.
func (w *walker) succeeded(t tried) {
	g, record := w.generator, &w.methods[t.call.target.Center]
	reply := w.extend(t)
	if record.depth == 0 || w.history.length < record.depth {
		record.depth = w.history.length
	}
	if !w.replaying {
		record.successes++
		for _, c := range t.call.decisions {
			if c.class == value.Integer && candid.Integer(c.at.kind, c.encoded).Cmp(big.NewInt(100*trifle)) > 0 {
				c.slot.large = true
			}
		}
		known := func(d *draft) bool { return d.SameCall(&t.call.Step) }
		switch {
		case len(t.call.decisions) == 0 || t.call.isTrifling() || slices.ContainsFunc(record.examples, known):
		case len(record.examples) < maxExamples:
			record.examples = append(record.examples, t.call)
		case g.WithProbability(25):
			record.examples[g.IntN(maxExamples)] = t.call
		}
	}
	for i := range w.methods {
		if m := &w.methods[i]; m.failures > 0 && g.WithProbability(50) {
			m.failures--
		}
	}
	w.reach(t.outcome)
	w.reach(w.milestones.find(kindPath, value.Mix(value.Mix(0, uint64(t.call.target.Center)), uint64(t.path))))
	w.notePair()
	w.notePeaks(t.call, reply)
	w.noteGaps()
}

// happen applies s, which is not a successful call, and adds it to the history as an event. After a wait, it mostly
// runs the timers and heartbeats.
func (w *walker) happen(s sequence.Step) error {
	err := w.step(s)
	tasks := s.Action == sequence.Wait && (w.replaying || w.generator.WithProbability(80))
	for i := 0; tasks && i < len(w.Canisters); i++ {
		for _, task := range []sequence.Action{sequence.Timer, sequence.Heartbeat} {
			if name := w.Canisters[i].Name; err == nil && !w.Paused(w.TaskCenter(name)) {
				err = w.step(sequence.Step{Action: task, Canister: name})
			}
		}
	}
	if err == nil {
		err = w.settle(maxSettle)
	}
	w.noteEvent(s)
	return err
}

func (w *walker) noteEvent(s sequence.Step) {
	s.Label = 0
	w.history = &history{call: &draft{Step: s, target: w.event}, trace: w.Trace, older: w.history,
		situation: w.history.now(), length: w.history.len() + 1}
	if s.Action == sequence.Wait {
		w.history.situation = w.history.situation.afterWait()
	}
}

// play makes the move d as it is, and reports whether it succeeded.
func (w *walker) play(d *draft) (bool, error) { return w.playMove(d, false) }

// playMove is like play. If greedy is set, it raises an amount of the call to its limit, and counts that as a new call.
func (w *walker) playMove(d *draft, greedy bool) (bool, error) {
	if d.target == w.event {
		return true, w.happen(d.Step)
	}
	defer func(was bool) { w.replaying = was }(w.replaying)
	w.pinned, w.replaying = new(w.Save()), w.replaying || !greedy
	t, err := w.try(d)
	if greedy && err == nil && !t.failed {
		t, err = w.extreme(t, true)
	}
	if err != nil || t.failed {
		return false, err
	}
	w.succeeded(t)
	return true, nil
}

// rewind goes to the end of the history h, by applying its steps again.
func (w *walker) rewind(h *history) error {
	if err := w.goTo(nil, &w.First); err != nil {
		return err
	}
	for _, a := range w.Apps {
		w.Values = w.Values.WithMessage(a.First.Module.Arg)
	}
	if w.history = h; h == nil {
		return nil
	}
	defer w.setChecks(checkNothing)()
	return w.steps(h.trace.Steps())
}

// replay plays the moves of one history at the end of another.
type replay struct {
	w *walker
	// twins maps each move that was played to its new counterpart.
	twins map[*history]*history
	// repairs is the percentage of failed calls that are varied until they succeed. The others are left out.
	repairs int
	// greedy makes each call go to the upper limit of an amount.
	greedy bool
}

func (w *walker) newReplay() *replay { return &replay{w: w, twins: map[*history]*history{}} }

// run plays moves. A value that a call took from an earlier move follows that move's twin.
func (r *replay) run(moves []*history) error {
	for _, h := range moves {
		if err := r.move(h, r.relinked(h)); err != nil {
			return err
		}
	}
	return nil
}

// move plays the call d in place of the move h.
func (r *replay) move(h *history, d *draft) error {
	w := r.w
	ok, err := w.playMove(d, r.greedy && d.hasAmount())
	if err == nil && !ok && d != h.call {
		ok, err = w.play(h.call)
	}
	if err == nil && !ok && r.repairs > 0 && w.generator.WithProbability(r.repairs) {
		w.resumed = d
		ok, err = w.attempt(d.target, nil, 1)
	}
	if ok {
		r.twins[h] = w.history
	}
	return err
}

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

// scoreOf estimates how promising the state of m is. A method counts for more the more moves it needs before it. The
// last two moves count most, and a long history counts against it.
func (w *walker) scoreOf(m *milestone) float64 {
	var centers []int
	sum, least := 1.0, 6.0
	for h := m.history; h != nil && (m.short || len(centers) < 3); h = h.older {
		center := h.call.target.Center
		depth := float64(max(min(w.methods[center].depth, 6), 1))
		if m.history.length-h.length < 2 && h.call.target != w.event && m.kind == kindPair {
			least = min(least, depth)
		}
		if !slices.Contains(centers, center) {
			centers, sum = append(centers, center), sum+depth
		}
	}
	if m.kind == kindGap {
		sum = (sum + 10) * (m.peak + 0.1)
	}
	if repeats := float64(m.history.len() - len(centers)); m.short && m.kind == kindPath && repeats <= 3 {
		sum += 2 * repeats
	} else if m.short {
		sum *= min(1, float64(len(centers)+3)/float64(m.history.len()+1))
	}
	return sum * least / 6
}
