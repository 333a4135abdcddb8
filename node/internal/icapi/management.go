package icapi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// access says who may send a call of a management method. The state machine checks again when the call runs.
type access int

const (
	canistersOnly access = iota
	untargeted           // anybody may call; the call names no canister
	anybody              // anybody may send the call; the state machine decides whether it is allowed
	controllers
)

var managementAccess = map[string]access{
	"create_canister": untargeted, "provisional_create_canister_with_cycles": untargeted, "list_canisters": untargeted,

	"provisional_top_up_canister": anybody, "canister_status": anybody, "canister_metrics": anybody,
	"list_canister_snapshots": anybody, "read_canister_snapshot_metadata": anybody,
	"read_canister_snapshot_data": anybody,

	"update_settings": controllers, "install_code": controllers, "install_chunked_code": controllers,
	"uninstall_code": controllers, "upload_chunk": controllers, "clear_chunk_store": controllers,
	"stored_chunks": controllers, "start_canister": controllers, "stop_canister": controllers,
	"delete_canister": controllers, "take_canister_snapshot": controllers, "load_canister_snapshot": controllers,
	"delete_canister_snapshot": controllers, "upload_canister_snapshot_metadata": controllers,
	"upload_canister_snapshot_data": controllers,
}

// field decodes the first Candid argument in arg, and returns the value at the given path of nested record fields. If a
// field on that path is missing or is a null opt, the result is the zero Raw, an absent value.
func field(arg []byte, names ...string) (candid.Raw, error) {
	args, err := candid.Args(arg)
	if err != nil || len(args) == 0 {
		return candid.Raw{}, errors.Join(errors.New("the argument must be a Candid record"), err)
	}
	value := args[0]
	for _, name := range names {
		record, present, err := value.Opt()
		if err == nil && present {
			value, err = record.Field(name)
		}
		if err != nil || !present {
			return candid.Raw{}, err
		}
	}
	return value, nil
}

// targetOf returns the canister that a management call names, or nil.
func targetOf(c *envelope.Content) []byte {
	name := "canister_id"
	if c.Method == "install_chunked_code" {
		name = "target_canister"
	}
	// The error is ignored: for a missing field, Principal fails below.
	value, _ := field(c.Arg, name)
	if principal, err := value.Principal(); err == nil {
		return append([]byte{}, principal...)
	}
	return nil
}

// target returns the canister that a management call names. The error is a *reject if the call names none, or the
// canister does not exist.
func (x *exchange) target(state *fsm.StateView) (*fsm.CanisterInfo, error) {
	principal := targetOf(&x.Content)
	if principal == nil {
		return nil, &reject{Code: codeCanisterReject,
			Message: x.Content.Method + ": the argument must be a Candid record that names a canister"}
	}
	if c := state.CanisterAt(principal); c != nil {
		return c, nil
	}
	return nil, notFound(principal)
}

func (x *exchange) notController(c *fsm.CanisterInfo) error {
	return &reject{codeCanisterError, fmt.Sprintf("Only controllers of canister %s can call ic00 method %s",
		canister.PrincipalText(canister.Principal(uint64(c.ID))), x.Content.Method), errorNotController}
}

// admitManagement rejects the management calls that the Internet Computer rejects before they are replicated.
func (x *exchange) admitManagement(ctx context.Context, state *fsm.StateView) error {
	method := x.Content.Method
	switch managementAccess[method] {
	case canistersOnly:
		return &reject{codeCanisterReject,
			fmt.Sprintf("the management canister has no update %.100q that users may call", method), errorRejected}
	case untargeted:
		return nil
	}
	c, err := x.target(state)
	switch {
	case err != nil:
	case managementAccess[method] == controllers && !x.controls(c):
		err = x.notController(c)
	case method == "canister_status":
		// Run it as a query first, so that a rejection comes before the call enters the log. Only after such a
		// rejection does the icp tool fall back to showing the canister's public status.
		_, err = x.ask(ctx, fsm.ManagementCanister)
	}
	return err
}

// queryManagement answers a query of the management canister.
func (x *exchange) queryManagement(ctx context.Context, state *fsm.StateView) ([]byte, error) {
	if x.Content.Method == "list_canisters" {
		var ranges strings.Builder
		for _, c := range state.Canisters() {
			id := principalText(canister.Principal(uint64(c.ID)))
			fmt.Fprintf(&ranges, "record { start = %s; end = %s };", id, id)
		}
		return encodeReply("list_canisters", "record { canisters = vec { "+ranges.String()+" } }"), nil
	}
	return x.ask(ctx, fsm.ManagementCanister)
}
