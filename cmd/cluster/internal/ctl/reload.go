package ctl

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/internal/run/application"
	"github.com/lockstep-raft/lockstep/node"
)

// Reloader upgrades the programs of one local cluster without being asked, for `cluster up --watch`.
type Reloader struct {
	// Command supplies the standard error.
	Command *cobra.Command
	App     *application.App
	// Nodes has the replicas' client addresses. The environment has no say: it may name another cluster.
	Nodes []string
}

// HeldError means that an upgrade was not sent, since it might lose data.
type HeldError struct{ Reasons []string }

func (e *HeldError) Error() string { return strings.Join(e.Reasons, "; ") }

// Reload upgrades the program to m, as `cluster upgrade` does. It reports whether the program had other code.
func (r *Reloader) Reload(ctx context.Context, m *workload.Module) (changed bool, err error) {
	c := &cobra.Command{Use: "upgrade"}
	c.SetContext(ctx)
	c.SetOut(io.Discard)
	c.SetErr(r.Command.ErrOrStderr())
	o := ClientOptions{timeout: moduleTimeout}
	for _, address := range r.Nodes {
		o.nodes = append(o.nodes, "http://"+address)
	}

	// The user may have upgraded it by hand. The read first waits for a leader that has applied that.
	err = o.WithClient(c, func(ctx context.Context, client *node.Client) error {
		_, err := client.Limits(ctx)
		return err
	})
	var installed *inspectedCanister
	if err == nil {
		err = o.withHeldState(c, node.NewestRound, func(ctx context.Context, held *node.HeldState) (err error) {
			installed, err = readCanister(ctx, held, m.Name)
			if err == nil && installed.Module != m.Hash {
				installed.module, err = readModule(ctx, held, installed.CanisterContents)
			}
			return err
		})
	}
	if err != nil {
		return false, fmt.Errorf("read the running version of %s: %w", m.Name, err)
	}
	if installed.Module == m.Hash {
		return false, nil
	}
	if reasons := reasonsToHold(installed.module, m.Wasm); len(reasons) > 0 {
		return true, &HeldError{reasons}
	}

	o.endCompiling = sync.OnceFunc(r.App.Compiling(*m))
	defer o.endCompiling()
	noArguments, _ := candid.Encode("()", nil) // it is valid
	upgrade := fsm.Message{Kind: fsm.KindUpgrade, Module: m.Wasm, Arg: noArguments}
	return true, o.upgradeInspected(c, m.Name, upgrade, installed)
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
	if old.Version != now.Version {
		add("the state's version changes from %d to %d, and a migration runs only once", old.Version, now.Version)
	}

	for _, name := range now.Dropped {
		add("//lockstep:drop %s lets every upgrade discard data", name)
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
			add("%s or its marshaler is new or has changed, and an upgrade that calls it cannot check it", name)
		}
	}
	return reasons
}

func added(old, now []string) []string {
	return slices.DeleteFunc(slices.Clone(now), func(name string) bool { return slices.Contains(old, name) })
}
