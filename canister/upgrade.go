//go:build cgo

package canister

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Upgrade replaces a canister's module. It runs the old module's canister_pre_upgrade and instantiates the new module,
// on a fresh memory with its data segments or on the kept memory. It then runs the start function, _initialize and
// canister_post_upgrade with arg. Stable memory and certified data are preserved, and globals are reset. The global
// timer is cleared unless the new module sets it, so on success Outcome.Timer is never nil. Limits.InstallFuel bounds
// the total fuel. The new module sees a version one higher than env's.
//
// On success the outcome is Replied with an empty reply. The pages that only the old canister used are released. The
// old canister then supports only Close, and queries on states that a memstore.Pin protects. With any other outcome,
// the new canister is nil and the old one is unchanged. After a host error during the upgrade, the old canister is
// unusable. If o.Guard undoes the upgrade, the outcome is Rejected.
//
// An upgrade that keeps the linear memory reads all of it once, to find what canister_pre_upgrade has changed.
func Upgrade(c Config, old *Canister, m *Module, env Env, arg []byte, o UpgradeOptions) (*Canister, Outcome, error) {
	if err := c.check(m); err != nil {
		return nil, Outcome{}, err
	}
	if old.broken != nil {
		return nil, Outcome{}, old.broken
	}
	c.Engine.hold(m)
	defer c.Engine.release(m)
	defer old.scheduleCleanup() // the hooks have kept the written pages of stable memory in the heap

	u := upgrade{Config: c, old: old, module: m, before: old.State()}
	out, err := u.run(env, arg, o)
	switch {
	case err != nil:
	case out.Status != Replied:
		err = u.abandon()
	case o.Guard != nil:
		out, err = u.finishIfAccepted(o.Guard, env, out)
	default:
		err = u.finish()
	}

	switch {
	case err == nil && out.Status == Replied:
		return newCanister(c, u.live, u.after), out, nil
	case err == nil:
		return nil, out, nil
	}
	old.broken = fmt.Errorf("upgrade of canister %d in round %d: %w", env.Canister, env.Round, err)
	return nil, Outcome{}, old.broken
}

// upgrade is an upgrade in progress.
type upgrade struct {
	Config
	old    *Canister
	module *Module
	before State

	kept  bool      // the new module keeps the old module's linear memory
	live  *instance // the instance of the new module
	after State
}

// run runs canister_pre_upgrade, instantiates the new module and runs its entry points. It commits nothing, so the
// upgrade can still be undone if one of these steps fails.
func (u *upgrade) run(env Env, arg []byte, o UpgradeOptions) (Outcome, error) {
	from, to := u.old.live, u.module.Program
	if err := from.begin(u.before); err != nil {
		return Outcome{}, err
	}
	from.stable.large = Rules(env.ClusterRules) >= largeUpgradeRules
	s := &setUp{fuel: u.Limits.InstallFuel, env: env}
	if !o.SkipPreUpgrade {
		out, err := s.run(from, []phase{{program.PreUpgradeExport, systemapi.InPreUpgrade, nil}})
		if err != nil || out.Status != Replied {
			return out, err
		}
	}
	s.timer, s.env.Timer = nil, 0
	u.kept = o.Memory.Keeps(from.module.Program, to)
	if size := uint64(from.size()) / perWasmPage; u.kept && size > to.MemoryMax {
		return failed(Trapped, fmt.Sprintf("the memory to keep has %d pages of 64 KiB, the new module has room for %d",
			size, to.MemoryMax), s.spent), nil
	}
	if err := u.enter(); err != nil {
		if err == errTrapAtInstantiation {
			return failed(Trapped, string(errTrapAtInstantiation), s.spent), nil
		}
		return Outcome{}, err
	}
	s.env.Version++
	out, err := s.run(u.live, []phase{
		{program.StartExport, systemapi.InStart, nil},
		{program.InitializeExport, systemapi.InInit, nil},
		{program.PostUpgradeExport, systemapi.InInit, arg},
	})
	if out.Timer == nil {
		out.Timer = new(uint64)
	}
	return out, err
}

// enter creates the new module's instance and begins its first transaction. The new instance takes over the old one's
// stable memory and certified data and, if u.kept is set, its linear memory. All three include the uncommitted changes
// of canister_pre_upgrade.
func (u *upgrade) enter() error {
	from := u.old.live
	c := instanceConfig{Config: u.Config, module: u.module}
	if u.kept {
		c.memory, c.like = u.before.Memory, from.tracked
	}
	var err error
	if u.live, err = newInstance(c); err != nil {
		return err
	}
	if u.kept {
		if err := u.live.lengthen(from.size()); err != nil {
			return err
		}
	}
	if err := u.live.begin(State{}); err != nil {
		return err
	}
	if u.kept {
		err = u.live.copyMemory(from, u.before.Memory)
	} else {
		u.live.writeSegments()
	}
	u.live.keep(from.kept)
	u.live.stable.takeOver(from.stable)
	u.live.certified = from.certified
	return err
}

// copyMemory copies the linear memory of the instance from into this instance's memory, which holds version v and must
// be at least as large. It writes only the pages that differ. To find them it reads v's pages from the store, since
// reading the instance's freshly mapped memory would fault on every page.
func (in *instance) copyMemory(from *instance, v memstore.Version) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	dst, src := in.memory(), from.memory()
	for at := 0; at < len(src); at += memstore.PageSize {
		old := zeroPage[:]
		if h, ok := v.Pages.Get(uint64(at / memstore.PageSize)); ok {
			old = in.config.Store.Page(h)
		}
		if page := src[at:][:memstore.PageSize]; !bytes.Equal(old, page) {
			copy(dst[at:], page)
		}
	}
	return nil
}

// abandon undoes an upgrade whose hooks have failed.
func (u *upgrade) abandon() (err error) {
	if u.live != nil {
		err = u.live.close()
	}
	return errors.Join(err, u.old.rollback())
}

// finish releases the old instance and commits the new one's changes.
func (u *upgrade) finish() error {
	from := u.takeOld()
	if from.tracked != nil {
		if err := from.tracked.Rollback(from.size()); err != nil && !errors.Is(err, memstore.ErrGrown) {
			return errors.Join(err, from.close())
		}
	}
	if err := from.close(); err != nil {
		return err
	}
	var err error
	if u.after, err = u.live.commit(); err != nil {
		return err
	}
	if !u.kept {
		u.Store.Drop(u.live.kept.Memory.Without(u.before.Memory))
	}
	return nil
}

// takeOld makes the old canister unusable, and returns its instance for the caller to close.
func (u *upgrade) takeOld() *instance {
	from := u.old.live
	u.old.live = nil
	u.old.broken = errors.New("the canister was upgraded")
	return from
}
