package fsm

import (
	"encoding/binary"
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// A round is applied in steps. Planning visits the messages in log order and decides whether each runs, without
// executing any canister. Work that can run in parallel is collected into per-canister turns. A lifecycle message waits
// for all work planned before it.

// roundWork is the state of one round while it is applied.
type roundWork struct {
	machine *Machine
	round   *Round
	next    State
	results []Result
	// completed are earlier rounds' messages that were answered in this one.
	completed []Completion
	// seed is the seed of all randomness in the round; see roundSeed.
	seed pagetrie.Hash

	// newest maps each session that has run a message in this round to the position of its latest message.
	newest map[SessionID]int
	// requests maps the ID of each request that has run in this round to the position of its message.
	requests map[RequestID]int
	// copies lists the messages that repeat an earlier one of this round.
	copies []duplicate
	// turns holds the turn of each canister that takes part in the round. left holds the turns of canisters that were
	// deleted during the round, whose outgoing messages must still be routed.
	turns map[CanisterID]*turn
	left  []*turn
	// first is the storage of the round's first turn, and sorted the cached result of ids.
	first  turn
	sorted []CanisterID
	// queueBytes is the total size of all queues, computed by weigh.
	queueBytes uint64
	weighed    bool
	// step is the current step if an Explorer runs this round, and nil otherwise.
	step *exploring
}

// duplicate is the message at one position of a round, which shares the result of the message at an earlier one.
type duplicate struct{ at, of int }

// beginRound makes w, which must be zero, the work of the machine's next round.
func (m *Machine) beginRound(w *roundWork, round *Round) {
	w.machine = m
	w.round = round
	w.results = make([]Result, len(round.Messages))
	w.turns = make(map[CanisterID]*turn)

	w.next = m.state
	w.next.Round++
	w.next.Time = max(w.next.Time+1, round.Time) // a leader's clock may be behind the previous round's time
	w.next.advanceClock(&m.state, round.Time)
	w.seed = roundSeed(m.Latest().Root, w.next.Time, round.Entropy)
}

// run applies the round's messages to w.next. An error is a host failure.
func (w *roundWork) run() error {
	// Forget expired requests before planning looks up request IDs.
	w.expireRequests()

	// A canister with queued calls or a due timer takes part even if no message of the round is for it.
	for _, c := range w.next.canisters {
		if w.wakes(c) {
			w.turn(c.ID)
		}
	}
	for i := range w.round.Messages {
		if err := w.plan(i); err != nil {
			return err
		}
	}

	if err := w.execute(); err != nil {
		return err
	}
	for _, d := range w.copies {
		w.results[d.at] = w.results[d.of]
	}

	w.expireOutcalls(w.next.Time, "the replicas agreed on no response within a minute")

	// Routing follows execution, so a canister never runs a call in the round in which it was made.
	if err := w.route(); err != nil {
		return err
	}
	w.expireStops()

	// Routing changes queues and runs management calls, so the canisters' records and the results are final only now.
	if err := w.readBack(); err != nil {
		return err
	}
	w.keepRequests()
	w.keepResults()
	return nil
}

// plan decides what happens to message i of the round. An ordinary update joins its canister's turn, and runs in
// execute. Any other message is answered or carried out at once. An error is a host failure.
func (w *roundWork) plan(i int) error {
	msg := &w.round.Messages[i]
	if err := msg.Validate(); err != nil {
		w.refuse(i, err.Error())
		return nil
	}
	if rules := msg.Rules(); rules > w.next.Rules {
		w.refuse(i, fmt.Sprintf("the message needs rule set %d, the cluster has %d", rules, w.next.Rules))
		return nil
	}

	switch msg.Kind {
	case KindOpenSession:
		w.openSession(i)
		return nil
	case KindCharter, KindRestore:
		return w.bootstrap(i)
	case KindOutcall:
		w.outcall(i)
		return nil
	}

	if msg.Session != 0 && !w.admit(i) {
		return nil
	}
	if msg.request() != nil && !w.admitRequest(i) {
		return nil
	}

	// The limit is checked after admission, so that a retry gets its first result even if the limit has changed since.
	if limit := w.next.limitsFor(msg.Kind).ArgBytes; uint64(len(msg.Arg)) > limit {
		w.refuse(i, fmt.Sprintf("argument is %d bytes long, the cluster allows %d", len(msg.Arg), limit))
		return nil
	}

	if msg.Kind != KindUpdate {
		return w.change(i)
	}
	if msg.Canister == ManagementCanister {
		// The call may read or change any canister, so the messages before it must have run.
		if err := w.execute(); err != nil {
			return err
		}
		return w.manage(w.client(i), msg.Method, msg.Arg)
	}

	id, found := w.machine.names[msg.Canister]
	if !found {
		w.refuse(i, frozen.Sprintf("there is no canister %q", msg.Canister))
		return nil
	}
	t := w.turn(id)
	t.jobs = append(t.jobs, i)
	return nil
}

// admit checks message i against its session, and reports whether it runs. Otherwise admit sets its result or marks it
// as a duplicate.
func (w *roundWork) admit(i int) bool {
	msg := &w.round.Messages[i]
	s := w.next.sessions.get(msg.Session)
	if s == nil {
		w.results[i] = Result{Status: StatusSessionExpired, Round: w.next.Round,
			Text: fmt.Sprintf("session %d is not open: open a new one", msg.Session)}
		return false
	}

	// The session table is updated only at the end of the round (keepResults). Until then, a message of this round is
	// the session's newest.
	newest, stored := s.Sequence, true
	earlier, ranNow := w.newest[msg.Session]
	if ranNow {
		newest, stored = w.round.Messages[earlier].Sequence, false
	}

	switch {
	case msg.Sequence > newest:
		if w.newest == nil {
			w.newest = make(map[SessionID]int, len(w.round.Messages)-i)
		}
		w.newest[msg.Session] = i
		w.machine.order.used(msg.Session)
		return true
	case msg.Sequence < newest:
		w.results[i] = Result{Status: StatusStale, Round: w.next.Round,
			Text: fmt.Sprintf("sequence number %d of session %d is older than %d, which ran already", msg.Sequence, msg.Session, newest)}
	case stored:
		w.results[i] = s.storedResult()
	default:
		// The first copy may not have run yet. run copies its result after execution.
		w.copies = append(w.copies, duplicate{at: i, of: earlier})
	}
	return false
}

func (s *session) storedResult() Result {
	result := s.Result
	if s.ReplyDropped {
		result.Text = fmt.Sprintf("the message ran in round %d; its reply was too long to be kept for a retry", result.Round)
	}
	return result
}

func (w *roundWork) refuse(i int, reason string) {
	w.results[i] = Result{Status: StatusRefused, Text: reason, Round: w.next.Round}
}

// use returns the value to store in session.LastUse when message i of this round uses a session. It combines the round
// number and i, so later messages get higher values.
func (w *roundWork) use(i int) uint64 { return uint64(w.next.Round)<<20 | uint64(i) }

func (w *roundWork) openSession(i int) {
	sessions := &w.next.sessions
	for sessions.count >= w.next.Limits.Sessions {
		sessions.remove(w.next.Round, w.machine.order.oldest())
	}

	id := w.next.NextSession
	w.next.NextSession++
	w.machine.order.used(id)
	w.results[i] = Result{Status: StatusReplied, Round: w.next.Round, Reply: binary.BigEndian.AppendUint64(nil, uint64(id))}
	sessions.put(w.next.Round, &session{ID: id, LastUse: w.use(i)})
}

// keepResults stores the newest result of every session that ran a message in this round. A session that was evicted
// meanwhile stays evicted.
func (w *roundWork) keepResults() {
	for i := range w.round.Messages {
		id := w.round.Messages[i].Session
		newest, ran := w.newest[id]
		isNewest := ran && newest == i
		if !isNewest || w.next.sessions.get(id) == nil {
			continue
		}

		s := &session{ID: id, LastUse: w.use(i), Sequence: w.round.Messages[i].Sequence}
		w.keep(s, w.results[i])
		w.next.sessions.put(w.next.Round, s)
	}
}

// keep stores a result in the session s, dropping a reply longer than Limits.SessionReplyBytes. From Rules7 on, it
// also shortens a longer text. s must be a new record that is not in the session table yet.
func (w *roundWork) keep(s *session, result Result) {
	s.Result, s.ReplyDropped = result, false
	if uint64(len(result.Reply)) > w.next.Limits.SessionReplyBytes {
		s.Result.Reply, s.ReplyDropped = nil, true
	}
	if w.next.Rules >= sessionTextRules {
		s.Result.Text = ShortenForRetry(result.Text, w.next.Limits.SessionReplyBytes)
	}
}

// shortenKeptTexts shortens the texts that sessions have kept under older rules. It is called when the cluster moves to
// Rules7: idle sessions could otherwise keep the state table too large for a checkpoint indefinitely.
func (w *roundWork) shortenKeptTexts() {
	for _, s := range w.next.sessions.all() {
		text := ShortenForRetry(s.Result.Text, w.next.Limits.SessionReplyBytes)
		if text == s.Result.Text {
			continue
		}

		// Published states share the session's record, so change a copy.
		shortened := *s
		shortened.Result.Text = text
		w.next.sessions.put(w.next.Round, &shortened)
	}
}
