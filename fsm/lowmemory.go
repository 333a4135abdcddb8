package fsm

import "github.com/lockstep-raft/lockstep/canister"

// hookStatus is the status of a canister's low-memory hook, canister_on_low_wasm_memory. The hook runs once whenever
// the memory limit minus the memory's size falls below the setting wasm_memory_threshold. The values are part of the
// replicated state and must not change.
type hookStatus uint8

const (
	hookIdle hookStatus = iota
	hookReady
	hookExecuted
)

// String returns the status as the management canister's interface names it.
func (s hookStatus) String() string {
	return [...]string{hookIdle: "condition_not_satisfied", hookReady: "ready", hookExecuted: "executed"}[s]
}

// noteMemory updates the status of the low-memory hook. It must be called after the memory's size, its limit or
// wasm_memory_threshold has changed.
func (w *roundWork) noteMemory(c *canisterRecord) {
	switch {
	case !w.lowOnMemory(c, c.live.State().Memory.Size.Bytes()):
		c.LowMemory = hookIdle
	case c.LowMemory == hookIdle:
		c.LowMemory = hookReady
	}
}

// lowOnMemory reports whether a linear memory of the given size satisfies the condition of the canister's hook.
func (w *roundWork) lowOnMemory(c *canisterRecord, size uint64) bool {
	return size+c.settings().MemoryThreshold.Lo > w.next.memory.bound(c)
}

// hookDue reports whether the canister's low-memory hook should run now: it is ready, and the canister is running, has
// a module and is below its limit of outstanding calls.
func (c *canisterRecord) hookDue(l *Limits) bool {
	return c.LowMemory == hookReady && c.Life == Running && !c.empty() && uint64(len(c.Calls)) < l.Calls
}

// runHook runs the canister's low-memory hook if it is due. It is called before each new message or task, since only
// callbacks may run ahead of a hook that is due.
func (t *turn) runHook() error {
	if !t.record.hookDue(&t.round.next.Limits) {
		return nil
	}
	t.record.LowMemory = hookExecuted
	if !t.record.live.Module().Has(canister.EntryLowMemory) {
		return nil
	}
	return t.runTask(canister.EntryLowMemory)
}
