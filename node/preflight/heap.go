package preflight

import (
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
)

// checkHeap refuses an upgrade that would discard state which no hook saves. If the user has chosen what happens to the
// heap or to the hook, it only warns.
func (u *upgrade) checkHeap(ctx context.Context) error {
	keepsHeap := u.Memory.Keeps(u.old, u.next)
	cause := u.unsavedCause(keepsHeap)
	if cause == "" || u.isAccepted(LostHeap) {
		return nil
	}

	// A heap that is as an upgrade to the same module would leave it has nothing to lose.
	var pristine fsm.Heap
	err := u.withInstaller(ctx, func(in *Installer, old []byte) error {
		// If that upgrade fails, the canister stays empty, and any heap differs.
		_, err := in.Explorer.Send(fsm.Message{Kind: fsm.KindUpgrade, Canister: in.Name, Module: old}, fsm.Steering{})
		pristine = in.Explorer.Heap(in.Name)
		return err
	})
	now := u.view.Heap(u.Canister)
	hasSameGlobals := slices.Equal(now.Globals, pristine.Globals)
	if err != nil || (hasSameGlobals && (keepsHeap || now.Root == pristine.Root)) {
		return err
	}

	problem := "the upgrade discards the heap and the globals, and keeps only stable memory: " + cause
	if keepsHeap {
		problem = "the upgrade keeps the heap, but discards the values of the globals: " + cause
	}
	if isChosen := u.Memory != canister.MemoryByModules || u.SkipPreUpgrade; isChosen {
		u.report.Warnings = append(u.report.Warnings, problem)
		return nil
	}

	fix := "If the new module lays out its heap as the old one does, keep it with --wasm-memory keep."
	if !hasSameGlobals {
		fix = "No flag keeps the globals: read the data out, and restore it after the upgrade. Then add hooks."
	}
	u.report.Add(Finding{Risk: LostHeap, Problems: []string{problem}, Fix: fix}, nil)
	return nil
}

// unsavedCause returns the reason why nothing saves the old module's state, or "" if the module takes care of it.
func (u *upgrade) unsavedCause(keepsHeap bool) string {
	hasHook := u.old.Has(program.PreUpgradeExport)
	switch {
	case u.old.KeepMemory && !keepsHeap:
		// Such a module has hooks, but they leave the state in the heap.
		return "the old module relies on keeping its heap"
	case hasHook && u.SkipPreUpgrade:
		return "--skip-pre-upgrade skips the hook that saves them"
	case u.old.KeepMemory, hasHook:
		return ""
	case u.old.Has(program.PostUpgradeExport) && u.view.Heap(u.Canister).UsesStable:
		// It was written for upgrades, and its state is in stable memory all the time.
		return ""
	}
	return "the old module has no canister_pre_upgrade to save them"
}
