package fsm

import "github.com/lockstep-raft/lockstep/canister"

// These methods of StateView serve the Internet Computer's HTTP interface. Their results must not be modified.

// StateInfo holds the cluster-wide values of a state that are cheap to read.
type StateInfo struct {
	Round  RoundNumber
	Time   int64
	Rules  Rules
	Limits Limits
	// Requests counts all requests that have run, and Burned the cycles that have left the cluster.
	Requests uint64
	Burned   Cycles
	// AgentTime is the time that certificates carry, and against which the round checked expiries. It equals Time,
	// except that from Rules5 on it follows a leader's clock that has fallen over five minutes behind Time.
	AgentTime int64
}

// Info returns the state's cluster-wide values.
func (v *StateView) Info() StateInfo {
	s := &v.p.state
	return StateInfo{Round: s.Round, Time: s.Time, Rules: s.Rules, Limits: s.Limits, Requests: s.requests.total,
		Burned: s.supply.Burned, AgentTime: s.agentTime()}
}

// Request returns the status of a request, or nil if the state does not remember it.
func (v *StateView) Request(id RequestID) *RequestStatus { return v.p.state.requests.get(id) }

// ForgottenExpiries reports whether the state may have forgotten a request with an expiry between from and to. It
// refuses new requests with such expiries, which all lie between first and last. Before Rules5, found is false.
func (v *StateView) ForgottenExpiries(from, to int64) (first, last int64, found bool) {
	span, found := v.p.state.clock.forgottenIn(from, to)
	return span.First, span.Last, found
}

// CanisterInfo describes a canister to the users of the Internet Computer's HTTP interface.
type CanisterInfo struct {
	ID          CanisterID
	Name        string
	Life        Life
	Controllers [][]byte
	// MemoryBytes is the size of its linear and stable memory.
	MemoryBytes uint64
	// Module and Program are zero if the canister has no module.
	Module  canister.ModuleHash
	Program *canister.Program
}

func (c *canisterRecord) info() *CanisterInfo {
	info := &CanisterInfo{ID: c.ID, Name: c.Name, Life: c.Life, Controllers: c.Controllers,
		MemoryBytes: c.State.Memory.Size.Bytes() + c.State.Stable.Size.Bytes()}
	if !c.empty() {
		info.Module, info.Program = c.Module, c.live.Module().Program
	}
	return info
}

// CanisterAt describes the canister with the given principal, or returns nil if there is none.
func (v *StateView) CanisterAt(principal []byte) *CanisterInfo {
	if id, valid := canister.CanisterOf(principal); valid {
		if c := v.p.state.canister(CanisterID(id)); c != nil {
			return c.info()
		}
	}
	return nil
}

// Canisters describes all canisters, ascending by ID.
func (v *StateView) Canisters() (out []*CanisterInfo) {
	for _, c := range v.p.state.canisters {
		out = append(out, c.info())
	}
	return out
}
