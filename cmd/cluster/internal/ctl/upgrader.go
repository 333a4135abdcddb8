package ctl

import (
	"context"
	"io"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/prepared"
	"github.com/lockstep-raft/lockstep/node"
)

// uncheckedWarning precedes the error of a failed inspection.
const uncheckedWarning = "could not check whether the upgrade discarded unsaved state or removed methods: "

// upgrader upgrades one program, and warns of what the upgrade has done to its state, its clients and its invariants.
// The warnings affect neither the outcome nor the exit code. `cluster upgrade` and `cluster up --watch` share it.
type upgrader struct {
	inspector
	// module is the new version.
	module *workload.Module
	// commit sends the upgrade. It returns an error unless the upgrade has succeeded.
	commit func(fsm.Message) (node.Response, error)
	// stderr receives the warnings.
	stderr io.Writer
}

func (u *upgrader) warn(warnings ...string) {
	for _, warning := range warnings {
		cli.Printf(u.stderr, "warning: %s: %s\n", u.module.Name, cli.Escape(warning, ""))
	}
}

// run performs the upgrade msg.
func (u *upgrader) run(ctx context.Context, msg fsm.Message) error {
	before, inspectErr := u.inspectCanister(ctx, u.module.Name, node.NewestRound, true)
	if inspectErr == nil {
		return u.runInspected(ctx, msg, before)
	}

	if _, err := u.commitAndWarn(ctx, msg); err != nil {
		return err
	}
	u.warn(uncheckedWarning + inspectErr.Error())
	return nil
}

// runInspected is run for a caller that has inspected the canister and its module.
func (u *upgrader) runInspected(ctx context.Context, msg fsm.Message, before *inspectedCanister) error {
	round, err := u.commitAndWarn(ctx, msg)
	if err != nil {
		return err
	}

	warnings, err := upgradeWarnings(before, msg, func() (*inspectedCanister, error) {
		return u.inspectCanister(ctx, u.module.Name, round, false)
	})
	u.warn(warnings...)
	if err != nil {
		u.warn(uncheckedWarning + err.Error())
	}
	return nil
}

// commitAndWarn sends an upgrade, prints the warnings that need no inspection, and returns the upgrade's round.
func (u *upgrader) commitAndWarn(ctx context.Context, msg fsm.Message) (round uint64, err error) {
	u.warn(u.memoryWarnings(ctx, u.module.Name, msg)...) // afterwards, no replica may be left to ask

	log := u.markUpgradeLog(ctx, msg.Module)
	r, err := u.commit(msg)
	if err != nil {
		return 0, err
	}

	u.warn(log.warnings(ctx, u.module.Name, r.Round)...)
	if prepared.IsGuarded(&msg) {
		u.warn(u.guardWarnings(r)...)
	} else {
		u.warn(u.askInvariants(ctx)...)
	}
	return r.Round, nil
}
