package fsm

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Burst is a [canister.Burst] in an Explorer. Its calls see the time and the randomness that the same updates would see
// in Send. They leave no trace in the state, and the calls that they make to canisters are dropped.
type Burst struct {
	e     *Explorer
	live  *canister.Burst
	env   canister.Env
	began int64 // the Explorer's time
}

// BeginBurst begins a burst of calls of an exported function. It returns nil if the canister is not running, or has no
// such function. Until End, only the Explorer's methods Time and Wait may be called.
func (e *Explorer) BeginBurst(id CanisterID, export string) (*Burst, error) {
	c := e.m.state.canister(id)
	if c == nil || c.empty() || c.Life != Running {
		return nil, nil
	}

	live, err := c.live.BeginBurst(export)
	if live == nil {
		return nil, err
	}
	return &Burst{e: e, live: live, env: c.env(&e.m.state, nil), began: e.Time()}, nil
}

// BurstCall is one call of a Burst's function.
type BurstCall struct {
	// Word and Arg are as in [canister.Burst.Call].
	Word uint64
	Arg  []byte
	// Caller is the principal that sends an update, which takes a round. It is nil for a call that stands for queries.
	Caller []byte
	// MaxFuel, if not 0, lowers the canister's fuel limit.
	MaxFuel uint64
}

// Call makes a call. Only End may follow a result with StatusTrapped or StatusOutOfFuel.
func (b *Burst) Call(call BurstCall) (_ Result, err error) {
	defer pagetrie.CatchUnreadable(&err)
	if call.Caller != nil {
		b.env.Round++
	}
	b.env.Time = b.e.Time()
	b.env.Caller = callerOf(call.Caller)
	b.env.MaxFuel = call.MaxFuel

	outcome, err := b.live.Call(b.env, call.Word, call.Arg)
	if err != nil {
		return Result{}, err
	}
	if call.Caller != nil {
		b.env.Version++
	}
	return resultOf(outcome, RoundNumber(b.env.Round)), nil
}

// End undoes the calls, and the waits between them. o receives their coverage.
func (b *Burst) End(o canister.Observer) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	b.e.m.state.Time = b.began
	return b.live.End(o)
}
