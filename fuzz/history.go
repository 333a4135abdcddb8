package fuzz

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// history is an immutable list of the moves of a walk, newest first. A move is a successful call with the deliveries
// that follow it, or an event (see player.event).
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

func newReplay(w *walker) *replay { return &replay{w: w, twins: map[*history]*history{}} }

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
		ok, err = w.attempt(request{method: d.target, first: d, depth: 1})
	}
	if ok {
		r.twins[h] = w.history
	}
	return err
}
