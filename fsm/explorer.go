package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Explorer lets a fuzzer drive a Machine one step at a time, in place of rounds. Each step runs one message, call,
// response or task that the caller chooses, and computes no state root. Time passes only in Wait. A state can be saved
// and restored any number of times.
//
// An Explorer is not safe for concurrent use. After an error other than ErrMaxFuel, only the machine's Close may be
// called.
type Explorer struct {
	m     *Machine
	first State
	// held queues the calls to the management canister that have not run yet, oldest first. Saved states share the
	// slice, so it must not be modified in place.
	held []*queued
	step exploring
	// respond answers outcalls; it may be nil.
	respond Responder
}

// NewExplorer returns an Explorer that starts from m's current state. Afterwards, no rounds may be applied to m, and
// m's own queries do not see the effects of the Explorer's steps.
func NewExplorer(m *Machine) *Explorer {
	m.pages.Branch()
	m.logs.disable()
	e := &Explorer{m: m, first: m.state}
	e.holdOutcalls()
	return e
}

// SavedState is a state of an Explorer. It shares its pages with the states before and after it.
type SavedState struct {
	state State
	held  []*queued
}

// Save returns the current state, in constant time. The result stays valid until Collect is called without it in keep.
func (e *Explorer) Save() SavedState { return SavedState{e.m.state, e.held} }

// Restore makes s the current state. Its cost is proportional to the number of pages that differ. A canister costs more
// if its Wasm instance has to be recreated for a different module.
func (e *Explorer) Restore(s SavedState) error {
	m, now := e.m, e.m.state.canisters
	m.state, e.held = s.state, s.held
	m.state.canisters = slices.Clone(s.state.canisters)
	clear(m.names)
	for i, saved := range s.state.canisters {
		m.names[saved.Name] = saved.ID
		at := slices.IndexFunc(now, func(c *canisterRecord) bool { return c.ID == saved.ID })
		if at >= 0 && now[at] == saved {
			continue
		}
		record := *saved
		var err error
		if at >= 0 && now[at].runsLike(saved) {
			record.live, err = now[at].live, now[at].live.Reset(saved.State)
		} else {
			record.live, err = e.revive(saved)
		}
		if err != nil {
			return fmt.Errorf("restore canister %s: %w", saved.Name, err)
		}
		m.state.canisters[i] = &record
	}
	return e.closeUnused()
}

// runsLike reports whether c and other have the same module, limits and rules, so that c's Wasm instance can be reused
// for other.
func (c *canisterRecord) runsLike(other *canisterRecord) bool {
	return c.live.Module() == other.live.Module() && c.Limits == other.Limits && c.Rules == other.Rules
}

// revive creates a new Wasm instance with the module and state of record c.
func (e *Explorer) revive(c *canisterRecord) (*canister.Canister, error) {
	live, err := canister.Restore(e.m.canisterConfig(c.Limits, c.Rules), c.live.Module(), c.State)
	if err == nil {
		e.m.own(live)
	}
	return live, err
}

// closeUnused closes the Wasm instances that no canister of the current state uses. Restore can recreate those of saved
// states from their modules.
func (e *Explorer) closeUnused() error {
	w := e.m.current.world
	w.retired = nil
	if len(w.live) == len(e.m.state.canisters) {
		return nil
	}
	var errs []error
	for live := range w.live {
		if !slices.ContainsFunc(e.m.state.canisters, func(c *canisterRecord) bool { return c.live == live }) {
			errs = append(errs, live.Close())
			delete(w.live, live)
		}
	}
	return errors.Join(errs...)
}

// Pages returns the number of 4 KiB pages that the current and saved states hold in memory. Pages mapped from
// checkpoint files are not counted.
func (e *Explorer) Pages() uint64 {
	stats := e.m.pages.Stats()
	return stats.Live - stats.Files
}

// Collect frees all pages except those of the initial state, the current state and the states in keep. Other saved
// states must not be restored afterwards.
func (e *Explorer) Collect(keep []SavedState) {
	e.m.pages.Collect(func(yield func(like, v memstore.Version) bool) {
		for _, s := range append(slices.Clip(keep), e.Save()) {
			for _, c := range s.state.canisters {
				like := e.first.canister(c.ID)
				if like == nil {
					like = &canisterRecord{}
				}
				if !yield(like.State.Memory, c.State.Memory) || !yield(like.State.Stable, c.State.Stable) ||
					!yield(like.Code, c.Code) || !yield(like.chunks.pages, c.chunks.pages) {
					return
				}
				own := c.memories(c.State)
				for _, kept := range c.snapshotMemories() {
					for kind := range kept {
						if !yield(own[kind], kept[kind]) {
							return
						}
					}
				}
			}
		}
	})
}

