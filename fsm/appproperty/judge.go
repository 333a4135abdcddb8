package appproperty

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/invariant"
)

// Verdict is the meaning of one answer to a property query.
type Verdict = invariant.Verdict

// The verdicts, and the reason for a plain false.
const (
	Unknown = invariant.Unknown
	Holds   = invariant.Holds
	Fails   = invariant.Fails
	False   = invariant.False
)

// outcomeStatus has the status of the execution behind each result. It is 0 if nothing has run.
var outcomeStatus = [256]canister.Status{
	fsm.StatusReplied:   canister.Replied,
	fsm.StatusRejected:  canister.Rejected,
	fsm.StatusNoReply:   canister.NoReply,
	fsm.StatusTrapped:   canister.Trapped,
	fsm.StatusOutOfFuel: canister.OutOfFuel,
}

// Judge is [invariant.Judge] for the result of a query. That of a stopped or empty canister is Unknown.
func Judge(r fsm.Result) (v Verdict, reason string) {
	return invariant.Judge(&canister.Outcome{Status: outcomeStatus[r.Status], Reply: r.Reply, Text: r.Text})
}
