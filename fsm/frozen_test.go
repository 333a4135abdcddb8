package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// frozenFuncs are the System API functions whose behaviour Rules4 changed.
var frozenFuncs = strings.Fields(`call_cycles_add call_cycles_add128 canister_cycle_balance canister_cycle_balance128
	canister_liquid_cycle_balance128 msg_cycles_available msg_cycles_available128 msg_cycles_accept msg_cycles_accept128
	cycles_burn128 cost_call cost_create_canister cost_http_request cost_sign_with_ecdsa cost_sign_with_schnorr
	cost_vetkd_derive_key env_var_count env_var_name_size env_var_name_copy env_var_name_exists env_var_value_size
	env_var_value_copy root_key_size root_key_copy subnet_self_size subnet_self_copy`)

// frozenModule has a method for each of frozenFuncs and each of three values. The method passes the value for all
// parameters, and replies the start of its memory with the result. Address 5 has a key name of 5 bytes.
func frozenModule() (module []byte, methods []string) {
	var imports, funcs strings.Builder
	for _, name := range append(frozenFuncs, "call_new", "msg_reply_data_append", "msg_reply") {
		typ, _ := systemapi.ImportType("ic0", name, false)
		text := fmt.Sprintf("(param %v) (result %v)", typ.Params, typ.Results)
		fmt.Fprintf(&imports, `(import "ic0" %q (func $%s %s))`, name, name, strings.NewReplacer("[", "", "]", "").Replace(text))
	}
	for _, name := range frozenFuncs {
		typ, _ := systemapi.ImportType("ic0", name, false)
		for _, value := range []int{0, 5, 65535} {
			call := "(call $" + name
			for i, p := range typ.Params {
				if i == 2 && strings.HasPrefix(name, "cost_sign") {
					call += "(i32.const 0)" // a valid curve
				} else {
					call += fmt.Sprintf("(%s.const %d)", p, value)
				}
			}
			if call += ")"; len(typ.Results) > 0 {
				call = fmt.Sprintf("(%s.store (i32.const 32) %s)", typ.Results[0], call)
			}
			methods = append(methods, fmt.Sprint(name, value))
			fmt.Fprintf(&funcs, `(func (export "canister_update %s%d") (call $call_new %s) %s
				(call $msg_reply_data_append (i32.const 0) (i32.const 40)) (call $msg_reply))`,
				name, value, strings.Repeat("(i32.const 0)", 8), call)
		}
	}
	return must(canister.ParseWAT(fmt.Appendf(nil, `(module %s (memory 1) (data (i32.const 5) "key_1") %s
		(func (export "canister_on_low_wasm_memory") (i32.store (i32.const 0) (i32.const 1))))`, &imports, &funcs))), methods
}

// Rule sets 1 to 3 are frozen. The roots were recorded with the last program that had no Rules4. They cover the
// results too, which a session keeps.
func TestOlderRulesKeepTheirOutcomes(t *testing.T) {
	module, methods := frozenModule()
	log := []Message{{Kind: KindInstall, Canister: "c", Module: module}}
	for _, method := range methods {
		log = append(log, update("c", method, ""))
	}
	manage := func(method, fields string) {
		arg := must(candid.Encode("(record { "+id(1)+"; "+fields+" })", nil))
		log = append(log, update(ManagementCanister, method, string(arg)))
	}
	for _, setting := range []string{"freezing_threshold = opt 1", "wasm_memory_threshold = opt 4294967296", "log_memory_limit = opt 1",
		"compute_allocation = opt 0", "log_visibility = opt variant { public }", "status_visibility = opt variant { public }",
		`environment_variables = opt vec { record { name = "key_1"; value = "" } }`} {
		manage("update_settings", "settings = record { "+setting+" }")
		manage("create_canister", "settings = opt record { "+setting+" }")
	}
	for method := range strings.FieldsSeq(`provisional_create_canister_with_cycles provisional_top_up_canister deposit_cycles
		canister_info canister_metrics take_canister_snapshot load_canister_snapshot list_canister_snapshots delete_canister_snapshot
		read_canister_snapshot_data upload_canister_snapshot_data http_request sign_with_ecdsa canister_status uninstall_code
		stop_canister delete_canister`) {
		manage(method, "amount = 5; specified_id = opt "+principalText(canister.Principal(77)))
	}
	for rules, want := range map[Rules]string{
		Rules1: "0d6d79774f97919011c0f8f25e6791b21c67744a45f4fa9db0ff4d8c402ffa82",
		Rules2: "17499a6c3f787673056785556b782072a1d9646518654f184d99cbef578432a9",
		Rules3: "84d2cc44e649afc470a532bc75d32dacc8f1724ae8de74c7bc54662f285612b0",
	} {
		r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
		r.one(Charter{Cluster: ClusterIdentity{1}, Rules: rules}.Message())
		r.one(Message{Kind: KindOpenSession})
		var roots []byte
		for i, msg := range log {
			r.one(inSession(1, uint64(i+1), msg))
			roots = append(roots, r.Latest().Root.String()...)
		}
		if got := hashParts("", roots).String(); got != want {
			t.Errorf("rule set %d: the roots hash to %s", rules, got)
		}
	}
}
