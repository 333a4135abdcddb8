package fuzz

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// history is an immutable linked list of the moves of a walk (see walk.go), newest first. Each element is one move: a
// successful call with the deliveries that follow it, or an event, such as a wait or an upgrade.
type history struct {
	// call is the move's step. The target of an event is player.eventMethod.
	call *callDraft
	// facts are the caller, and the values in the call's argument and reply.
	facts []value.Fact
	// distances are the branch distances in the properties after the call.
	distances []branchDistance
	// path identifies the call's path through the code (see coverage.path).
	path uint32
	// state is the abstract state after the move.
	state abstractState
	// trace is the sequence up to the end of the move.
	trace *sequence.Trace
	older *history
	// length is the number of moves up to and including this one.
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

// historyReplay plays the moves of one history at the end of the walk's current history.
type historyReplay struct {
	w *walker
	// counterparts maps each old move that was played to the new move that it became.
	counterparts map[*history]*history
	// repairPercent is the percentage of failed calls that are mutated until they succeed. The others are left out.
	repairPercent int
	// greedy raises one amount of each call to the greatest value that succeeds.
	greedy bool
}

func newReplay(w *walker) *historyReplay {
	return &historyReplay{w: w, counterparts: map[*history]*history{}}
}

// run plays moves. A value that a call took from an earlier move, such as an ID, now comes from that move's
// counterpart.
func (r *historyReplay) run(moves []*history) error {
	for _, h := range moves {
		if err := r.move(h, r.relinked(h)); err != nil {
			return err
		}
	}
	return nil
}

// move plays the call d in place of the old move h. If d fails, it tries the original call of h, and then perhaps a
// repair.
func (r *historyReplay) move(h *history, d *callDraft) error {
	w := r.w
	ok, err := w.playMove(d, r.greedy && d.hasAmount())
	if err == nil && !ok && d != h.call {
		ok, err = w.play(h.call)
	}
	if err == nil && !ok && r.repairPercent > 0 && w.generator.WithProbability(r.repairPercent) {
		ok, err = w.attempt(attemptRequest{method: d.target, first: d, setupDepth: 1})
	}
	if ok {
		r.counterparts[h] = w.history
	}
	return err
}
