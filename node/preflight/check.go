package preflight

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// guardRules is the first rule set with guarded upgrades.
var guardRules = (&fsm.Message{Extra: &fsm.MessageExtra{Guard: new(fsm.Guard)}}).Rules()

// upgrade is an upgrade under examination.
type upgrade struct {
	*fsm.Message
	view      *fsm.StateView
	old, next *program.Program
	// installed is the canister in view.
	installed *statesource.Canister
	accepted  []Risk
	report    *Report
}

// Check examines the upgrade msg on the given state, apart from its memory. msg has a binary module, and names its
// canister by name. Check gives msg a guard if the new version has invariants, unless BrokenInvariants is accepted.
//
// The report is empty if there is no such program: the state machine refuses that itself.
func Check(ctx context.Context, view *fsm.StateView, msg *fsm.Message, accepted []Risk) (*Report, error) {
	u := &upgrade{Message: msg, view: view, old: view.Program(msg.Canister), accepted: accepted, report: new(Report)}
	if u.old == nil {
		return u.report, nil
	}
	var err error
	if u.next, err = ReadModule(msg.Module, fsm.NewestRules); err != nil {
		return nil, fmt.Errorf("module: %w", err)
	}
	u.installed = statesource.Named(statesource.FromView(view), msg.Canister)

	u.addGuard()
	u.checkClients()
	if err := u.checkHeap(ctx); err != nil {
		return nil, fmt.Errorf("check whether the upgrade would lose the heap: %w", err)
	}
	if err := u.checkArgument(ctx); err != nil {
		return nil, fmt.Errorf("check whether the saved state overrides the argument: %w", err)
	}
	return u.report, nil
}

func (u *upgrade) isAccepted(r Risk) bool { return slices.Contains(u.accepted, r) }

// addGuard lists the invariants in the message's guard. A guard keeps the old instance for longer, which costs memory,
// so a module without invariants gets one only on request.
func (u *upgrade) addGuard() {
	invariants := appproperty.OfProgram(u.next).Invariants
	isWanted := len(invariants) > 0 && !u.isAccepted(BrokenInvariants)
	if !isWanted && !IsGuarded(u.Message) {
		return
	}

	if have := u.view.Head().Rules; have < guardRules {
		problem := fmt.Sprintf("checking the invariants needs rule set %d, and the cluster has %d", guardRules, have)
		u.report.Add(Finding{Risk: BrokenInvariants, Problems: []string{problem},
			Fix: "Run this release of Lockstep on all replicas."}, nil)
		return
	}
	SetGuard(u.Message, invariants)
}

// withInstaller calls use with the old module, and an Installer on a scratch copy of the canister without its state.
func (u *upgrade) withInstaller(ctx context.Context, use func(in *Installer, old []byte) error) error {
	old, err := u.installed.Module()
	if err != nil {
		return err
	}
	return u.view.WithScratch(u.Canister, func(e *fsm.Explorer) error {
		return use(&Installer{Explorer: e, Name: u.Canister, Context: ctx}, old)
	})
}
