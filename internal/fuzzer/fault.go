package fuzzer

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

// Faults lists all faults.
var Faults = []Fault{FaultOrder, FaultRejects, FaultTimeouts, FaultTraps, FaultTime, FaultStops, FaultUpgrades}

// faultsOf calls do for each fault that a step injects, other than reordering.
func faultsOf(s *step, do func(Fault)) {
	switch s.action {
	case actDrop, actReject:
		if !s.inert {
			do(FaultRejects)
		}
	case actTimeOut:
		do(FaultTimeouts)
	case actWait:
		do(FaultTime)
	case actStop:
		do(FaultStops)
	case actUpgrade:
		do(FaultUpgrades)
	}
	if s.trap {
		do(FaultTraps)
	}
	if s.full > 0 {
		do(FaultRejects)
	}
}
