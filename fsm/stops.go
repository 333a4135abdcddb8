package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// maxStops limits the pending stop requests of one canister.
const maxStops = 64

// stop makes a canister refuse new messages. The request is answered once no calls are outstanding, or when it times
// out (expireStops). stop must not be called while canisters are executing.
func (t *turn) stop(o origin) {
	switch {
	case t.record.Life == Stopped:
		t.countRequest()
		t.respond(o, done)
		return
	case len(t.record.Stops) >= maxStops:
		t.respond(o, Result{Status: StatusRefused, Text: frozen.Sprintf("%d others wait for canister %q to stop", maxStops, t.record.Name)})
		return
	case t.record.Life == Running:
		t.record.Life = Stopping
		t.record.Version++
	default:
		t.countRequest()
	}
	t.record.Stops = append(t.record.Stops, o)
	if t.round.next.Rules >= stopTimeoutRules {
		t.round.timeStop(t.record.ID, o)
	}
	if o.Kind == fromClient {
		t.respond(o, Result{Status: StatusPending, Ref: o.Ref})
	}
	t.settleStop()
}

// start makes a canister accept messages again. Pending stop requests fail.
func (t *turn) start(o origin) {
	if t.record.Life != Running {
		t.record.Life = Running
		t.record.Version++
	} else {
		t.countRequest()
	}
	for _, waiting := range t.record.Stops {
		t.respond(waiting, Result{Status: StatusRejected, RejectCode: codeError, Text: frozen.Sprintf("canister %q was started again", t.record.Name)})
	}
	t.record.Stops = nil
	t.respond(o, done)
}

// countRequest raises the canister's version, from Rules5 on, for a start or stop that leaves its status as it is.
func (t *turn) countRequest() {
	if t.round.next.Rules >= versionRules {
		t.record.Version++
	}
}

// stopTimeout is how long a stop request waits from Rules5 on, in round time, as on the Internet Computer.
const stopTimeout = 5 * time.Minute

// stopDeadline holds the time at which a pending stop request is rejected.
type stopDeadline struct {
	_ struct{} `cbor:",toarray"`

	Canister CanisterID
	// Origin equals the request's element of the canister's Stops, which owns the attached cycles.
	Origin origin
	Time   int64
}

// index returns the position of d's request in the Stops of c, which may be nil, or -1 if it has been answered.
func (d *stopDeadline) index(c *canisterRecord) int {
	if c == nil {
		return -1
	}
	return slices.IndexFunc(c.Stops, func(o origin) bool {
		return o.Ref == d.Origin.Ref && o.Canister == d.Origin.Canister && o.Call == d.Origin.Call
	})
}

// stopDeadlines is the part of the state that holds the deadlines of pending stop requests, earliest first. The slice
// is immutable.
type stopDeadlines []stopDeadline

func (s *stopDeadlines) hash() pagetrie.Hash {
	if len(*s) == 0 {
		return pagetrie.Hash{}
	}
	return hashValue("lockstep/stop-deadlines/1", *s)
}

func (s *stopDeadlines) stored() any     { return *s }
func (s *stopDeadlines) summary() string { return fmt.Sprintf("%d pending", len(*s)) }

func (s *stopDeadlines) load(encoded []byte) error {
	if err := decMode.Unmarshal(encoded, s); err != nil {
		return err
	}
	if !slices.IsSortedFunc(*s, func(a, b stopDeadline) int { return cmp.Compare(a.Time, b.Time) }) {
		return errors.New("they are not in order")
	}
	return nil
}

// earlier returns the earlier of time and the first deadline. 0 stands for none.
func (s stopDeadlines) earlier(time int64) int64 {
	if len(s) > 0 && (time == 0 || s[0].Time < time) {
		return s[0].Time
	}
	return time
}

// timeStop starts the timeout of o's request to stop a canister.
func (w *roundWork) timeStop(id CanisterID, o origin) {
	d := stopDeadline{Canister: id, Origin: o, Time: w.next.Time + int64(stopTimeout)}
	w.next.stops = append(slices.Clip(w.next.stops), d)
}

// timePendingStops starts the timeouts of the stop requests that are pending when the cluster moves to Rules5.
func (w *roundWork) timePendingStops() {
	for _, c := range w.next.canisters {
		for _, o := range w.current(c.ID).Stops {
			w.timeStop(c.ID, o)
		}
	}
}

// expireStops rejects the stop requests whose deadline has come, and drops the deadlines of answered requests. The
// canisters stay stopping. It runs after a round's executions, so a request succeeds if its canister stops in the round
// of the deadline.
func (w *roundWork) expireStops() {
	var pending stopDeadlines
	for _, d := range w.next.stops {
		switch i := d.index(w.current(d.Canister)); {
		case i < 0:
		case d.Time > w.next.Time:
			pending = append(pending, d)
		default:
			c := &w.turn(d.Canister).record
			w.answer(c.Stops[i], rejected(codeTransient, "Stop canister request timed out"))
			// Without requests the list is always nil, which is encoded differently from an empty one.
			c.Stops = append([]origin(nil), slices.Delete(c.Stops, i, i+1)...)
		}
	}
	w.next.stops = pending
}

// current returns a canister's record as the round has changed it so far, or nil. The caller must not modify it.
func (w *roundWork) current(id CanisterID) *canisterRecord {
	if t := w.turns[id]; t != nil {
		return &t.record
	}
	return w.next.canister(id)
}
