package ground

import "github.com/lockstep-raft/lockstep/chaos/plan"

// Trap is a fault of the kind crash-in that waits for its step. Its owner guards it with a lock.
type Trap struct {
	Fault  *plan.Fault
	Sprung bool
	passed int
}

// Springs reports whether the replica crashes at a step of so many parts. A crash that is to tear an append waits for
// one of several entries.
func (t *Trap) Springs(step plan.Mode, parts int) bool {
	if t.Sprung || step != t.Fault.Variant() || step == plan.InAppend && t.Fault.Left() == plan.Torn && parts < 2 {
		return false
	}
	t.passed++
	t.Sprung = t.passed > t.Fault.After
	return t.Sprung
}
