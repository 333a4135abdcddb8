//go:build cgo

package canister

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
)

func (c Config) check(m *Module) error {
	if err := c.Validate(); err != nil {
		return fmt.Errorf("canister configuration: %w", err)
	}
	have, want := m.Program.Config, c.shape()
	if have.MemoryPages != want.MemoryPages || have.StackUnits != want.StackUnits {
		return fmt.Errorf("module %s was prepared under other limits: %d pages and %d units of stack, not %d and %d",
			m.Program.Hash, have.MemoryPages, have.StackUnits, want.MemoryPages, want.StackUnits)
	}
	if have.BulkUnits != want.BulkUnits || (have.Rules < program.TrapFuelRules) != (want.Rules < program.TrapFuelRules) {
		return fmt.Errorf("module %s was prepared under other rules than %d", m.Program.Hash, c.Rules)
	}
	return nil
}

// Canister is a running program with its state. Its Wasm instance is reused between messages.
//
// Call Execute, Update and Close from one goroutine. Query and State may run concurrently with Execute and Update.
type Canister struct {
	config  Config
	module  *Module
	live    *instance
	state   atomic.Pointer[State]
	broken  error // the error that made the canister unusable
	queries *queryPool
	shared  *sharing
	// keepsCode is set if the switch to optimized code has failed (tier.go).
	keepsCode bool
	closed    bool
}

// Install creates a canister. It initialises a fresh memory from the data segments, then runs the start function,
// _initialize and canister_init with arg. On success the outcome is Replied with an empty reply; otherwise the canister
// is nil. Limits.InstallFuel bounds the total fuel.
func Install(c Config, m *Module, env Env, arg []byte) (*Canister, Outcome, error) {
	if err := c.check(m); err != nil {
		return nil, Outcome{}, err
	}
	c.Engine.hold(m)
	defer c.Engine.release(m)

	in, err := newInstance(instanceConfig{Config: c, module: m})
	if err == errTrapAtInstantiation {
		return nil, failed(Trapped, string(errTrapAtInstantiation), 0), nil
	}
	if err != nil {
		return nil, Outcome{}, fmt.Errorf("install: %w", err)
	}
	out, state, err := in.install(env, arg)
	if err != nil || out.Status != Replied {
		if err = errors.Join(err, in.close()); err != nil {
			return nil, Outcome{}, fmt.Errorf("install: %w", err)
		}
		return nil, out, nil
	}
	c.Engine.startWarmup(m)
	return newCanister(c, in, state), out, nil
}

// install initialises a fresh instance and commits its first state.
func (in *instance) install(env Env, arg []byte) (Outcome, State, error) {
	if err := in.begin(State{}); err != nil {
		return Outcome{}, State{}, err
	}
	in.writeSegments()
	s := &setUp{fuel: in.config.Limits.InstallFuel, env: env}
	out, err := s.run(in, []phase{
		{program.StartExport, systemapi.InStart, nil},
		{program.InitializeExport, systemapi.InInit, nil},
		{program.InitExport, systemapi.InInit, arg},
	})
	if err != nil || out.Status != Replied {
		return out, State{}, err
	}
	state, err := in.commit()
	return out, state, err
}

// setUp runs the entry points of an installation or upgrade in sequence, under one shared fuel limit.
type setUp struct {
	env    Env
	fuel   uint64 // the fuel limit for all phases together
	spent  uint64
	steps  uint32 // number of phases run so far
	timer  *uint64
	burned systemapi.Cycles
}

// phase is one step of an installation or upgrade, such as canister_init. It is skipped if the module does not export
// the function.
type phase struct {
	export   string
	occasion systemapi.Occasion
	arg      []byte
}

// run runs the phases in order. It returns Replied, or the outcome of the first one that fails.
func (s *setUp) run(in *instance, phases []phase) (Outcome, error) {
	for _, st := range phases {
		if !in.module.Program.Has(st.export) {
			continue
		}
		s.steps++
		out, err := in.run(target{export: st.export}, systemapi.Execution{Env: s.env, Occasion: st.occasion, Arg: st.arg,
			Step: s.steps, Fuel: s.fuel - s.spent})
		s.spent += out.Fuel
		if err != nil || !out.Status.Committed() {
			out.Fuel = s.spent
			return out, err
		}
		s.burned, s.env.Balance = s.burned.Add(out.CyclesBurned), s.env.Balance.Sub(out.CyclesBurned)
		if out.Timer != nil {
			s.timer, s.env.Timer = out.Timer, *out.Timer
		}
	}
	return Outcome{Status: Replied, Fuel: s.spent, Timer: s.timer, CyclesBurned: s.burned}, nil
}

// Restore creates a canister from a saved state, without running code or writing data segments. Unless s is the
// canister's newest state, the caller must hold a memstore.Pin that keeps its pages from being freed.
func Restore(c Config, m *Module, s State) (*Canister, error) {
	if err := c.check(m); err != nil {
		return nil, err
	}
	if !s.fits(m.Program) {
		return nil, fmt.Errorf("restore: a state of %d pages and %d globals cannot be one of module %s",
			s.Memory.Size, len(s.Globals), m.Program.Hash)
	}
	in, err := newInstance(instanceConfig{Config: c, module: m, state: &s})
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	defer c.Engine.startWarmup(m) // once the canister holds the module
	return newCanister(c, in, s), nil
}

