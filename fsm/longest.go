package fsm

// This file bounds the duration of a round. A unit of fuel is about one instruction, but a cache miss takes a hundred
// times longer. The first touch of a page costs a fault, a comparison, a copy and a hash, regardless of fuel. Fault
// counts depend on the tracker, so the bound uses only replicated values: fuel and memory size.

// boundLimits lowers l to the default limits of Rules2, under which no update blocks a round for more than about 2 s.
func boundLimits(l *Limits) {
	l.Canister.Fuel = 20_000_000
	l.Canister.MemoryBytes = 128 << 20
	l.TurnFuel = l.Canister.Fuel
}

// pageFuel is the charge against Limits.TurnFuel for each page that an execution may have touched. touchFuel is the
// least fuel with which code can touch a page: an address, a load and a use of the result.
const (
	pageFuel  = 512
	touchFuel = 3
)

// weight returns the charge against Limits.TurnFuel for an execution that used the given fuel. From Rules2 on, it adds
// pageFuel for each page that the execution could have touched with that much fuel.
func (t *turn) weight(fuel uint64) uint64 {
	if t.round.next.Rules < pageWeightRules || t.record.live == nil {
		return fuel
	}
	pages := min(uint64(t.record.live.State().Memory.Size), fuel/touchFuel)
	return fuel + pages*pageFuel
}
