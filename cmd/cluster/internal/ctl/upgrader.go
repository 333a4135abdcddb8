package ctl

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// upgrader upgrades one program, and warns of what the upgrade has done to its state, its clients and its invariants.
// The warnings affect neither the outcome nor the exit code. `cluster upgrade` and `cluster up --watch` share it.
type upgrader struct {
	inspector
	// module is the new version.
	module *workload.Module
	// accepted has the risks that commit accepts.
	accepted []preflight.Risk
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
	// Without a leader, the status is that of a replica that may become one.
	if s := u.leaderStatus(ctx).Status; s != nil && s.NewestRules == 0 {
		return callFailed("upgrade "+u.module.Name, fmt.Errorf("the %s %s runs Lockstep %s, which does not check an "+
			"upgrade: upgrade the replicas first", s.Role, s.Node, s.Program))
	}
	isGuarded := !slices.Contains(u.accepted, preflight.BrokenInvariants)
	if isGuarded && len(u.module.Properties.Invariants) > 0 {
		preflight.SetGuard(&msg, nil) // an older replica may still take over, and adds none by itself
	}

	log := u.markUpgradeLog(ctx, msg.Module)
	r, err := u.commit(msg)
	if err != nil {
		return err
	}

	u.warn(r.Warnings...)
	u.warn(log.warnings(ctx, u.module.Name, r.Round)...)
	if isGuarded {
		u.warn(u.guardWarnings(r)...)
	} else {
		u.warn(u.askInvariants(ctx)...)
	}
	return nil
}