// Cycles returns the cycle totals of the current state.
func (e *Explorer) Cycles() CycleTotals {
	t := e.m.state.cycleTotals()
	t.InFlight = t.InFlight.Add((&callState{Queue: e.held}).inFlight())
	return t
}

// Time returns the current time, in nanoseconds since 1970.
func (e *Explorer) Time() int64 { return e.m.state.Time }

// Wait advances the clock. Timers that become due do not run until RunTask is called.
func (e *Explorer) Wait(nanoseconds int64) { e.m.state.Time += nanoseconds }

// ExploredCanister describes a canister in an Explorer's current state.
type ExploredCanister struct {
	ID   CanisterID
	Name string
	// Module is the installed module. Version increases with every committed execution.
	Module  *canister.Module
	Version uint64
	Life    Life
	// Timer is the time at which the canister's global timer fires, in nanoseconds since 1970, or 0 if it is not set.
	Timer uint64
	// Outstanding is the number of its calls that have no response yet.
	Outstanding int
	// MemoryBytes and StableBytes are the sizes of its two memories.
	MemoryBytes, StableBytes uint64
	Controllers              [][]byte
	// Fuel and InstallFuel are the canister's fuel limits (see canister.Limits).
	Fuel, InstallFuel uint64
}

// Canisters appends a description of each canister to the given slice, in ascending order of ID, and returns the
// extended slice.
func (e *Explorer) Canisters(to []ExploredCanister) []ExploredCanister {
	for _, c := range e.m.state.canisters {
		to = append(to, ExploredCanister{ID: c.ID, Name: c.Name, Module: c.live.Module(), Version: c.Version,
			Life:  c.Life,
			Timer: c.Timer, Outstanding: len(c.Calls), MemoryBytes: c.State.Memory.Size.Bytes(),
			StableBytes: c.State.Stable.Size.Bytes(), Controllers: c.Controllers, Fuel: c.Limits.Fuel,
			InstallFuel: c.Limits.InstallFuel})
	}
	return to
}

// Query runs a query on the current state. If maxFuel is not 0, it lowers the canister's fuel limit. Query returns
// ErrMaxFuel if the query runs out of fuel under such a lowered limit.
func (e *Explorer) Query(q Query, maxFuel uint64) (Result, error) {
	q.MaxFuel = maxFuel
	r, err := e.Read(q)

	// Only a canister that exists can have run out of fuel.
	isCapped := r.Status == StatusOutOfFuel && maxFuel != 0
	if isCapped && maxFuel < e.m.state.canister(e.m.names[q.Canister]).Limits.Fuel {
		return Result{}, ErrMaxFuel
	}
	return r.Result, err
}

// Read is like Machine.Query on the current state. The result has no index and no root.
func (e *Explorer) Read(q Query) (QueryResult, error) {
	s := &e.m.state
	c := s.canister(e.m.names[q.Canister])
	if c == nil || c.empty() || c.Life != Running {
		refusal := Result{Status: StatusRefused, Text: frozen.Sprintf("canister %q is not running", q.Canister)}
		return QueryResult{Result: refusal, Time: s.Time}, nil
	}

	env := e.m.queryEnv(s, c, &q)
	message := canister.Message{Method: q.Method, Arg: q.Arg}
	var outcome canister.Outcome
	var err error
	if isComposite(c, q.Method) {
		outcome, err = e.m.runComposite(&published{state: *s}, c, env, message)
	} else {
		outcome, err = c.live.QueryLive(env, message)
	}
	if err != nil {
		return QueryResult{}, fmt.Errorf("query %s of canister %s: %w", q.Method, q.Canister, err)
	}

	return QueryResult{Result: resultOf(outcome, s.Round), Time: s.Time, WantsRecentTime: c.wantsRecentTime(&outcome),
		IsRandom: outcome.IsRandom}, nil
}

// Inspect is like Machine.Inspect on the current state, and also returns the fuel used. maxFuel is as in Query.
func (e *Explorer) Inspect(msg *Message, maxFuel uint64) (accepted bool, fuel uint64, err error) {
	s := &e.m.state
	c := s.canister(e.m.names[msg.Canister])
	if c == nil || c.Life != Running || !c.live.Module().Has(canister.EntryInspect) {
		return true, 0, nil
	}
	env := c.env(s, callerOf(msg.Caller))
	env.Log, env.MaxFuel = e.m.logOf(c.ID), maxFuel
	outcome, err := c.live.Inspect(env, c.State, canister.Message{Method: msg.Method, Arg: msg.Arg})
	if err == nil && outcome.Status == canister.OutOfFuel && maxFuel != 0 && maxFuel < c.Limits.Fuel {
		err = ErrMaxFuel
	}
	return outcome.Accepted, outcome.Fuel, err
}
