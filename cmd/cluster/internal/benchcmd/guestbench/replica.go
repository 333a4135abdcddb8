package guestbench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Rounds carry made-up times, so that a run repeats the same executions. Go's collector reads the clock.
var firstRound = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const roundInterval = time.Millisecond

// replica is a state machine with a node's defaults, driven without raft. It records what the machine executes.
type replica struct {
	machine  *fsm.Machine
	index    uint64
	tracker  memstore.Tracking
	memories []*memstore.Memory

	installs   []install
	executions []execution
	failure    string // the status and text of the latest execution that was rolled back
	// hashing is the total time spent on hashes. hashBegan is the start of the latest interval.
	hashing   time.Duration
	hashBegan time.Time
}

// install holds the arguments of a canister.Install.
type install struct {
	config canister.Config
	module *canister.Module
	env    canister.Env
	arg    []byte
}

// execution holds the arguments of a Canister.Execute, and the parts of its outcome that the resident side checks.
type execution struct {
	env    canister.Env
	in     canister.Input
	status canister.Status
	fuel   uint64
	reply  []byte
}

func newReplica(engine *canister.Engine, tracker memstore.Tracking) (_ *replica, err error) {
	r := &replica{tracker: tracker}
	// One worker, because the resident side runs its canisters one after another too.
	r.machine, err = fsm.New(fsm.Config{Engine: engine, Tracker: r, Trace: r, Workers: 1})
	return r, err
}

// Track implements memstore.Tracking. It notes the memory for stats, and does not wrap the mechanism.
func (r *replica) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	r.memories = append(r.memories, m)
	return r.tracker.Track(m, c)
}

// Installed implements fsm.Tracer.
func (r *replica) Installed(config canister.Config, module *canister.Module, env canister.Env, arg []byte) {
	env.Log = nil
	r.installs = append(r.installs, install{config, module, env, arg})
}

// Executed implements fsm.Tracer.
func (r *replica) Executed(env canister.Env, in canister.Input, out canister.Outcome) {
	if !out.Status.Committed() {
		r.failure = fmt.Sprintf("%s: %q", out.Status, out.Text)
	}
	env.Log = nil
	r.executions = append(r.executions, execution{env, in, out.Status, out.Fuel, out.Reply})
}

// Hashing implements fsm.Tracer.
func (r *replica) Hashing(begin bool) {
	if begin {
		r.hashBegan = time.Now()
	} else {
		r.hashing += time.Since(r.hashBegan)
	}
}

func (r *replica) apply(messages ...fsm.Message) (*fsm.RoundResult, error) {
	r.index++
	at := firstRound.Add(time.Duration(r.index) * roundInterval)
	return r.machine.ApplyRound(r.index, &fsm.Round{Time: at.UnixNano(), Messages: messages})
}

// start bootstraps the machine under the newest rule set, and installs the modules.
func (r *replica) start(modules []workload.Module) error {
	bootstrap := fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}
	if _, err := r.apply(bootstrap.Message().WithSecret([32]byte{1})); err != nil {
		return err
	}
	for _, m := range modules {
		round, err := r.apply(m.Installation())
		if err != nil {
			return err
		}
		if result := round.Results[0]; result.Status != fsm.StatusReplied {
			return m.NotInstalled(result.Status, result.Text)
		}
	}
	return nil
}

// counts returns the counters of all memories together.
func (r *replica) counts() (c Counts) {
	for _, m := range r.memories {
		s := m.Stats()
		c = c.plus(1, Counts{Transactions: int64(s.Messages), Faults: int64(s.Faults + s.Signals),
			Syscalls: int64(s.Syscalls), Compared: int64(s.Compared), Dirty: int64(s.Changed),
			Audited: int64(s.Audited), Find: s.Find, Compare: s.Compare, Save: s.Save})
	}
	return c
}

// roots audits all memory, and returns the root of each canister's state by canister ID.
func (r *replica) roots(ctx context.Context) (_ map[uint64]pagetrie.Hash, err error) {
	if _, err := r.machine.Audit(ctx); err != nil {
		return nil, err
	}
	view, err := r.machine.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, view.Release()) }()
	roots := map[uint64]pagetrie.Hash{}
	for _, i := range r.installs {
		c, ok := view.Canister(fsm.CanisterID(i.env.Canister))
		if !ok {
			return nil, fmt.Errorf("canister %d was deleted", i.env.Canister)
		}
		state := canister.State{Globals: c.Globals, CertifiedData: c.CertifiedData}
		state.Memory, _ = view.Memory(c.Memory)
		state.Stable, _ = view.Memory(c.Stable)
		roots[i.env.Canister] = state.Root(i.config.Store)
	}
	return roots, nil
}
