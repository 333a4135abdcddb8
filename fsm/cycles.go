package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Cycles is an amount of cycles.
type Cycles = systemapi.Cycles

// cycleSupply counts the cycles that have entered and left the cluster, modulo 2^128.
type cycleSupply struct {
	_ struct{} `cbor:",toarray"`

	Minted, Burned Cycles
}

func (c *cycleSupply) hash() pagetrie.Hash {
	if *c == (cycleSupply{}) {
		return pagetrie.Hash{}
	}
	return hashParts("lockstep/cycle-supply/1", make(cborWriter, 0, 40).cycleSupply(c))
}

func (c *cycleSupply) stored() any               { return c }
func (c *cycleSupply) load(encoded []byte) error { return decMode.Unmarshal(encoded, c) }
func (c *cycleSupply) summary() string {
	return fmt.Sprintf("%s minted, %s burned", c.Minted, c.Burned)
}

// InitialCycles is the starting balance of a canister that a client creates without naming an amount: 100 trillion
// cycles. When a cluster moves to Rules4, each existing canister gets this balance too.
const InitialCycles = 100_000_000_000_000

// maxSupply is the most cycles that may exist in the cluster after a provisional_* method of the management canister
// has minted some. It keeps sums of amounts from overflowing.
var maxSupply = Cycles{Hi: 1 << 63}

// mint adds amount to the total of cycles that have been created, and returns amount.
func (c *cycleSupply) mint(amount Cycles) Cycles {
	c.Minted = c.Minted.Add(amount)
	return amount
}

func (c *cycleSupply) burn(amount Cycles) { c.Burned = c.Burned.Add(amount) }

// mintable decodes an amount of cycles that a caller wants to create. It returns an error if that would take the
// cluster's total over maxSupply.
func (c *cycleSupply) mintable(r candid.Raw) (Cycles, error) {
	n, err := r.Nat()
	if err != nil {
		return Cycles{}, fmt.Errorf("amount: %w", err)
	}
	amount, fits := systemapi.CyclesOf(n)
	if room := maxSupply.Sub(maxSupply.Min(c.Minted.Sub(c.Burned))); !fits || room.Less(amount) {
		return Cycles{}, errors.New("amount: the canisters of a cluster hold at most 2^127 cycles together")
	}
	return amount, nil
}

// CycleTotals sums up the cycles in a state, to check that none were lost or created (see Conserved). Minted and Burned
// wrap around at 2^128.
type CycleTotals struct {
	// Minted counts the cycles of new canisters and of top-ups. Burned counts those that canisters burned, those of
	// deleted canisters, and the refunds that were lost.
	Minted Cycles `json:"minted"`
	Burned Cycles `json:"burned"`
	// Balances is the sum of the canisters' balances. InFlight is the sum attached to calls and responses.
	Balances Cycles `json:"balances"`
	InFlight Cycles `json:"in_flight"`
}

// Conserved reports whether the cycles minted minus those burned equal the cycles in balances and in flight.
func (t CycleTotals) Conserved() bool { return t.Minted.Sub(t.Burned) == t.Balances.Add(t.InFlight) }

// String returns the four amounts.
func (t CycleTotals) String() string {
	return fmt.Sprintf("%s minted, %s burned, %s in balances, %s in flight", t.Minted, t.Burned, t.Balances, t.InFlight)
}

// cycleTotals adds up every place that can hold cycles.
func (s *State) cycleTotals() CycleTotals {
	t := CycleTotals{Minted: s.supply.Minted, Burned: s.supply.Burned}
	for _, o := range s.waitingInParts() {
		t.InFlight = t.InFlight.Add(o.Cycles)
	}
	for _, c := range s.canisters {
		t.Balances, t.InFlight = t.Balances.Add(c.Cycles), t.InFlight.Add(c.inFlight())
	}
	return t
}

// inFlight returns the cycles of queued items, open contexts and pending stop requests.
func (t *callState) inFlight() (sum Cycles) {
	for _, q := range t.Queue {
		sum = sum.Add(q.Origin.Cycles)
	}
	for _, c := range t.Contexts {
		sum = sum.Add(c.Origin.Cycles)
	}
	for _, o := range t.Stops {
		sum = sum.Add(o.Cycles)
	}
	return sum
}

