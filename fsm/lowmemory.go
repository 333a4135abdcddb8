package fsm

import "github.com/lockstep-raft/lockstep/canister"

// hookStatus is the status of canister_on_low_wasm_memory. The hook runs once each time that the memory left below the
// canister's limit falls under wasm_memory_threshold. The numbers are part of the state.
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

// noteMemory updates the hook's status after a change of the memory's size, its limit or the threshold.
func (c *canisterRecord) noteMemory() {
	threshold := c.settings().MemoryThreshold.Lo
	switch {
	case threshold == 0 || c.live.State().Memory.Size.Bytes()+threshold <= c.Limits.MemoryBytes:
		c.LowMemory = hookIdle
	case c.LowMemory == hookIdle:
		c.LowMemory = hookReady
	}
}

// hookDue reports whether the hook is ready and the canister can run a task.
func (c *canisterRecord) hookDue(l *Limits) bool {
	return c.LowMemory == hookReady && c.Life == Running && !c.empty() && uint64(len(c.Calls)) < l.Calls
}

// runHook runs the hook if it is due. Only callbacks may run before it.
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
