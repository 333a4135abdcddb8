package guestbench

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// resident runs a replica's canisters on ordinary anonymous memory, which is never protected or rolled back. Only the
// pages that an execution adds by growing the memory are scanned and committed, once; see committing.
type resident struct {
	store     *memstore.Store
	canisters map[uint64]*untracked // by canister ID
}

// untracked is a canister, and the tracker of its memory. The tracker reports no dirty pages until root asks for them.
type untracked struct {
	// Mechanism is TrackerCompare, which leaves the memory alone and reports every page.
	memstore.Mechanism
	memory *memstore.Memory // nil if the module has none
	report bool
	live   *canister.Canister
}

// Track implements memstore.Tracking.
func (u *untracked) Track(m *memstore.Memory, c memstore.MemoryConfig) (_ memstore.Mechanism, err error) {
	u.memory = m
	u.Mechanism, err = memstore.TrackerCompare.Track(m, c)
	return u, err
}

// Collect implements memstore.Mechanism.
func (u *untracked) Collect(runs []memstore.PageRun) ([]memstore.PageRun, error) {
	if !u.report {
		return runs, nil
	}
	return u.Mechanism.Collect(runs)
}

// install repeats the replica's installations.
func (r *resident) install(installs []install) error {
	for _, i := range installs {
		u := &untracked{}
		i.config.Store, i.config.Tracker = r.store, u
		live, out, err := canister.Install(i.config, i.module, i.env, i.arg)
		if err != nil {
			return err
		}
		if live == nil {
			return fmt.Errorf("installation on resident memory: %s", out)
		}
		u.live, r.canisters[i.env.Canister] = live, u
	}
	return nil
}

// kept reports whether the replica kept the changes of x.
func (r *resident) kept(x *execution) bool {
	if !x.status.Committed() {
		return false
	}
	u := r.canisters[x.env.Canister]
	if u == nil || x.in.Entry != canister.EntryUpdate {
		return true
	}
	kind, _ := u.live.Module().Program.Method(x.in.Method)
	return kind == program.Update
}

// repeat runs the executions, and checks that they end as they did on the replica.
func (r *resident) repeat(executions []execution) error {
	for len(executions) > 0 {
		id := executions[0].env.Canister
		u := r.canisters[id]
		if u == nil {
			return errChanged
		}
		// Together saves most of the empty commits.
		err := u.live.Together(func() error {
			for ; len(executions) > 0 && executions[0].env.Canister == id; executions = executions[1:] {
				if err := u.execute(&executions[0]); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// errChanged reports a change of a canister that the resident side cannot repeat.
var errChanged = errors.New("a canister installed another one: the benchmark cannot repeat management calls")

// errDifferent reports that the two sides did not do the same work.
var errDifferent = errors.New("the replica and resident memory differ")

func (u *untracked) execute(x *execution) error {
	out, err := u.live.Execute(x.env, x.in)
	if err == nil && (out.Status != x.status || out.Fuel != x.fuel || !bytes.Equal(out.Reply, x.reply)) {
		return fmt.Errorf("%w: method %q in round %d: %s, %d bytes, fuel %d; and %s", errDifferent, x.in.Method,
			x.env.Round, x.status, len(x.reply), x.fuel, out)
	}
	return err
}

// root commits the whole memory, and returns the root of the canister's state.
func (u *untracked) root(store *memstore.Store) (pagetrie.Hash, error) {
	state := u.live.State()
	if u.memory != nil {
		u.report = true
		if err := u.memory.Begin(); err != nil {
			return pagetrie.Hash{}, err
		}
		commit, err := u.memory.Commit(state.Memory.Size)
		if err != nil {
			return pagetrie.Hash{}, err
		}
		state.Memory = commit.Version
	}
	return state.Root(store), nil
}

// check compares the canisters' roots with those of the replica.
func (r *resident) check(want map[uint64]pagetrie.Hash) error {
	for id, u := range r.canisters {
		got, err := u.root(r.store)
		if err != nil {
			return err
		}
		if got != want[id] {
			return fmt.Errorf("%w: canister %d has the roots %s and %s", errDifferent, id, want[id], got)
		}
	}
	return nil
}

// committing returns the total time of the linear memories' commits. An untracked program would not spend it.
func (r *resident) committing() (total time.Duration) {
	for _, u := range r.canisters {
		if u.memory != nil {
			s := u.memory.Stats()
			total += s.Find + s.Compare + s.Save
		}
	}
	return total
}

// sizes returns the bytes of all linear memories and of all stable memories.
func (r *resident) sizes() (linear, stable uint64) {
	for _, u := range r.canisters {
		state := u.live.State()
		linear, stable = linear+state.Memory.Size.Bytes(), stable+state.Stable.Size.Bytes()
	}
	return linear, stable
}

func (r *resident) close() (err error) {
	for _, u := range r.canisters {
		err = errors.Join(err, u.live.Close())
	}
	return errors.Join(err, r.store.Close())
}
