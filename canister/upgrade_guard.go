//go:build cgo

package canister

import (
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
)

// A guard's queries must not see each other's writes, and transactions do not nest. So a guarded upgrade commits the
// new instance first, while the store keeps the old state as it keeps a snapshot. Then it frees one of the two states.

// finishIfAccepted is like finish if the guard accepts the upgrade, and like abandon if not. env is the old module's
// environment, and out the outcome of the hooks.
func (u *upgrade) finishIfAccepted(guard UpgradeGuard, env Env, out Outcome) (Outcome, error) {
	accepted := false
	err := u.endTransactions()
	if err == nil {
		upgraded := env
		upgraded.Version++
		upgraded.Timer = *out.Timer
		upgraded.Balance = env.Balance.Sub(out.CyclesBurned)
		accepted, err = guard.Accepts(u.old.live.querier(env, u.before), u.live.querier(upgraded, u.after))
	}
	if err != nil {
		return Outcome{}, errors.Join(err, u.live.close())
	}

	if !accepted {
		err = u.live.close()
		u.release(u.after, Kept{Memory: memstore.Shared{u.before.Memory}, Stable: memstore.Shared{u.before.Stable}})
		return failed(Rejected, "the guard has undone the upgrade", out.Fuel), err
	}

	err = u.takeOld().close()
	u.release(u.before, u.live.kept.with(u.after))
	return out, err
}

// endTransactions ends the transactions of both instances, and frees no page of either state. The old instance goes
// first, which returns the memory that canister_pre_upgrade has used.
func (u *upgrade) endTransactions() error {
	if err := u.old.rollback(); err != nil {
		return err
	}

	snapshots := u.live.kept
	u.live.keep(snapshots.with(u.before))
	defer u.live.keep(snapshots)

	var err error
	u.after, err = u.live.commit()
	return err
}

// with returns k together with the memories of s.
func (k Kept) with(s State) Kept {
	return Kept{Memory: append(slices.Clip(k.Memory), s.Memory), Stable: append(slices.Clip(k.Stable), s.Stable)}
}

// release frees the pages of s that no version in others has.
func (u *upgrade) release(s State, others Kept) {
	u.Store.Drop(others.Memory.Without(s.Memory))
	u.Store.Drop(others.Stable.Without(s.Stable))
}

// querier returns a QueryFunc for an idle instance that is at the state s.
func (in *instance) querier(env Env, s State) QueryFunc {
	return func(msg Message) (Outcome, error) {
		kind, export := in.module.Program.Method(msg.Method)
		if kind != program.Query {
			return methodNotFound("query", msg.Method), nil
		}

		if err := in.begin(s); err != nil {
			return Outcome{}, err
		}
		x := systemapi.Execution{Env: env, Occasion: systemapi.InReplicatedQuery, Arg: msg.Arg, Method: msg.Method,
			Fuel: in.config.Limits.Fuel}
		out, err := in.run(target{export: export}, x)
		if err != nil {
			return Outcome{}, err
		}
		return out, in.rollback(s)
	}
}
