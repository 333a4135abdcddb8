package dryrun

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
)

// ArgumentEffect is the fields that an upgrade's argument sets in the result of New. It serves a real upgrade, for
// which no copy of the state is made.
type ArgumentEffect struct {
	fresh    *gostate.State
	settings []gostate.Change
	// Incomplete says why the argument may set further fields, or is "".
	Incomplete string
}

// WithArgumentEffect installs c.Module on an empty state, and calls use with the effect of c.Upgrade.Arg. The effect is
// valid until use returns. oldArgument is that of the previous version, or nil. c.Checkpoint is not used.
func WithArgumentEffect(c Config, oldArgument []byte, use func(*ArgumentEffect) error) error {
	return withMachine(c.Cache, nil, func(machine *fsm.Machine) error {
		if err := bootstrap(machine, c); err != nil {
			return err
		}

		r := newRehearsal(c, machine)
		fresh, settings, err := r.newSettings(installation{module: c.Module.Wasm, argument: oldArgument})
		if err != nil {
			return err
		}
		return use(&ArgumentEffect{fresh: fresh, settings: settings, Incomplete: r.report.NewNotCompared})
	})
}

// bootstrap installs c.Module on an empty machine, with the upgrade's argument.
func bootstrap(machine *fsm.Machine, c Config) error {
	messages := []fsm.Message{
		fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message().WithSecret([32]byte{1}),
		{Kind: fsm.KindInstall, Canister: c.Module.Name, Module: c.Module.Wasm, Arg: c.Upgrade.Arg,
			Caller: c.Upgrade.Caller},
	}
	for i, m := range messages {
		round, err := machine.ApplyRound(uint64(i+1), &fsm.Round{Time: c.Now.UnixNano(), Messages: []fsm.Message{m}})
		if err != nil {
			return err
		}
		if result := round.Results[0]; !succeeded(result) {
			return fmt.Errorf("%w: %s", errNewFailed, result.Status)
		}
	}
	return nil
}

// Overridden returns the fields in which an upgraded state lacks the effect. They have no keys or values, since the
// output of a deployment is often kept.
func (e *ArgumentEffect) Overridden(upgraded *gostate.State) (fields []string, err error) {
	for _, s := range e.settings {
		if slices.Contains(fields, s.Field) {
			continue
		}
		isLost, err := differAt(e.fresh, upgraded, s.Path)
		if err != nil {
			return nil, err
		}
		if isLost {
			fields = append(fields, s.Field)
		}
	}
	return fields, nil
}
