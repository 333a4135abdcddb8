package application

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// openUpgrades sets the Upgrade of each module whose upgrade the flags ask for, or should keep its state. principals
// maps every canister's name to its principal.
func (a *App) openUpgrades(ctx context.Context, principals map[string]string) error {
	names := namesOf(a.Modules)
	olds, err := appproperty.ByModule(a.unnamed(a.Spec.UpgradeFrom), names)
	if err != nil {
		return fmt.Errorf("--upgrade-from: %w", err)
	}
	args, err := appproperty.Inits(a.unnamed(a.Spec.UpgradeArgs), names, principals)
	if err != nil {
		return fmt.Errorf("--upgrade-arg: %w", err)
	}

	// Without flags for upgrades, a plan upgrades a raft.FSM only if no other module keeps its state. Otherwise the
	// plan may be a generated one, whose upgrades were meant for that other module, and which must repeat its run.
	isOther := func(m workload.Module) bool { return m.KeepsState && !IsFSM(m) }
	upgradesFSM := a.PlanUpgrades && len(olds)+len(args) == 0 && !slices.ContainsFunc(a.Modules, isOther)

	for i := range a.Modules {
		k := runner.Canister{Module: a.Modules[i]}
		if path, given := olds[k.Name]; given {
			if err := a.setOld(ctx, &k, path); err != nil {
				return err
			}
		}
		if text, given := args[k.Name]; given {
			if err := setUpgradeArg(&k, text); err != nil {
				return fmt.Errorf("--upgrade-arg: %w", err)
			}
		}

		if asked := k.Old != nil || k.UpgradeArg != nil; asked || k.KeepsState && (upgradesFSM || !IsFSM(k.Module)) {
			a.Modules[i].Upgrade = &workload.Upgrade{From: k.Old, Arg: k.UpgradeArg, Asked: asked,
				Judged: !a.Spec.NoProperties}
		}
	}
	return nil
}

// setInit encodes the text of --init for m, and for the older version that is installed first.
func setInit(m *workload.Module, text string) (err error) {
	m.Arg, err = initArgument(m, text)
	u := m.Upgrade
	if u == nil || u.From == nil {
		return err
	}

	if err != nil && u.Arg != nil { // the text need not fit the new version then
		m.Arg, err = u.Arg, nil
	}
	if err == nil {
		u.From.Arg, err = initArgument(u.From, text)
	}
	return err
}

// Upgrades reports whether plans may upgrade one of the modules, and whether the flags ask for that.
func (a *App) Upgrades() (possible, asked bool) {
	for _, m := range a.Modules {
		if m.Upgrade != nil {
			possible, asked = true, asked || m.Upgrade.Asked
		}
	}
	return possible, asked
}
