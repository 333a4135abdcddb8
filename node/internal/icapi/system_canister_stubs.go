package icapi

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"sync"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// The icp tool creates and tops up canisters through two system canisters of the Internet Computer. This file emulates
// the few methods that the tool needs. These stand-ins are not canisters, so a real canister can still have either
// principal:
//
//   - The minting canister has the principal of a cluster's fourth canister. Its stand-in answers one query, unless
//     that canister has a method of that name.
//   - The cycles ledger's stand-in keeps no accounts. It turns updates into calls of the management canister's
//     provisional methods, which create cycles. A canister installed at the ledger's principal replaces the stand-in.
var (
	mintingCanister = string(canister.Principal(4))
	cyclesLedger    = string(canister.Principal(uint64(fsm.CyclesLedger)))
)

// ledgerQueries holds the fixed replies, in Candid text, that the stand-in for the cycles ledger gives to queries, by
// method.
var ledgerQueries = map[string]string{
	"icrc1_balance_of": fmt.Sprint(fsm.CyclesLedgerBalance), "icrc1_decimals": "12", "icrc1_fee": "0",
	"icrc1_name": `"Trillion Cycles"`, "icrc1_symbol": `"TCYCLES"`,
}

//go:embed replies.did
var repliesText string

var replies = sync.OnceValue(func() *candid.Description {
	d, err := candid.Parse(repliesText)
	if err != nil {
		panic(err) // the file is embedded
	}
	return d
})

// encodeReply encodes a value in Candid text with the result type of a method of replies.did.
func encodeReply(method, value string) []byte {
	data, err := candid.Encode("("+value+")", replies().Methods[method].Results)
	if err != nil {
		panic(fmt.Sprintf("icapi: %s replies %.200s: %v", method, value, err))
	}
	return data
}

func principalText(p []byte) string { return fmt.Sprintf("principal %q", canister.PrincipalText(p)) }

// queryStandIn answers a query that the icp tool sends to the minting canister or the cycles ledger, which a cluster
// does not have. target is the real canister that has the queried principal, or nil. found is false for any other
// query, or if target must answer instead.
func queryStandIn(target *fsm.CanisterInfo, c *envelope.Content) (reply []byte, found bool) {
	switch string(c.Canister) {
	case mintingCanister:
		if target != nil && target.Program != nil {
			if kind, _ := target.Program.Method(c.Method); kind != 0 {
				return nil, false
			}
		}
		if c.Method == "get_default_subnets" {
			return encodeReply(c.Method, "vec { "+principalText(subnetID())+" }"), true
		}
	case cyclesLedger:
		if value, known := ledgerQueries[c.Method]; known && target == nil {
			return encodeReply(c.Method, value), true
		}
	}
	return nil, false
}

// addressLedger turns an update of the cycles ledger into one of the management canister.
func (x *exchange) addressLedger(msg *fsm.Message) error {
	if x.fromPage {
		return forbidden("a web page may not call the cycles ledger, which manages canisters: use icp")
	}
	amount, err := field(msg.Arg, "amount")
	fields := map[string]candid.Raw{"amount": amount}
	var other error
	switch msg.Method {
	case "create_canister":
		fields["settings"], other = field(msg.Arg, "creation_args", "settings")
		msg.Method = "provisional_create_canister_with_cycles"
	case "withdraw":
		fields["canister_id"], other = field(msg.Arg, "to")
		msg.Method = "provisional_top_up_canister"
	default:
		return &reject{codeCanisterError, fmt.Sprintf("the stand-in for the cycles ledger has no update %.100q: "+
			"it keeps no accounts, and has only create_canister and withdraw", msg.Method), "IC0536"}
	}
	_, notNat := amount.Nat()
	if err := cmp.Or(err, other, notNat); err != nil {
		return &reject{Code: codeCanisterError, Message: fmt.Sprintf("%s: invalid argument: %v", x.Content.Method, err)}
	}
	msg.Canister, msg.Arg = fsm.ManagementCanister, candid.RecordOf(fields).Message()
	return nil
}

// ledgerReply converts the management canister's result to the reply that the cycles ledger would give. It uses the
// round number as the block index.
func ledgerReply(result *fsm.Result) []byte {
	if r := rejectOf(result, callOf([]byte(cyclesLedger)), true); r != nil {
		return encodeReply("failure", fmt.Sprintf("variant { Err = variant { GenericError = "+
			"record { message = %s; error_code = %d } } }", candid.Quote([]byte(r.Message)), r.Code))
	}
	value, err := field(result.Reply, "canister_id")
	created, notPrincipal := value.Principal()
	// A reply without a canister ID is that of a top-up, which the ledger calls withdraw.
	if errors.Join(err, notPrincipal) != nil {
		return encodeReply("withdraw", fmt.Sprintf("variant { Ok = %d }", result.Round))
	}
	return encodeReply("create_canister", fmt.Sprintf("variant { Ok = record { block_id = %d; canister_id = %s } }",
		result.Round, principalText(created)))
}
