package sequence

// Fault is a kind of event that the search can inject.
type Fault string

// The faults that a search can inject.
const (
	FaultOrder    Fault = "order"    // deliveries in other orders than oldest first
	FaultRejects  Fault = "rejects"  // a request is rejected, or cannot be sent
	FaultTimeouts Fault = "timeouts" // a bounded-wait call times out
	FaultTraps    Fault = "traps"    // a callback traps
	FaultTime     Fault = "time"     // time jumps
	FaultStops    Fault = "stops"    // a canister is stopped for a while
	FaultUpgrades Fault = "upgrades" // a canister is upgraded
)

// The faults of a raft.FSM that runs natively. No sequence has them.
const (
	FaultCrashes    Fault = "crashes"
	FaultDiskErrors Fault = "disk-errors"
)

// Faults lists all faults of modules.
var Faults = []Fault{FaultOrder, FaultRejects, FaultTimeouts, FaultTraps, FaultTime, FaultStops, FaultUpgrades}

// FaultsOf calls do for each fault that a step injects, other than reordering.
func FaultsOf(s *Step, do func(Fault)) {
	switch s.Action {
	case Drop, Reject:
		if !s.Inert {
			do(FaultRejects)
		}
	case TimeOut:
		do(FaultTimeouts)
	case Wait:
		do(FaultTime)
	case Stop:
		do(FaultStops)
	case Upgrade:
		do(FaultUpgrades)
	}
	if s.Trap {
		do(FaultTraps)
	}
	if s.Full > 0 {
		do(FaultRejects)
	}
}
