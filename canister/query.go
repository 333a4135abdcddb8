//go:build cgo

package canister

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Query runs a query method on a state of this canister and discards its effects. It may be called from several
// goroutines, and concurrently with Update. At most max(2, GOMAXPROCS) queries of a canister run at a time, and
// fewer if EngineConfig.QueryBytes requires it; others wait.
//
// Update frees the pages that it replaces. If Update may run during the query, the caller must take a memstore.Pin
// before it obtains s, and hold the pin until Query returns.
func (c *Canister) Query(env Env, s State, msg Message) (Outcome, error) {
	kind, export := c.module.Program.Method(msg.Method)
	if kind != program.Query {
		return methodNotFound("query", msg.Method), nil
	}
	return c.onState(env.Canister, s, func(in *instance) (Outcome, error) { return in.runQuery(export, env, msg.Arg) })
}

// runQuery runs the query method with the given export. The caller must roll the instance back.
func (in *instance) runQuery(export string, env Env, arg []byte) (Outcome, error) {
	x := systemapi.Execution{Env: env, Occasion: systemapi.InQuery, Arg: arg, Fuel: in.config.Limits.Fuel}
	out, err := in.run(target{export: export}, x)
	out.ClockReads = in.host.ClockReads()
	out.IsRandom = in.host.UsedRandom()
	return out, err
}

// Inspect runs canister_inspect_message for an update, as a query on state s. Outcome.Accepted holds the decision. A
// canister without that export accepts everything.
func (c *Canister) Inspect(env Env, s State, msg Message) (Outcome, error) {
	input := Input{Entry: EntryInspect, Method: msg.Method, Arg: msg.Arg}
	t, occasion, _, out := input.lookup(c.module.Program)
	if out.Status != 0 {
		return out, nil
	}
	x := input.execution(env, occasion, c.config.Limits.Fuel)
	return c.onState(env.Canister, s, func(in *instance) (Outcome, error) { return in.run(t, x) })
}

// onState calls run on an instance at state s, and then rolls the instance back.
func (c *Canister) onState(id uint64, s State, run func(*instance) (Outcome, error)) (Outcome, error) {
	idle := c.queries.acquire(s.Memory.Size.Bytes())
	var reusable *instance
	defer func() { c.queries.release(reusable) }() // also if a corrupt page panics

	in, err := c.queryInstance(idle, s)
	if err != nil {
		return Outcome{}, fmt.Errorf("query of canister %d: %w", id, err)
	}

	var out Outcome
	if err = in.begin(s); err == nil {
		if out, err = run(in); err == nil {
			err = in.rollback(s)
		}
	}
	if err != nil {
		return Outcome{}, fmt.Errorf("query of canister %d: %w", id, errors.Join(err, in.close()))
	}
	reusable = in
	c.config.Engine.countFuel(c.module, out.Fuel)
	return out, nil
}

// queryInstance returns an instance at state s. It either reuses or closes idle, which may be nil.
func (c *Canister) queryInstance(idle *instance, s State) (*instance, error) {
	// The code differs once optimized code has become ready.
	if idle != nil && idle.code == c.module.code() {
		err := idle.advance(s)
		if err == nil {
			return idle, nil
		}
		if !errors.Is(err, memstore.ErrSize) {
			return nil, errors.Join(err, idle.close())
		}
	}

	if idle != nil {
		if err := idle.close(); err != nil {
			return nil, err
		}
	}
	return c.queries.create(instanceConfig{Config: c.config, module: c.module, state: new(s), query: true})
}
