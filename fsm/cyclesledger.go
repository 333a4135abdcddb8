package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// CyclesLedger is the number of the Internet Computer's cycles ledger, um5iw-rqaaa-aaaaq-qaaba-cai. While no canister
// has that number, a stand-in without accounts answers the few calls that icp needs. Package icapi has its part for
// clients. This file has the part for canisters: before icp deletes a canister, it makes it deposit its cycles.
const CyclesLedger CanisterID = 0x2100002

// CyclesLedgerBalance is the balance of every account of the stand-in: a million trillion.
const CyclesLedgerBalance uint64 = 1e18

// isDeposit reports whether a call is for the stand-in.
func (w *roundWork) isDeposit(e envelope) bool {
	if w.next.Rules < Rules4 || e.item.Method != "deposit" {
		return false
	}
	id, _ := canister.CanisterOf(e.callee)
	return CanisterID(id) == CyclesLedger && w.next.canister(CyclesLedger) == nil
}

// deposit burns the cycles of a call, and replies as the cycles ledger does. The block is the round.
func (w *roundWork) deposit(from origin) error {
	w.next.supply.burn(from.Cycles)
	from.Cycles = Cycles{}
	reply, err := candid.Encode(
		fmt.Sprintf("(record { balance = %d : nat; block_index = %d : nat })", CyclesLedgerBalance, w.next.Round), nil)
	if err != nil {
		panic(fmt.Sprintf("fsm: reply of deposit: %v", err))
	}
	return w.answer(from, Result{Status: StatusReplied, Reply: reply})
}