// refunding attaches a refund to the response q, and returns q. The refund is call.Cycles: the cycles that the callee
// did not accept.
func (q *queued) refunding(call origin) *queued {
	if !call.Cycles.IsZero() {
		q.Origin = origin{Cycles: call.Cycles, Deadline: call.Deadline}
	}
	return q
}

// takeLate handles a response whose callback no longer exists, because the call timed out or the canister was
// reinstalled. Refunded cycles go back to the canister, unless the call had a deadline. Then they are burned, as the
// Internet Computer's specification requires for a call that has timed out.
func (t *turn) takeLate(q *queued) {
	if q.Origin.Deadline != 0 {
		t.burned = t.burned.Add(q.Origin.Cycles)
		return
	}
	t.record.Cycles = t.record.Cycles.Add(q.Origin.Cycles)
}

// moveCycles updates the canister's balance and the context's cycles by the amounts that a successful execution
// accepted, burned and attached to calls.
func (t *turn) moveCycles(c *callContext, o *canister.Outcome) {
	c.Origin.Cycles = c.Origin.Cycles.Sub(o.CyclesAccepted)
	t.burned = t.burned.Add(o.CyclesBurned)
	balance := t.record.Cycles.Add(o.CyclesAccepted).Sub(o.CyclesBurned)
	for i := range o.Calls {
		balance = balance.Sub(o.Calls[i].Cycles)
	}
	t.record.Cycles = balance
}

// acceptCycles returns the cycles attached to the call and removes them from it, so that none are refunded with the
// answer.
func (q *request) acceptCycles() (c Cycles) {
	c, q.from.Cycles = q.from.Cycles, Cycles{}
	return c
}

// depositCycles implements deposit_cycles: it moves the cycles attached to the call to the target canister. The caller
// need not be a controller.
func (q *request) depositCycles() (Result, error) {
	if q.from.Kind != fromCanister {
		return q.bad(errors.New("only canisters have cycles to deposit: call provisional_top_up_canister")), nil
	}
	t, r := q.anyTarget()
	if t == nil {
		return r, nil
	}
	t.record.Cycles = t.record.Cycles.Add(q.acceptCycles())
	return q.reply("()"), nil
}

// topUp implements provisional_top_up_canister: it creates cycles and adds them to the target canister. The caller need
// not be a controller.
func (q *request) topUp() (Result, error) {
	t, r := q.anyTarget()
	if t == nil {
		return r, nil
	}
	field, err := q.arg.Field("amount")
	var amount Cycles
	if err == nil {
		amount, err = q.next.supply.mintable(field)
	}
	if err != nil {
		return q.bad(err), nil
	}
	t.record.Cycles = t.record.Cycles.Add(q.next.supply.mint(amount))
	return q.reply("()"), nil
}

// originFields is origin without its MarshalCBOR and UnmarshalCBOR methods, which use it to avoid calling themselves.
type originFields origin

// originWithCycles is the CBOR form of an origin that carries cycles. An origin without cycles keeps the encoding that
// it had before Rules4.
type originWithCycles struct {
	_ struct{} `cbor:",toarray"`

	Origin originFields
	Cycles Cycles
}

// MarshalCBOR implements cbor.Marshaler.
func (o origin) MarshalCBOR() ([]byte, error) {
	if o.Cycles.IsZero() {
		return encMode.Marshal(originFields(o))
	}
	return encMode.Marshal(originWithCycles{Origin: originFields(o), Cycles: o.Cycles})
}

// UnmarshalCBOR implements cbor.Unmarshaler.
func (o *origin) UnmarshalCBOR(data []byte) error {
	const arrayOfTwo = 0x82
	if len(data) == 0 || data[0] != arrayOfTwo {
		return decMode.Unmarshal(data, (*originFields)(o))
	}
	var with originWithCycles
	err := decMode.Unmarshal(data, &with)
	*o = origin(with.Origin)
	o.Cycles = with.Cycles
	return err
}
