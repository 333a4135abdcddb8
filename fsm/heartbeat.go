package fsm

import (
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// heartbeat reports whether the canister's heartbeat runs in this round.
//
// From Rules5 on it runs once in each period, and otherwise only in rounds that serve a client. If it ran in every
// round, a heartbeat that makes a call would cause the next round, and the cluster would never rest.
func (w *roundWork) heartbeat(c *canisterRecord) bool {
	every := w.next.Limits.HeartbeatRounds
	if every == 0 || !c.hasHeartbeat() {
		return false
	}
	due := uint64(w.next.Round)%every == 0
	if w.next.Rules < idleHeartbeatRules {
		return due
	}
	period := w.next.heartbeatPeriod()
	return w.next.Time/period > w.machine.state.Time/period || due && w.servesClient()
}

// servesClient reports whether the round has a message for a canister, or a canister has yet to answer an earlier one.
// Test programs wait for heartbeats by making calls in a loop, and expect one with each.
func (w *roundWork) servesClient() bool {
	for i := range w.round.Messages {
		if w.round.Messages[i].Canister != "" {
			return true
		}
	}
	unanswered := func(c *callContext) bool { return c.Origin.Kind == fromClient && !c.Answered }
	return slices.ContainsFunc(w.machine.state.canisters, func(c *canisterRecord) bool {
		return slices.ContainsFunc(c.Contexts, unanswered)
	})
}

func (c *canisterRecord) hasHeartbeat() bool {
	return c.Life == Running && c.live.Module().Has(canister.EntryHeartbeat)
}

// heartbeatPeriod returns the nanoseconds between the heartbeats of an idle cluster, as if it had a round every second.
// Periods begin at multiples of this length, so the state need not record the last heartbeat.
func (s *State) heartbeatPeriod() int64 { return int64(s.Limits.HeartbeatRounds) * int64(time.Second) }

// nextHeartbeat returns the time at which the leader must propose a round for heartbeats, or 0 if it need not.
func (s *State) nextHeartbeat() int64 {
	period := s.heartbeatPeriod()
	if s.Rules < idleHeartbeatRules || period == 0 || s.Time > math.MaxInt64-period ||
		!slices.ContainsFunc(s.canisters, (*canisterRecord).hasHeartbeat) {
		return 0
	}
	return s.Time - s.Time%period + period
}
