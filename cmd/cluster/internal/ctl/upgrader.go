package ctl

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/preflight"
	"github.com/lockstep-raft/lockstep/node"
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
	if leader := u.leaderStatus(ctx).Status; leader != nil && leader.Role == "leader" && leader.NewestRules == 0 {
		return callFailed("upgrade "+u.module.Name, fmt.Errorf("the leader %s runs Lockstep %s, which does not check "+
			"an upgrade: upgrade the replicas first", leader.Node, leader.Program))
	}

	log := u.markUpgradeLog(ctx, msg.Module)
	r, err := u.commit(msg)
	if err != nil {
		return err
	}

	u.warn(r.Warnings...)
	u.warn(log.warnings(ctx, u.module.Name, r.Round)...)
	if slices.Contains(u.accepted, preflight.BrokenInvariants) {
		u.warn(u.askInvariants(ctx)...)
	} else {
		u.warn(u.guardWarnings(r)...)
	}
	return nil
}
