//go:build cgo

package canister

import (
	"cmp"
	"fmt"
)

// Finding and saving dirty pages costs more than running a small message, so the small executions of a round share one
// transaction. If one of them traps, the transaction is rolled back and the earlier ones run again. Execution is
// deterministic, so their outcomes are the same.
const (
	// sharedFuel is the most fuel that the executions of one shared transaction may use in total. It bounds the work
	// that is repeated after a trap. Fuel does not price page faults, so repeating scattered writes takes longer than
	// their fuel suggests. A small Motoko update takes 50 000 units.
	sharedFuel = 4_000_000
	// waryExecutions is the number of executions for which sharing is suspended after a trap, since traps tend to
	// cluster.
	waryExecutions = 16
)

// sharing is the state of a canister's shared transaction, which stays open across several executions.
type sharing struct {
	on   bool // set during a call to Together
	wary int
	// kept are the successful executions that are not yet committed. fuel is their total fuel.
	kept []keptExecution
	fuel uint64
}

// keptExecution records an execution, so that it can be repeated after a rollback.
type keptExecution struct {
	env  Env
	in   Input
	fuel uint64
}

// Together calls run and batches the executions in it: the Execute calls that run makes may share one transaction,
// which is committed before Together returns. Outcomes and the final State are the same as without batching.
//
// Until Together returns, State may not reflect the latest executions, the arguments of Execute must not be modified,
// and no outcome may be sent outside the replica. Only the calling goroutine may call Execute.
func (c *Canister) Together(run func() error) error {
	if c.broken == nil {
		if c.broken = c.switchCode(); c.broken != nil {
			return c.broken
		}
	}

	c.shared.on = true
	err := run()
	c.shared.on = false

	if c.broken != nil {
		return err
	}
	c.broken = c.commitShared()
	return cmp.Or(err, c.broken)
}

// share tries to leave the transaction open after the successful execution e, and reports whether it did. If not, the
// caller must commit. An execution that wrote stable memory ends the transaction, because each execution is charged for
// the stable pages that it writes. So does an execution that grew the memory, because callers read the memory's size
// from State.
func (c *Canister) share(e keptExecution) bool {
	s := c.shared
	s.wary = max(s.wary-1, 0)

	mayShare := s.on && s.wary == 0 && s.fuel+e.fuel <= sharedFuel
	if !mayShare || c.live.stable.Written() > 0 || c.live.size() != c.state.Load().Memory.Size {
		return false
	}

	e.env.Log = nil // its output was already logged
	s.kept = append(s.kept, e)
	s.fuel += e.fuel
	return true
}

// commitShared commits the transaction that earlier executions left open, if there is one.
func (c *Canister) commitShared() error {
	if len(c.shared.kept) == 0 {
		return nil
	}
	return c.commit()
}

// redo runs the successful executions of a shared transaction again and commits them. It is called after a later
// execution has trapped, since its rollback undid them too.
func (c *Canister) redo() error {
	c.shared.wary = waryExecutions
	for i, e := range c.shared.kept {
		if i == 0 {
			if err := c.live.beginKind(c.State(), e.in.kind()); err != nil {
				return err
			}
		}

		t, occasion, _, _ := e.in.lookup(c.module.Program)
		out, err := c.live.run(t, e.in.execution(e.env, occasion, c.config.Limits.Fuel))
		if err != nil {
			return err
		}

		// The first run's outcome stands. If this run differs, the state no longer matches that outcome.
		if !out.Status.Committed() || out.Fuel != e.fuel {
			return fmt.Errorf("message %d used %d units of fuel; run again on the same state, it ended as %s with %d", e.env.Message, e.fuel, out.Status, out.Fuel)
		}
	}
	return c.commitShared()
}
