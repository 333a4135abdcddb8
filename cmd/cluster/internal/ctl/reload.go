package ctl

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Reloader upgrades the programs of one local cluster without being asked, for `cluster up --watch`.
type Reloader struct {
	// Command is the running `cluster up`. It shows the warnings and the slow steps.
	Command *cobra.Command
	App     *application.App
	// Nodes has the replicas' client addresses. The environment has no say: it may name another cluster.
	Nodes []string
}

// HeldError means that an upgrade was not sent, since it might lose data.
type HeldError struct{ Reasons []string }

func (e *HeldError) Error() string { return strings.Join(e.Reasons, "; ") }

// InvariantError means that the cluster has undone an upgrade, since it broke invariants. Each line names one.
type InvariantError struct{ Lines []string }

func (e *InvariantError) Error() string { return strings.Join(e.Lines, "; ") }

// Reload upgrades the program to m, as `cluster upgrade --accept broken-clients` does: its caller generates the clients
// again. It reports whether the program had other code.
func (r *Reloader) Reload(ctx context.Context, m *workload.Module) (changed bool, err error) {
	client, err := node.NewClient(node.ClientConfig{Addresses: r.Nodes, Timeout: moduleTimeout})
	if err != nil {
		return false, err
	}
	defer client.Close()
	in := inspector{client: client, addresses: r.Nodes, timeout: moduleTimeout}

	installed, err := in.inspectOther(ctx, m)
	if err != nil {
		return false, fmt.Errorf("read the running version of %s: %w", m.Name, err)
	}
	if installed.Module == m.Hash {
		return false, nil
	}
	if reasons := reasonsToHold(installed.module, m.Wasm); len(reasons) > 0 {
		return true, &HeldError{Reasons: reasons}
	}

	noArguments, _ := candid.Encode("()", nil) // it is valid
	upgrade := fsm.Message{Kind: fsm.KindUpgrade, Module: m.Wasm, Arg: noArguments}
	u := &upgrader{inspector: in, module: m, accepted: []preflight.Risk{preflight.BrokenClients},
		stderr: r.Command.ErrOrStderr()}
	u.commit = func(msg fsm.Message) (node.Response, error) { return r.commit(ctx, u, msg) }
	return true, u.run(ctx, upgrade)
}

// inspectOther reads the program that m is to replace, and its module unless that is m's.
func (in inspector) inspectOther(ctx context.Context, m *workload.Module) (installed *inspectedCanister, err error) {
	// The user may have upgraded it by hand. The read first waits for a leader that has applied that.
	if _, err := in.client.Limits(ctx); err != nil {
		return nil, err
	}

	err = in.withHeldState(ctx, node.NewestRound, func(ctx context.Context, held *node.HeldState) (err error) {
		installed, err = readCanister(ctx, held, m.Name)
		if err == nil && installed.Module != m.Hash {
			installed.module, err = readModule(ctx, held, installed.CanisterContents)
		}
		return err
	})
	return installed, err
}

// commit is the upgrader's commit. It shows the slow steps, and prints no result.
func (r *Reloader) commit(ctx context.Context, u *upgrader, msg fsm.Message) (node.Response, error) {
	ctx, cancel := within(ctx, moduleTimeout)
	defer cancel()
	steps := &upgradeSteps{command: r.Command, name: u.module.Name,
		endCompiling: sync.OnceFunc(r.App.Compiling(*u.module))}
	defer steps.endCompiling()
	stopWatching := watchBusy(ctx, u.client, r.Nodes, steps.observe)
	defer stopWatching()

	var o ClientOptions // its advice names the cluster
	for _, address := range r.Nodes {
		o.nodes = append(o.nodes, "http://"+address)
	}
	end, err := o.sendChange(node.WithAccepted(ctx, u.accepted...), u.client, u.module.Name, msg)
	switch {
	case err != nil:
	case breaksInvariant(end.response):
		_, lines := invariantLines(end.response.Text, u.names())
		err = &InvariantError{lines}
	case !end.succeeded():
		err = o.failure(end, goterms.Of(*u.module))
	}
	return end.response, err
}

// IsRunning reports whether the leader has m's code under m's name. It reports false if no leader responds in time.
func (r *Reloader) IsRunning(ctx context.Context, m *workload.Module) bool {
	client, err := node.NewClient(node.ClientConfig{Addresses: r.Nodes, Timeout: silentAfter})
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, silentAfter)
	defer cancel()

	// A follower may still have the same code from an earlier upgrade.
	s, err := client.Status(ctx, preferLeader(ctx, client, r.Nodes))
	hasCode := func(c node.CanisterReport) bool { return c.Name == m.Name && c.Module == m.Hash.String() }
	return err == nil && s.Role == "leader" && slices.ContainsFunc(s.Canisters, hasCode)
}

// reasonsToHold returns why a user must look at an upgrade first. An editor saves half-written code too, and the module
// itself refuses only the losses that the source does not ask for.
func reasonsToHold(installed, next []byte) (reasons []string) {
	now := metadata.ParseRetention(gostate.CustomSections(next)[metadata.RetentionSection])
	old := metadata.ParseRetention(gostate.CustomSections(installed)[metadata.RetentionSection])
	add := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }

	if old.Version == 0 {
		add("the running version was not built by this release, so its fields cannot be compared")
		old = now
	}
	if old.Version < now.Version {
		add("the state's version changes from %d to %d, and a migration runs only once", old.Version, now.Version)
	}
	if old.Version > now.Version {
		add("the state's version changes from %d to %d: if you have deleted a migration, "+
			"write //lockstep:version %[1]d", old.Version, now.Version)
	}

	for _, name := range now.Dropped {
		add("//lockstep:drop %s accepts a loss in every upgrade", name)
	}
	for _, name := range now.Ignored {
		if slices.Contains(old.Variables, name) {
			add("the variable %s is now under //lockstep:ignore, so upgrades reset it", name)
		}
	}

	for _, name := range added(old.Tagged, now.Tagged) {
		if _, field, _ := strings.Cut(name, "."); slices.Contains(old.Saved, field) {
			add(`the field %s is now tagged lockstep:"-", so it would not be saved`, name)
		}
	}
	for _, name := range added(old.Unsavable, now.Unsavable) {
		add("%s cannot be saved, so its data would block later upgrades", name)
	}
	for _, name := range slices.Sorted(maps.Keys(now.Hooks)) {
		if now.Hooks[name] != old.Hooks[name] {
			add("%s or its marshaler is new or has changed, and an upgrade that calls it cannot check it in full", name)
		}
	}
	return reasons
}

func added(old, now []string) []string {
	return slices.DeleteFunc(slices.Clone(now), func(name string) bool { return slices.Contains(old, name) })
}
