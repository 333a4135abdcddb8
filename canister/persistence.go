package canister

import (
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// UpgradeOptions configures Upgrade.
type UpgradeOptions struct {
	// SkipPreUpgrade skips canister_pre_upgrade, to rescue a canister in which it always traps.
	SkipPreUpgrade bool
	// Memory selects whether the new module keeps the old linear memory.
	Memory MemoryPersistence
	// Guard, unless it is nil, may undo an upgrade whose hooks have succeeded.
	Guard UpgradeGuard
}

// UpgradeGuard decides whether an upgrade stays. It is no function, so that UpgradeOptions is comparable.
type UpgradeGuard interface {
	// Accepts is called at most once, on the goroutine of Upgrade. before queries the old module on its last state, and
	// after the new module on the upgraded state. An error of either is a host failure, which Accepts must return.
	Accepts(before, after QueryFunc) (bool, error)
}

// QueryFunc runs a query method as if it had been called as an update, and discards its effects. The outcome for any
// other method, including a composite query, is MethodNotFound.
type QueryFunc func(Message) (Outcome, error)

// MemoryPersistence selects whether an upgrade keeps linear memory. Its numbers are part of the log format.
type MemoryPersistence uint8

// The values of MemoryPersistence.
const (
	MemoryByModules MemoryPersistence = 0 // keep the memory if both modules ask for that in a custom section
	MemoryKeep      MemoryPersistence = 1
	MemoryReplace   MemoryPersistence = 2
)

// ParseMemoryPersistence parses "keep", "replace" or "".
func ParseMemoryPersistence(text string) (MemoryPersistence, error) {
	switch text {
	case "":
		return MemoryByModules, nil
	case "keep":
		return MemoryKeep, nil
	case "replace":
		return MemoryReplace, nil
	}
	return 0, frozen.Errorf("%q is neither keep nor replace", text)
}

func (p MemoryPersistence) String() string {
	return [...]string{"", "keep", "replace"}[min(p, MemoryReplace)]
}

// Keeps reports whether an upgrade between the two programs keeps the linear memory. With MemoryByModules it does only
// if both have KeepMemory set.
func (p MemoryPersistence) Keeps(from, to *program.Program) bool {
	return p == MemoryKeep || (p == MemoryByModules && from.KeepMemory && to.KeepMemory)
}
