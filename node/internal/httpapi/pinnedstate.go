package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Limits on the states that clients pin for reading with POST /v1/states. Such a held state keeps its pages in memory
// while newer rounds are applied.
const (
	MaxHeldStates = 4
	heldIdle      = 15 * time.Second
	heldMost      = 2 * time.Minute
	// heldWait bounds the wait for a future round.
	heldWait = 5 * time.Second
	// MaxPartsRead is the most canisters, session table shards or pages that one request may read from a held state.
	MaxPartsRead = 64
)

// holds is the table of states that clients hold for reading, by ID.
type holds struct {
	// mu guards the fields below.
	mu     sync.Mutex
	closed bool
	next   uint64
	held   map[uint64]*hold
}

// hold is one held state. It expires after heldIdle without use, or heldMost in total.
type hold struct {
	view  *fsm.StateView
	end   time.Time
	timer *time.Timer
	users int // requests that read it
	ended bool
}

var errTooManyHeld = errors.New("too many states are held for reading at once")

// add stores v in the table and returns its ID. If the table is full or closed, it releases v and returns an error.
func (h *holds) add(v *fsm.StateView) (uint64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || len(h.held) >= MaxHeldStates {
		return 0, errors.Join(fmt.Errorf("%w: %d, each for at most %v",
			errTooManyHeld, len(h.held), heldMost), v.Release())
	}
	if h.held == nil {
		h.held = map[uint64]*hold{}
	}
	h.next++
	id := h.next
	h.held[id] = &hold{view: v, end: time.Now().Add(heldMost), timer: time.AfterFunc(heldIdle, func() { h.drop(id) })}
	return id, nil
}

// use returns a held state, which stays valid until done is called.
func (h *holds) use(id uint64) (v *fsm.StateView, done func(), found bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	held := h.held[id]
	if held == nil {
		return nil, nil, false
	}
	held.users++
	held.timer.Reset(max(min(heldIdle, time.Until(held.end)), 0))
	return held.view, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		held.users--
		held.release()
	}, true
}

// drop releases a state after its current readers are done. It reports whether the state was held.
func (h *holds) drop(id uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	held := h.held[id]
	if held == nil {
		return false
	}
	delete(h.held, id)
	held.timer.Stop()
	held.ended = true
	held.release()
	return true
}

func (h *hold) release() {
	if h.ended && h.users == 0 {
		_ = h.view.Release() // the machine stops itself on such an error
	}
}

// close releases all states. All requests must have finished.
func (h *holds) close() {
	h.mu.Lock()
	h.closed = true
	ids := make([]uint64, 0, len(h.held))
	for id := range h.held {
		ids = append(ids, id)
	}
	h.mu.Unlock()
	for _, id := range ids {
		h.drop(id)
	}
}

// holdState handles POST /v1/states?round=N. It pins the state after round N for reading, and responds with the state's
// ID and hashes.
func (s *Server) holdState(w http.ResponseWriter, r *http.Request) {
	round, err := queryNumber(r, "round", numbers{absent: uint64(fsm.NewestRound), high: 1 << 63})
	if err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(err))
		return
	}

	// A failed or diverged replica does not serve calls, but its state is evidence.
	m := s.backend.Machine()
	if _, err := s.backend.Serving(); m == nil || errors.Is(err, wire.ErrLostCommits) {
		s.fail(w, http.StatusServiceUnavailable, wire.Refused(fmt.Errorf("no state is at hand: %w", err)))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), heldWait)
	defer cancel()
	view, err := m.View(ctx, fsm.RoundNumber(round))
	var gone *fsm.StateGoneError
	switch {
	case errors.As(err, &gone):
		s.fail(w, http.StatusConflict, wire.Refused(err))
		return
	case err != nil:
		s.fail(w, http.StatusServiceUnavailable, wire.Refused(err))
		return
	}
	id, err := s.holds.add(view)
	if err != nil {
		s.fail(w, http.StatusTooManyRequests, wire.Refused(err))
		return
	}
	report := newStateReport(view.Head())
	report.Node, report.ID = s.cfg.ID, id
	writeJSON(w, http.StatusOK, report)
}

// dropState handles DELETE /v1/states/{state}.
func (s *Server) dropState(w http.ResponseWriter, r *http.Request) {
	id, _ := strconv.ParseUint(r.PathValue("state"), 10, 64)
	if !s.holds.drop(id) {
		s.noState(w, r)
		return
	}
	writeJSON(w, http.StatusOK, struct{}{})
}

func (s *Server) noState(w http.ResponseWriter, r *http.Request) {
	s.fail(w, http.StatusNotFound,
		wire.Refused(fmt.Errorf("state %q is not held: it was given up after %v without use or %v in all, "+
			"or never was; POST /v1/states holds one",
			r.PathValue("state"), heldIdle, heldMost)))
}
