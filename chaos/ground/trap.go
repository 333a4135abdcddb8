package ground

import "github.com/lockstep-raft/lockstep/chaos/plan"

// Trap is a pending crash-in fault: a crash that fires when the replica reaches a given step. The caller must
// synchronize access to it.
type Trap struct {
	Fault  *plan.Fault
	Sprung bool
	passed int
}

// Springs reports whether the replica crashes at this step, which writes the given number of parts. A crash that must
// tear an append waits for an append with several entries.
func (t *Trap) Springs(step plan.Mode, parts int) bool {
	if t.Sprung || step != t.Fault.Variant() || step == plan.InAppend && t.Fault.Left() == plan.Torn && parts < 2 {
		return false
	}
	t.passed++
	t.Sprung = t.passed > t.Fault.After
	return t.Sprung
}
