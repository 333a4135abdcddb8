package ctl

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/run/dryrun"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

const (
	// inspectTimeout bounds each inspection of a canister. It is not taken out of the upgrade's --timeout, so that a
	// slow inspection cannot make the upgrade fail.
	inspectTimeout = 10 * time.Second
	pagesPerRead   = 64 // the limit of node.HeldState.Pages
)

// uncheckedWarning precedes the error of a failed inspection.
const uncheckedWarning = "could not check whether the upgrade discarded unsaved state or removed methods: "

// upgrade sends an upgrade and, if it succeeds, warns about removed methods and discarded state. The client computes
// that from the states before and after the upgrade; it affects neither the outcome nor the exit code.
func (o *ClientOptions) upgrade(c *cobra.Command, name string, m fsm.Message) error {
	before, inspectErr := o.inspectCanister(c, name, node.NewestRound, true)
	if inspectErr == nil {
		return o.upgradeInspected(c, name, m, before)
	}

	if _, err := o.commitUpgrade(c, name, m); err != nil {
		return err
	}
	printUpgradeWarnings(c, name, []string{uncheckedWarning + inspectErr.Error()})
	return nil
}

// upgradeInspected is upgrade for a caller that has inspected the canister and its module.
func (o *ClientOptions) upgradeInspected(c *cobra.Command, name string, m fsm.Message,
	before *inspectedCanister) error {
	round, err := o.commitUpgrade(c, name, m)
	if err != nil {
		return err
	}

	warnings, err := upgradeWarnings(before, m, func() (*inspectedCanister, error) {
		return o.inspectCanister(c, name, round, false)
	})
	if err != nil {
		warnings = append(warnings, uncheckedWarning+err.Error())
	}
	printUpgradeWarnings(c, name, warnings)
	return nil
}

// commitUpgrade sends an upgrade, prints the warnings that need no inspection, and returns the upgrade's round.
func (o *ClientOptions) commitUpgrade(c *cobra.Command, name string, m fsm.Message) (round uint64, err error) {
	printUpgradeWarnings(c, name, o.MemoryWarnings(c, name)) // afterwards, no replica may be left to ask

	log := o.markUpgradeLog(c, m.Module)
	o.observe = (&upgradeSteps{command: c, name: name, endCompiling: o.endCompiling}).observe
	round, err = o.commitChange(c, name, m)
	o.endCompiling()
	if err != nil {
		return 0, err
	}
	log.printWarnings(c, name, round)
	return round, nil
}

func printUpgradeWarnings(c *cobra.Command, name string, warnings []string) {
	for _, warning := range warnings {
		cli.Printf(c.ErrOrStderr(), "warning: %s: %s\n", name, cli.Escape(warning, ""))
	}
}

// upgradeWarnings describes the methods that the upgrade m removed, and the state that it discarded. With an error, it
// returns the warnings so far.
func upgradeWarnings(before *inspectedCanister, m fsm.Message,
	inspectAfter func() (*inspectedCanister, error)) ([]string, error) {
	old, err := prepareInstalled(before.module, before.Rules)
	if err != nil {
		return nil, err
	}
	next, err := prepareInstalled(m.Module, fsm.NewestRules)
	if err != nil {
		return nil, err
	}
	warnings := dryrun.RemovalWarnings(old, next)

	if m.Memory == canister.MemoryByModules && old.KeepMemory && next.KeepMemory {
		m.Memory = canister.MemoryKeep
	}
	loss, err := stateWarning(before, old, m, inspectAfter)
	if loss != "" {
		warnings = append(warnings, loss)
	}
	return warnings, err
}

// stateWarning describes the state that the upgrade m discarded, or returns "". m.Memory is MemoryKeep if the heap was
// kept. It calls inspectAfter only if the old module and the options leave room for a loss.
func stateWarning(before *inspectedCanister, old *program.Program, m fsm.Message,
	inspectAfter func() (*inspectedCanister, error)) (string, error) {
	keepsHeap := m.Memory == canister.MemoryKeep
	cause := unsavedCause(old, m.SkipPreUpgrade, keepsHeap)
	if cause == noHook && old.Has(program.PostUpgradeExport) && before.stableUsed {
		cause = "" // written for upgrades: its state is in stable memory all the time
	}
	// Version 1 is a canister that has run no message. Only canister_init could have stored its argument.
	if cause == "" || before.Version == 1 && !old.Has(program.InitExport) {
		return "", nil
	}
	after, err := inspectAfter()
	if err != nil {
		return "", err
	}
	sameGlobals := slices.Equal(before.Globals, after.Globals)
	switch {
	case sameGlobals && (keepsHeap || before.heapRoot == after.heapRoot):
		return "", nil
	case keepsHeap:
		return "the upgrade kept the heap but discarded the values of the globals: " + cause, nil
	}
	return "the upgrade discarded the heap and the globals, and kept only stable memory: " + cause, nil
}

