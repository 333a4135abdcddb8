package sim

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/link"
)

// Simulated replicas handshake before every message, in zero time; real ones do so once per connection. Bare raft has
// no handshake. Handshake data is immutable, so replicas share it.

// handshaker is a transport with a handshake. It implements node.Network and node.Greeter.
type handshaker struct {
	*ground.Transport
	handlers
	observe func(stepcheck.Step)
}

// handlers holds the handlers with which a replica answers handshakes and related requests. It implements
// ground.Porter, which checks the sender of each message.
type handlers struct {
	number int
	// identities checks peers' cluster identities. It is nil until the replica knows its own identity, and for bare
	// raft.
	identities atomic.Pointer[link.Acquaintances]
	// notes is the handler for link.Note, the messages that replicas exchange for membership changes, or nil.
	notes atomic.Pointer[func(link.Note) []byte]
	// outcalls is the handler for a leader's questions about HTTP outcalls, or nil.
	outcalls atomic.Pointer[func([]byte) []byte]
}

// newHandshaker returns the network endpoint of one incarnation.
func newHandshaker(n *ground.Network, self int, g *ground.Gate, t ground.Tap) *handshaker {
	s := &handshaker{Transport: ground.NewTransport(n, self, g, t)}
	s.number, s.Porter = self, &s.handlers
	return s
}

// Introduce implements node.Greeter.
func (t *handshaker) Introduce(known *link.Acquaintances) { t.identities.Store(known) }

// Renew implements node.Greeter.
func (t *handshaker) Renew() {}

// Ask implements node.Greeter.
func (t *handshaker) Ask(target raft.ServerAddress, timeout time.Duration) (*link.Hello, error) {
	var hello *link.Hello
	here := t.identities.Load()
	if err := t.roundTrip(target, timeout, func(h *handlers) bool {
		there := h.identities.Load()
		if there != nil {
			there.Judge(here.Own())
			hello = there.Own()
		}
		return there != nil
	}); err != nil {
		return nil, err
	}
	if reason := here.Judge(hello); reason != "" {
		return hello, &link.RefusedError{Peer: string(target), Reason: reason}
	}
	return hello, nil
}

// roundTrip simulates a request and its response between this replica and target, by calling the callback with target's
// handlers. The callback returns false if that replica is still starting; the request then fails like a reset
// connection. Link faults apply to the request and the response independently.
func (t *handshaker) roundTrip(target raft.ServerAddress, timeout time.Duration, do func(*handlers) bool) error {
	to := ground.ReplicaOf(target)
	if !t.Gate.Pass(t.Closed) {
		return raft.ErrTransportShutdown
	}
	f, peer := t.Net.Decide(t.Self, to, helloBytes, false), t.Net.End(to)
	if err := t.sendOneWay(f, timeout, peer == nil); err != nil {
		return err
	}
	if !peer.Gate.Open() {
		return t.Pause(timeout-f.Delay, ground.ErrTimeout)
	}
	if !do(peer.Porter.(*handlers)) {
		return t.Pause(t.Net.Base, ground.ErrReset)
	}
	return t.sendOneWay(t.Net.Decide(to, t.Self, helloBytes, false), timeout-f.Delay, false)
}

// noteTransport is a handshaker that can also exchange link.Note messages, which replicas use to coordinate membership
// changes.
type noteTransport struct{ *handshaker }

// forPlan returns the transport as a node.Greeter. The result can exchange link.Note messages only if the plan changes
// the membership, since they would otherwise only slow the simulation down.
func (t *handshaker) forPlan(p *plan.Plan) node.Greeter {
	if slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Members }) {
		return noteTransport{t}
	}
	return t
}

// TakeNotes sets the handler for notes.
func (t noteTransport) TakeNotes(answer func(link.Note) []byte) { t.notes.Store(&answer) }

// HangUp does nothing, since there are no connections.
func (t noteTransport) HangUp(raft.ServerAddress) {}

// Swap sends a note and returns the response.
func (t noteTransport) Swap(target raft.ServerAddress, text []byte, timeout time.Duration) (theirs link.Note, err error) {
	err = t.roundTrip(target, timeout, func(h *handlers) bool {
		answer, end := h.notes.Load(), t.Net.End(h.number)
		if answer == nil || end == nil || end.Porter != h {
			return false
		}
		theirs = link.Note{From: h.identities.Load().Own(), Text: (*answer)(link.Note{From: t.identities.Load().Own(), Text: text})}
		return true
	})
	return theirs, err
}

// helloBytes is the approximate wire size of a handshake.
const helloBytes = 128

// sendOneWay simulates sending one handshake message, the request or the response. It sleeps for the delay that the
// link faults f cause, and returns their error, if any.
func (t *handshaker) sendOneWay(f ground.Fate, timeout time.Duration, peerDown bool) error {
	switch {
	case f.Reset || peerDown && !f.Lost:
		return t.Pause(t.Net.Base, ground.ErrReset)
	case f.Lost || f.Delay >= timeout:
		return t.Pause(timeout, ground.ErrTimeout)
	case f.Corrupt:
		return t.Pause(f.Delay, ground.ErrCorrupt)
	}
	return t.Pause(f.Delay, nil)
}

// Admits implements ground.Porter.
func (h *handlers) Admits(from ground.Porter) error {
	sender := from.(*handlers)
	here, there := h.identities.Load(), sender.identities.Load()
	if there == nil {
		return nil
	}
	if here == nil {
		return ground.ErrReset
	}
	reason := here.Admit(there.Own())
	if other := there.Judge(here.Own()); reason == "" {
		reason = other
	}
	if reason != "" {
		return &link.RefusedError{Peer: string(ground.ServerID(sender.number)), Reason: reason}
	}
	return nil
}
