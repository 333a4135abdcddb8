//go:build cgo

package canister

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Reset sets the canister to s, which may be any state of the same module. For an earlier one, call
// memstore.Store.Branch beforehand, so that the Store keeps the pages of old states. The cost is proportional to the
// number of pages that differ.
func (c *Canister) Reset(s State) error {
	if c.broken != nil {
		return c.broken
	}
	if !s.fits(c.module.Program) {
		return fmt.Errorf("reset: the state is not one of module %s", c.module.Program.Hash)
	}
	if err := c.live.reset(s); err != nil {
		c.broken = fmt.Errorf("reset canister: %w", err)
		return c.broken
	}
	c.state.Store(&s)
	return nil
}

// reset is like advance, but can also shrink the memory. If the tracker cannot follow that, reset attaches a new one,
// which loads the whole memory.
func (in *instance) reset(s State) error {
	if in.tracked == nil || in.size() <= s.Memory.Size {
		return in.advance(s)
	}

	switch err := in.tracked.Shrink(s.Memory); {
	case err == nil:
		return errors.Join(in.shrinkTo(s.Memory.Size), in.globals.write(s.Globals))
	case !errors.Is(err, memstore.ErrSize):
		return err
	}

	if err := errors.Join(in.tracked.Detach(), in.shrinkTo(s.Memory.Size)); err != nil {
		return err
	}
	return in.lay(instanceConfig{Config: in.config, module: in.module, state: &s})
}

// QueryLive is like Query on the newest state, but runs on the instance that runs updates. That saves keeping a query
// instance up to date. It must not run concurrently with Execute, nor within Together.
func (c *Canister) QueryLive(env Env, msg Message) (Outcome, error) {
	kind, export := c.module.Program.Method(msg.Method)
	if c.broken != nil || kind != program.Query {
		return methodNotFound("query", msg.Method), c.broken
	}
	var out Outcome
	err := c.live.beginKind(c.State(), Input{Method: msg.Method}.kind())
	if err == nil {
		out, err = c.live.runQuery(export, env, msg.Arg)
	}
	if err == nil {
		err = c.rollback()
	}
	if err != nil {
		c.broken = fmt.Errorf("query of canister %d: %w", env.Canister, err)
	}
	return out, c.broken
}
