package systemapi

import (
	"encoding/binary"
	"slices"
)

// cyclesRules is the first cluster rule set under which canisters have cycles and signing keys. Under earlier ones,
// every amount of cycles in Env and Execution is 0.
const cyclesRules = 4

// KeyNames are the names of a cluster's signing keys.
var KeyNames = []string{"dfx_test_key", "key_1", "test_key_1"}

const amountBytes = 16

// balance returns the canister's current balance, with the cycles that this execution has accepted added, and those
// that it has burned or attached to calls subtracted.
func (h *Host) balance() Cycles {
	c := h.x.Env.Balance.Add(h.effects.CyclesAccepted).Sub(h.effects.CyclesBurned).Sub(h.cyclesSent)
	if h.call != nil {
		c = c.Sub(h.call.Cycles)
	}
	return c
}

// available returns the cycles attached to the incoming call that the canister can still accept. The answer refunds
// the rest. From alignedRules on, that happens when the answering execution ends, as in the Internet Computer's
// replica, although its specification says at once. Motoko's one-way methods depend on it: they reply first.
func (h *Host) available() Cycles {
	if h.x.Answered || h.effects.Answer != NoAnswer && h.limits.Rules < alignedRules {
		return Cycles{}
	}
	return h.x.Available.Sub(h.effects.CyclesAccepted)
}

func (h *Host) refunded() Cycles { return h.x.Refunded }

// putCycles writes an amount to memory.
func (h *Host) putCycles(ptr uint64, c Cycles) error {
	mem, err := h.slice(ptr, amountBytes)
	if err == nil {
		binary.LittleEndian.PutUint64(mem, c.Lo)
		binary.LittleEndian.PutUint64(mem[8:], c.Hi)
	}
	return err
}

// cycles128 and cycles64 build the host functions that report amount(h) to the canister. The 128-bit form writes it to
// memory, and the 64-bit form returns it.
func cycles128(amount func(*Host) Cycles) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, a []uint64) (uint64, error) { return 0, h.putCycles(a[0], amount(h)) }
}

func cycles64(amount func(*Host) Cycles) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, _ []uint64) (uint64, error) {
		c := amount(h)
		if c.Hi != 0 {
			return 0, trapf("%s cycles do not fit into 64 bits: use the function whose name ends in 128", c)
		}
		return c.Lo, nil
	}
}

// accept moves cycles from the incoming call into the canister's balance, and returns the amount moved. The parameter
// most caps that amount.
func (h *Host) accept(most Cycles) Cycles {
	c := most.Min(h.available())
	h.effects.CyclesAccepted = h.effects.CyclesAccepted.Add(c)
	return c
}

func (h *Host) cyclesAccept64(a []uint64) (uint64, error) { return h.accept(Cycles{Lo: a[0]}).Lo, nil }

func (h *Host) cyclesAccept128(a []uint64) (uint64, error) {
	return 0, h.putCycles(a[2], h.accept(Cycles{Hi: a[0], Lo: a[1]}))
}

func (h *Host) cyclesBurn(a []uint64) (uint64, error) {
	c := h.balance().Min(Cycles{Hi: a[0], Lo: a[1]})
	h.effects.CyclesBurned = h.effects.CyclesBurned.Add(c)
	return 0, h.putCycles(a[2], c)
}

// callCyclesAdd implements call_cycles_add and call_cycles_add128, which attach cycles to the call under construction.
// The amount is one 64-bit argument, or two with the high half first.
func (h *Host) callCyclesAdd(a []uint64) (uint64, error) {
	call, err := h.begun("call_cycles_add")
	if err != nil {
		return 0, err
	}
	c := Cycles{Lo: a[0]}
	if len(a) > 1 {
		c = Cycles{Hi: a[0], Lo: a[1]}
	}
	switch have := h.balance(); {
	case !have.Less(c):
		call.Cycles = call.Cycles.Add(c)
		return 0, nil
	case h.x.Env.ClusterRules < cyclesRules:
		return 0, trapf("ic0.call_cycles_add: the canister has no cycles")
	default:
		return 0, trapf("ic0.call_cycles_add: out of cycles: the call is to carry %s more, the canister has %s",
			c, have)
	}
}

// free returns the implementation of an ic0.cost_* function that always reports 0 cycles. first is the index of the
// parameter that holds the address for the result.
func free(first int) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, a []uint64) (uint64, error) { return 0, h.putCycles(a[first], Cycles{}) }
}

// outcallCost implements ic0.cost_http_request_v2. The cost is 0, so it does not decode the parameters.
func (h *Host) outcallCost(a []uint64) (uint64, error) {
	if _, err := h.bytes(a[0], a[1]); err != nil {
		return 0, err
	}
	return 0, h.putCycles(a[2], Cycles{})
}

func noMint(*Host, []uint64) (uint64, error) {
	return 0, trapf("ic0.mint_cycles128: only the cycles minting canister may mint")
}

// keyCost returns the implementation of an ic0.cost_* function for an operation with a key, such as signing. kinds is
// the number of valid curves or algorithms, and names lists the valid key names. The function reports 0 cycles, or
// returns 1 for an unknown curve or algorithm and 2 for an unknown key.
func keyCost(kinds uint64, names []string) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, a []uint64) (uint64, error) {
		const unknownKind, unknownKey = 1, 2
		hasKeys := h.x.Env.ClusterRules >= cyclesRules
		name, err := h.bytes(a[0], a[1])
		if err == nil && hasKeys {
			_, err = h.slice(a[3], amountBytes)
		}
		switch {
		case err != nil:
			return 0, err
		case a[2] >= kinds:
			return unknownKind, nil
		case !hasKeys || !slices.Contains(names, string(name)):
			return unknownKey, nil
		}
		return 0, h.putCycles(a[3], Cycles{})
	}
}
