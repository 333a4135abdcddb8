package fsm

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Each of these failures has code 5 under Rules4, and the Internet Computer's code under Rules5.
func TestManagement_RejectCodes(t *testing.T) {
	snapshot := func(of CanisterID) string { return "; snapshot_id = " + snapshotID(of, 0) }
	setting := func(s string) string { return id(1) + "; settings = record { " + s + " }" }
	for _, rules := range []Rules{Rules4, Rules5} {
		r := puppetsUnder(t, rules, "a", "foreign")
		empty := r.createEmpty()
		r.take(2)
		wantStatus(t, r.set(2, "controllers = opt vec {}"), StatusReplied)
		wantStatus(t, r.one(limits("", "Canisters=3")), StatusReplied)
		for _, c := range []struct {
			method, fields string
			code           uint32
			text           string
		}{
			{method: "canister_status", fields: "canister_id = 1", code: codeReject, text: "canister_id: "},
			{method: "canister_metadata", fields: id(1) + `; name = "x"`, code: codeReject,
				text: "The canister rrkah-fqaaa-aaaaa-aaaaq-cai has no metadata section with the name x."},
			{method: "canister_metadata", fields: id(empty) + `; name = "x"`, code: codeReject, text: "has no Wasm module"},
			{method: "update_settings", fields: setting("compute_allocation = opt 101"), code: codeError},
			{method: "update_settings", fields: setting(variables("a", "", "a", "")), code: codeReject},
			{method: "create_canister", code: codeFatal},
			{method: "provisional_create_canister_with_cycles", code: codeTransient,
				fields: "specified_id = opt " + principalText(canister.Principal(1))},
			{method: "upload_chunk", fields: id(1) + `; chunk = blob "` + strings.Repeat("x", chunkBytes+1) + `"`, code: codeError},
			{method: "take_canister_snapshot", fields: id(empty), code: codeReject, text: "empty canister"},
			{method: "delete_canister_snapshot", fields: id(1) + snapshot(1), code: codeDestination},
			{method: "delete_canister_snapshot", fields: id(1) + snapshot(2), code: codeReject},
			{method: "load_canister_snapshot", fields: id(1) + snapshot(1), code: codeDestination},
			{method: "load_canister_snapshot", fields: id(1) + snapshot(2), code: codeReject, text: "Only a controller"},
		} {
			if rules < Rules5 {
				c.code, c.text = codeError, ""
			}
			t.Logf("rule set %d: %s %.100s", rules, c.method, c.fields)
			arg := must(candid.Encode("(record { "+c.fields+" })", nil))
			wantRejected(t, r.one(update(ManagementCanister, c.method, string(arg))), c.code, c.text)
		}
	}
}

func TestManagement_UnknownMethod(t *testing.T) {
	for rules, code := range map[Rules]uint32{Rules4: codeReject, Rules5: codeError} {
		r := puppetsUnder(t, rules, "a")
		wantRejected(t, r.one(update(ManagementCanister, "dance", "")), code, "has no method")
		wantRejected(t, r.one(update(ManagementCanister, "vetkd_public_key", "")), codeReject, "no threshold keys")
		r.one(run("a", call{method: "dance"}.script()))
		got := r.state.canister(1).Queue[0]
		if exact := got.Text == "IC0536: Management canister has no method 'dance'"; got.Code != code || exact != (rules == Rules5) {
			t.Errorf("rule set %d: a canister gets code %d: %s", rules, got.Code, got.Text)
		}
	}
}

// since5 returns the reject code of a management call that had code 5 before Rules5, and has the given one from then on.
func (r *replica) since5(code uint32) uint32 {
	if r.state.Rules < Rules5 {
		return codeError
	}
	return code
}