// unsavedCause returns the reason why nothing saves the old module's state, or "" if the module takes care of it.
func unsavedCause(old *program.Program, skipPreUpgrade, keepsHeap bool) string {
	switch {
	case old.KeepMemory && !keepsHeap:
		// Such a module has hooks, but they leave the state in the heap.
		return "the old module relies on keeping its heap"
	case old.Has(program.PreUpgradeExport) && skipPreUpgrade:
		return "--skip-pre-upgrade skipped the hook that saves them"
	case old.KeepMemory, old.Has(program.PreUpgradeExport):
		return ""
	}
	return noHook
}

const noHook = "the old module has no canister_pre_upgrade to save them"

// prepareInstalled prepares a module that the cluster has accepted, possibly under raised limits.
func prepareInstalled(wasm []byte, rules fsm.Rules) (*program.Program, error) {
	limits := canister.DefaultLimits()
	limits.MemoryBytes, limits.StackUnits = 4<<30, program.MaxStackUnits
	return canister.Config{Limits: limits, Rules: rules}.Prepare(wasm)
}

// inspectedCanister is a canister as of one round.
type inspectedCanister struct {
	fsm.CanisterContents
	heapRoot   string
	heapPages  uint64
	stableUsed bool   // stable memory has a page that is not zero
	module     []byte // nil unless requested
}

// inspectCanister reads a canister, given by name or principal, from the state after a round.
func (o *ClientOptions) inspectCanister(c *cobra.Command, name string, round uint64,
	withModule bool) (found *inspectedCanister, err error) {
	err = o.withHeldState(c, round, func(ctx context.Context, held *node.HeldState) (err error) {
		found, err = readCanister(ctx, held, name)
		if err == nil && withModule {
			found.module, err = readModule(ctx, held, found.CanisterContents)
		}
		return err
	})
	return found, err
}

// withHeldState calls use with the state after a round, for at most inspectTimeout.
func (o *ClientOptions) withHeldState(c *cobra.Command, round uint64,
	use func(context.Context, *node.HeldState) error) error {
	addresses, err := o.Addresses(c)
	if err != nil {
		return err
	}
	client, err := o.clientOf(c, addresses)
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(c.Context(), min(o.timeout, inspectTimeout))
	defer cancel()
	held, err := client.HoldState(ctx, preferLeader(ctx, client, addresses), round)
	if err != nil {
		return err
	}
	defer func() { _ = held.Drop(ctx) }() // the replica also releases an idle state by itself
	return use(ctx, held)
}

// preferLeader returns the leader's address, since a follower may not have applied all acknowledged messages. If the
// leader does not respond, it returns another replica's.
func preferLeader(ctx context.Context, client *node.Client, addresses []string) string {
	address := FirstReachable(ctx, client, addresses)
	s, err := client.Status(ctx, address)
	if err != nil || s.Role == "leader" || s.LeaderHTTP == "" {
		return address
	}
	return FirstReachable(ctx, client, []string{s.LeaderHTTP, address})
}

func readCanister(ctx context.Context, held *node.HeldState, name string) (*inspectedCanister, error) {
	var ids []uint64
	identify := func(p node.PartReport) (uint64, string) { return p.Number, p.Name }
	if part, found := findCanister(held.Canisters, name, identify); found {
		ids = []uint64{part.Number}
	}
	reply, err := held.ReadState(ctx, node.ReadRequest{Canisters: ids})
	if err != nil {
		return nil, err
	}
	if len(reply.Canisters) != 1 || len(reply.Canisters[0].Memories) == 0 {
		return nil, errors.New("the replica does not have the canister")
	}
	state := reply.Canisters[0]
	stableUsed := slices.ContainsFunc(state.Memories, func(m node.MemoryReport) bool {
		return m.Name == state.Contents.Stable && m.Pages > 0
	})
	return &inspectedCanister{CanisterContents: state.Contents, heapRoot: state.Memories[0].Root,
		heapPages: state.Memories[0].Size, stableUsed: stableUsed}, nil
}

func readModule(ctx context.Context, held *node.HeldState, c fsm.CanisterContents) ([]byte, error) {
	var module []byte
	for uint64(len(module)) < c.CodeBytes {
		var numbers []uint64
		for at := uint64(len(module)); at < c.CodeBytes && len(numbers) < pagesPerRead; at += memstore.PageSize {
			numbers = append(numbers, at/memstore.PageSize)
		}
		pages, err := held.Pages(ctx, c.Code, numbers)
		if err != nil {
			return nil, err
		}
		for _, page := range pages {
			if len(page) == 0 {
				page = make([]byte, memstore.PageSize)
			}
			module = append(module, page...)
		}
	}
	return module[:c.CodeBytes], nil
}
