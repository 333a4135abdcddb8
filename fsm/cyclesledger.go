package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// CyclesLedger is the canister ID of the Internet Computer's cycles ledger, um5iw-rqaaa-aaaaq-qaaba-cai. Unless a real
// canister has that ID, a stub without accounts answers the few calls that the icp command-line tool needs. The stub's
// methods for clients are in package icapi. This package implements only deposit, which icp makes a canister call
// before it deletes that canister.
const CyclesLedger CanisterID = 0x2100002

// CyclesLedgerBalance is the balance that the stub cycles ledger reports for every account.
const CyclesLedgerBalance uint64 = 1e18

// isDeposit reports whether e is a deposit call that the stub cycles ledger must answer.
func (w *roundWork) isDeposit(e envelope) bool {
	if w.next.Rules < cyclesRules || e.item.Method != "deposit" {
		return false
	}
	id, _ := canister.CanisterOf(e.callee)
	return CanisterID(id) == CyclesLedger && w.next.canister(CyclesLedger) == nil
}

// deposit handles a deposit call to the stub cycles ledger. It burns the attached cycles and replies as the real ledger
// would, with the round number as the block index.
func (w *roundWork) deposit(from origin) {
	w.next.supply.burn(from.Cycles)
	from.Cycles = Cycles{}
	reply, err := candid.Encode(
		fmt.Sprintf("(record { balance = %d : nat; block_index = %d : nat })", CyclesLedgerBalance, w.next.Round), nil)
	if err != nil {
		panic(fmt.Sprintf("fsm: reply of deposit: %v", err))
	}
	w.answer(from, Result{Status: StatusReplied, Reply: reply})
}
