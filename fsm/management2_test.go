package fsm

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// TestManagementUnderRules2: current clients can decode the status, unsupported settings are refused by name, and
// reject codes match the Internet Computer's.
func TestManagementUnderRules2(t *testing.T) {
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules2}.Message()), StatusReplied)
	module := must(canister.ParseWAT([]byte(`(module (@custom "icp:public open" "one") (@custom "icp:private closed" "two"))`)))
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "a", Module: module}), StatusReplied)

	status := r.text("canister_status", r.asClient("canister_status", "(record { "+id(1)+" })"))
	for _, want := range []string{"ready_for_migration = false", "minimum_incoming_canister_call_cycles = 0", "log_memory_limit = 0", "log_memory_store_size = 0",
		"snapshot_visibility = variant { controllers }", "status_visibility = variant { controllers }"} {
		if !strings.Contains(status, want) {
			t.Errorf("%s\nhas no %s", status, want)
		}
	}

	for setting, want := range map[string]string{
		`log_visibility = opt variant { public }`:                                "log_visibility: must be controllers",
		`environment_variables = opt vec { record { name = "a"; value = "b" } }`: "environment_variables: must be empty",
		`log_memory_limit = opt 7`:                                               "log_memory_limit: 7, must be 0",
		`minimum_incoming_canister_call_cycles = opt 5`:                          "minimum_incoming_canister_call_cycles: 5, must be 0",
	} {
		wantRejected(t, r.asClient("update_settings", "(record { "+id(1)+"; settings = record { "+setting+" } })"), codeError, want)
		wantRejected(t, r.asClient("create_canister", "(record { settings = opt record { "+setting+" } })"), codeError, want)
	}
	wantStatus(t, r.asClient("update_settings", "(record { "+id(1)+"; settings = record { log_visibility = opt variant { controllers }; environment_variables = opt vec {} } })"), StatusReplied)

	metadata := func(caller []byte, name string) Result {
		return r.one(Message{Kind: KindUpdate, Canister: ManagementCanister, Method: "canister_metadata", Caller: caller,
			Arg: candidArg(t, "canister_metadata", "(record { "+id(1)+`; name = "`+name+`" })`)})
	}
	stranger := canister.Principal(77)
	wantReply(t, metadata(stranger, "open"), string(must(candid.Encode(`(record { value = blob "one" })`, management.Methods["canister_metadata"].Results))))
	wantReply(t, metadata(nil, "closed"), string(must(candid.Encode(`(record { value = blob "two" })`, management.Methods["canister_metadata"].Results))))
	wantRejected(t, metadata(stranger, "closed"), codeError, "no metadata")

	wantRejected(t, r.one(Message{Kind: KindUpdate, Canister: ManagementCanister, Method: "dance"}), codeReject, "no such method")
	wantRejected(t, r.one(Message{Kind: KindUpdate, Canister: ManagementCanister, Method: "upload_canister_snapshot_data"}), codeReject, "the whole cluster")
}

// TestCodesOfMissingCallees: a canister without code answers nothing (5), and the management canister rejects what it does not know (4).
func TestCodesOfMissingCallees(t *testing.T) {
	r := puppets(t, "p")
	codes := func(code, unknown uint64) {
		t.Helper()
		wantNumber(t, r.ends(run("p", call{to: 2, method: "m", onReply: replyArg, onReject: replyCode}.script())), code)
		wantNumber(t, r.ends(run("p", call{to: 0, method: "dance", onReply: replyArg, onReject: replyCode}.script())), unknown)
	}
	wantStatus(t, r.asClient("create_canister", "(record {})"), StatusReplied)
	codes(codeDestination, codeDestination)
	r.moveTo(Rules4)
	codes(codeError, codeReject)
	r.moveTo(Rules5)
	codes(codeError, codeError)
}

// TestManagementQueries: canister_status is also a query, for controllers and the canister itself. Every other method says how it is called.
func TestManagementQueries(t *testing.T) {
	r := puppets(t, "a")
	wantStatus(t, r.one(testBootstrap.Message()), StatusReplied)
	query := func(method, arg string, caller []byte) Result {
		q := Query{Canister: ManagementCanister, Method: method, Arg: must(candid.Encode(arg, nil)), Caller: caller}
		return must(r.Query(q)).Result
	}
	asked := query("canister_status", "(record { "+id(1)+" })", nil)
	wantReply(t, r.asClient("canister_status", "(record { "+id(1)+" })"), string(asked.Reply))
	wantRejected(t, query("canister_status", "(record { "+id(1)+" })", canister.Principal(77)), codeError, "not a controller")
	wantRejected(t, query("canister_status", "(record { "+id(9)+" })", nil), codeDestination, "there is no canister")
	wantRejected(t, query("canister_status", "()", nil), r.since5(codeReject), "no argument")
	for _, method := range []string{"install_code", "raw_rand", "upload_chunk"} {
		wantRejected(t, query(method, "()", nil), codeReject, "is the management canister, which manages the others: it takes "+method+" as an update, and only canister_status ")
	}
	wantRejected(t, query("get", "()", nil), codeReject, "there is no such method")

	module := strings.NewReplacer("countask", "canister_status", "(i32.const 100) (i32.const 5)", "(i32.const 100) (i32.const 15)",
		"(call $new (i32.const 0) (call $size)", "(call $new (i32.const 0) (i32.const 0)").Replace(composerWAT)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "self", Module: must(canister.ParseWAT([]byte(module)))}), StatusReplied)
	self := must(r.Query(Query{Canister: "self", Method: "get", Arg: must(candid.Encode("(record { "+id(2)+" })", nil))})).Result
	if wantStatus(t, self, StatusReplied); !strings.HasPrefix(string(self.Reply), "DIDL") {
		t.Errorf("a canister is told %x about itself", self.Reply)
	}
}

// Each method of the specification's management canister is served, or rejected with the reason why it is absent.
func TestAbsentMethodsGiveTheirReason(t *testing.T) {
	for why, methods := range map[string]string{
		"no cycles":         "deposit_cycles provisional_top_up_canister canister_metrics",
		"no threshold keys": "ecdsa_public_key sign_with_ecdsa schnorr_public_key sign_with_schnorr vetkd_public_key vetkd_derive_key",
		"reach nothing":     "http_request bitcoin_get_balance bitcoin_get_utxos bitcoin_send_transaction bitcoin_get_current_fee_percentiles bitcoin_get_block_headers",
		"no subnets":        "node_metrics_history subnet_info",
		"no history":        "canister_info",
		"nodes' own":        "fetch_canister_logs",
		"/v1/status":        "list_canisters",
		"whole cluster": "take_canister_snapshot load_canister_snapshot list_canister_snapshots delete_canister_snapshot read_canister_snapshot_metadata " +
			"read_canister_snapshot_data upload_canister_snapshot_metadata upload_canister_snapshot_data",
	} {
		for method := range strings.FieldsSeq(methods) {
			if got := whyAbsent(method, Rules2); !strings.Contains(got, why) {
				t.Errorf("%s: %q, want %q", method, got, why)
			}
		}
	}
}
