package application

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// OpenInstall is like Open for Install. It sends no calls, so a module needs no method.
func (a *App) OpenInstall(ctx context.Context, r Resume) (err error) {
	if err := a.openResumed(ctx, r); err != nil {
		return err
	}
	if a.Modules, err = workload.CompleteModules(a.Modules, nil); err != nil {
		return fmt.Errorf("--module: %w", err)
	}
	// Report a bad --init before a cluster starts. Install repeats this with the cluster's principals.
	return a.giveArguments(slices.Clone(a.Modules), appproperty.Principals(namesOf(a.Modules)))
}

// Installation is what Install did with one module.
type Installation struct {
	Name      string `json:"name"`
	Principal string `json:"principal"`
	// Kept is set if the cluster already had the canister. It was left as it was.
	Kept bool `json:"kept"`
}

// OtherModuleError means that a cluster has a canister with the name of a module, but with other code.
type OtherModuleError struct {
	Name string
	// HasStarted is set if only the running replicas have shown it. Their start has changed their folders.
	HasStarted bool
}

func (e *OtherModuleError) Error() string {
	effect := "changed"
	if e.HasStarted {
		effect = "installed"
	}
	return fmt.Sprintf("the cluster has a canister %s with another module; nothing was %s", e.Name, effect)
}

// Target is a running cluster that Install installs into.
type Target struct {
	Client *node.Client
	// Address is the client port of a member.
	Address string
	// Cache is the directory of compiled modules that the replicas share.
	Cache string
	// Upgradable names the canisters that may have another module, since the caller will upgrade them.
	Upgradable []string
}

// Install installs the modules that the cluster lacks. It never replaces a canister: if one has another module and is
// not upgradable, it installs nothing and returns an *OtherModuleError.
func (a *App) Install(ctx context.Context, t Target) ([]Installation, error) {
	// Once the session is open, the leader has applied every earlier installation.
	session, err := t.Client.OpenSession(ctx)
	if err != nil {
		return nil, fmt.Errorf("the cluster accepts no messages: %w", err)
	}
	there, next, err := t.canisters(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the cluster's canisters: %w", err)
	}

	// An install argument may name a canister that does not exist yet, so the principals are predicted, and verified at
	// the end.
	all, missing, principals, err := a.planInstall(there, next, t.Upgradable)
	if err == nil {
		err = a.giveArguments(missing, principals)
	}
	if err != nil {
		return nil, err
	}

	// Each module is compiled into the shared cache first, so that slow compilation cannot cause a timeout.
	kept := precompile.Restore(t.Cache, missing)
	for _, m := range missing {
		done := a.Compiling(m)
		compiler := precompile.Compiler{Cache: t.Cache, Modules: []workload.Module{m}, Say: func(string) {}, Kept: kept}
		compiler.Compile(ctx, "")
		done()
		a.Progress("installing " + m.Name)
		r, err := session.Change(ctx, m.Name, m.Installation())
		if err != nil {
			return nil, wording.Errorf("install canister %s: %w", m.Name, err)
		}
		if r.Status != fsm.StatusReplied && r.Status != fsm.StatusNoReply {
			return nil, m.NotInstalled(r.Status, r.Text)
		}
	}
	return all, t.verify(ctx, all)
}

// planInstall compares a.Modules with the cluster's canisters. It returns the modules to install, and the principals
// that all canisters will have if IDs are assigned from next on.
func (a *App) planInstall(there []node.CanisterReport, next uint64, upgradable []string) (all []Installation,
	missing []workload.Module, principals map[string]string, err error) {
	principals = map[string]string{}
	hashes, used := map[string]string{}, map[uint64]bool{}
	for _, c := range there {
		principals[c.Name], hashes[c.Name], used[c.ID] = principalOf(fsm.CanisterID(c.ID)), c.Module, true
	}

	for _, m := range a.Modules {
		hash, kept := hashes[m.Name]
		if kept && hash != m.Hash.String() && !slices.Contains(upgradable, m.Name) {
			return nil, nil, nil, &OtherModuleError{Name: m.Name, HasStarted: true}
		}
		if !kept {
			for used[next] {
				next++
			}
			principals[m.Name], used[next] = principalOf(fsm.CanisterID(next)), true
			missing = append(missing, m)
		}
		all = append(all, Installation{Name: m.Name, Principal: principals[m.Name], Kept: kept})
	}
	return all, missing, principals, nil
}

// canisters returns the leader's canisters, and the ID of the next one.
func (t Target) canisters(ctx context.Context) (_ []node.CanisterReport, next uint64, err error) {
	address := t.Address
	status, err := t.Client.Status(ctx, address)
	if err == nil && status.Role != "leader" && status.LeaderHTTP != "" {
		address = status.LeaderHTTP
		status, err = t.Client.Status(ctx, address)
	}
	if err != nil {
		return nil, 0, err
	}

	// The status lacks the next ID, so it is read from the newest state.
	held, err := t.Client.HoldState(ctx, address, uint64(fsm.NewestRound))
	if err != nil {
		return nil, 0, err
	}
	return status.Canisters, held.NextCanister, held.Drop(ctx)
}

// verify checks that the canisters got the predicted principals. A canister that was created meanwhile shifts them.
func (t Target) verify(ctx context.Context, all []Installation) error {
	there, _, err := t.canisters(ctx)
	for _, c := range there {
		for _, i := range all {
			if got := principalOf(fsm.CanisterID(c.ID)); i.Name == c.Name && got != i.Principal {
				return wording.Errorf("canister %s became %s, not %s as --init and the environment variables assumed",
					c.Name, got, i.Principal)
			}
		}
	}
	return err
}
