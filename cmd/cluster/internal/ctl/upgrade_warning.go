package ctl

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/prepared"
	"github.com/lockstep-raft/lockstep/internal/run/dryrun"
)

// upgradeWarnings describes how the upgrade m breaks clients, and the state that it discarded. With an error, it
// returns the warnings so far.
func upgradeWarnings(before *inspectedCanister, m fsm.Message,
	inspectAfter func() (*inspectedCanister, error)) ([]string, error) {
	old, err := prepared.Module(before.module, before.Rules)
	if err != nil {
		return nil, err
	}
	next, err := prepared.Module(m.Module, fsm.NewestRules)
	if err != nil {
		return nil, err
	}
	warnings := dryrun.ClientWarnings(old, next)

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