func newCanister(c Config, in *instance, s State) *Canister {
	can := &Canister{config: c, module: in.module, live: in, shared: new(sharing)}
	c.Engine.hold(in.module)
	can.state.Store(&s)
	can.queries = newQueryPool(&c.Engine.queryBudget)
	return can
}

// Module returns the canister's module.
func (c *Canister) Module() *Module { return c.module }

// State returns the canister's latest committed state, in constant time. Within Together it may lag behind Execute.
func (c *Canister) State() State { return *c.state.Load() }

// Keep tells the canister which earlier states are still in use, such as its snapshots. Later executions and upgrades
// do not free the pages of those states when they overwrite them. Keep must not run concurrently with Execute.
func (c *Canister) Keep(k Kept) {
	if c.live != nil {
		c.live.keep(k)
	}
}

func (in *instance) keep(k Kept) {
	if in.kept = k; in.tracked != nil {
		in.tracked.Share(k.Memory)
	}
}

// Update runs one message: Execute with EntryUpdate.
func (c *Canister) Update(env Env, msg Message) (Outcome, error) {
	return c.Execute(env, Input{Method: msg.Method, Arg: msg.Arg})
}

// Execute runs one entry point. A query method may be called as an update, but its changes are discarded. The state
// changes only if the outcome's Status.Committed returns true. After an error the canister is unusable, and its replica
// must stop.
func (c *Canister) Execute(env Env, in Input) (Outcome, error) {
	if c.broken != nil {
		return Outcome{}, c.broken
	}
	var out Outcome
	var err error
	if !c.shared.on { // Together has switched
		err = c.switchCode()
	}
	if err == nil {
		out, err = c.execute(env, in)
	}
	if err != nil {
		c.broken = fmt.Errorf("execution of canister %d in round %d: %w", env.Canister, env.Round, err)
		return Outcome{}, c.broken
	}
	return out, nil
}

// execute runs one entry point in a transaction, and then rolls it back, leaves it open or commits it.
func (c *Canister) execute(env Env, in Input) (Outcome, error) {
	t, occasion, keep, out := in.lookup(c.module.Program)
	if out.Status != 0 { // there is nothing to run, as for an unknown method
		return out, nil
	}

	if err := c.begin(in.kind(), keep); err != nil {
		return Outcome{}, err
	}
	out, err := c.live.run(t, in.execution(env, occasion, c.config.Limits.Fuel))
	if err != nil {
		return Outcome{}, err
	}
	c.config.Engine.countFuel(c.module, out.Fuel)

	switch {
	case !keep:
		// begin has committed the shared transaction, so only this execution is undone.
		return out, c.rollback()
	case !out.Status.Committed():
		// The rollback also undoes the earlier executions of a shared transaction.
		if err := c.rollback(); err != nil {
			return Outcome{}, err
		}
		return out, c.redo()
	case c.share(keptExecution{env, in, out.Fuel}):
		return out, nil
	}
	return out, c.commit()
}

// begin starts a transaction for an execution, or continues the shared transaction that earlier executions left open.
// keep says whether the execution's changes are to be kept. If not, it will be rolled back, so begin commits the shared
// transaction first. kind is the tracker hint from Input.kind.
func (c *Canister) begin(kind uint64, keep bool) error {
	if keep && len(c.shared.kept) > 0 {
		return nil
	}
	if err := c.commitShared(); err != nil {
		return err
	}
	return c.live.beginKind(c.State(), kind)
}

// commit commits the open transaction and makes its result the canister's state.
func (c *Canister) commit() error {
	c.shared.kept = nil
	c.shared.fuel = 0

	state, err := c.live.commit()
	if err == nil {
		c.state.Store(&state)
	}
	return err
}

// rollback undoes the open transaction.
func (c *Canister) rollback() error { return c.live.rollback(c.State()) }

// Audit checks that n pages of the instance's linear memory, starting at page from, equal those of the committed State:
// see memstore.Memory.Audit. It must not run concurrently with Execute, nor within Together. After an error the
// canister is unusable.
func (c *Canister) Audit(from memstore.PageIndex, n memstore.PageCount) error {
	if c.broken == nil && c.live.tracked != nil {
		c.broken = c.live.tracked.Audit(from, n)
	}
	return c.broken
}

// Close frees the canister's instances; its states stay in the Store. Queries must have ended.
func (c *Canister) Close() error {
	err := c.queries.close()
	if c.live != nil {
		err = errors.Join(err, c.live.close())
		c.live = nil
	}
	c.broken = errors.New("the canister is closed")

	if !c.closed {
		c.closed = true
		c.config.Engine.release(c.module)
		c.scheduleCleanup()
	}
	return err
}

// scheduleCleanup tells the engine that an instance of the canister has ended.
func (c *Canister) scheduleCleanup() {
	s := c.State()
	c.config.Engine.scheduleCleanup(uint64(len(c.module.Program.Binary)) + (s.Memory.Size + s.Stable.Size).Bytes())
}
