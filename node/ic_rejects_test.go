package node

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// installFailing installs the canister "failing" with little fuel, and returns its module.
func (c *cluster) installFailing(client *Client) []byte {
	t := c.t
	wat, err := os.ReadFile("../testdata/icclients/failing.wat")
	if err != nil {
		t.Fatal(err)
	}
	module, err := canister.ParseWAT(wat)
	if err != nil {
		t.Fatal(err)
	}
	c.installModule(client, "failing", module)
	c.mustChange(client, "failing", fsm.Message{Kind: fsm.KindLimits, Arg: []byte("Fuel=10000000")})
	return module
}

// Agents get the Internet Computer's wording and codes, while /v1 keeps its own texts.
func TestICRejectTexts(t *testing.T) {
	c := startCluster(t, 1, nil)
	client := c.client()
	module := c.installFailing(client)
	const (
		id                 = "rrkah-fqaaa-aaaaa-aaaaq-cai"
		from               = " Error from Canister " + id + ": Canister "
		trapped, violation = "5 IC0502" + from + "trapped: ", "5 IC0504" + from + "violated contract: "
	)
	called := func(message string) string {
		return "5 IC0503" + from + "called `ic0.trap` with message: '" + message + "'.\nConsider gracefully"
	}
	u := c.user(0, nil)
	send := func(kind envelope.Type, method, arg string) string {
		r := u.Sign(probe, envelope.Content{Type: kind, Canister: probe, Method: method, Arg: []byte(arg)})
		got := u.send(r)
		if later := u.status(r); later != "" && later != got {
			t.Errorf("%s: the call returns %q, read_state %q", method, got, later)
		}
		return got
	}
	const misleading = `growth was refused at the limit MemoryBytes of 1: unreachable; standard error: $1 ID`
	for _, x := range []struct{ method, arg, want string }{
		{"explicit", "out of tea", called("out of tea")},
		{"explicit", "", called("")},
		{"explicit", misleading, called(misleading)},
		{"refuse", "the canister did not reply", "4 IC0406 the canister did not reply"},
		{"unreachable", "", trapped + "unreachable.\n"},
		{"divide", "", trapped + "integer division by 0.\n"},
		{"overflow", "", trapped + "unknown\ninteger overflow.\n"},
		{"heap", "", trapped + "heap out of bounds.\n"},
		{"stable", "", trapped + "stable memory out of bounds.\n"},
		{"recurse", "", trapped + "stack overflow.\n"},
		{"twice", "", violation + "ic0.msg_reply: "},
		{"spin", "", "5 IC0522" + from + "exceeded the limit of 10000000 instructions for single message execution."},
		{"mute", "", "5 IC0506 Canister " + id + " did not reply to the call"},
	} {
		c.want(send(envelope.Call, x.method, x.arg), "rejected "+x.want)
		c.want(send(envelope.Query, x.method, x.arg), "uncertified "+x.want)
	}
	c.want(u.call("mode"), "rejected "+violation+`"ic0_call_perform" cannot be executed in replicated query mode`)
	c.want(u.query("mode"), "uncertified "+violation+`"ic0_call_perform" cannot be executed in non replicated query`)
	c.want(u.call(`a" is stopped`), "rejected 5 IC0536"+from+`has no update method 'a" is stopped'.`)
	c.want(u.query("none"), "uncertified 5 IC0536"+from+"has no query method 'none'.")
	c.want(u.call("X"), "uncertified 4 IC0406"+from+"rejected the message")
	const fuel = "the limit of 1 units of fuel is used up"
	c.want(send(envelope.Call, "Y", fuel), "uncertified "+called(fuel))
	if r, err := client.Update(c.ctx, "failing", "explicit", []byte("tea")); err != nil ||
		r.Text != "canister trapped: tea" {
		t.Errorf("over /v1: %+v, %v", r, err)
	}

	install := func(mode string, module []byte, arg string) string {
		return u.manage(envelope.Call, "install_code",
			fmt.Sprintf("mode = variant { %s }; wasm_module = blob %s; arg = blob %q", mode, candid.Quote(module), arg))
	}
	c.want(install("reinstall", module, "in init"), "rejected "+called("in init"))
	c.want(install("upgrade", module, "afterwards"), "rejected "+called("afterwards"))
	c.want(u.call("arm"), "replied")
	c.want(install("upgrade", module, ""), "rejected "+called("armed"))
	c.want(install("install", module, ""), "rejected 5 IC0514 Canister "+id+" cannot be installed because")
	c.want(install("reinstall", module[:20], ""), "uncertified 5 IC0505", "module is not valid: module refused: ")
	c.want(c.user(0, bob).manage(envelope.Call, "stop_canister", ""),
		"uncertified 5 IC0512 Only controllers of canister "+id+" can call ic00 method stop_canister")
	c.want(u.manage(envelope.Call, "delete_canister", ""), "rejected 5 IC0510 Canister "+id+" must be stopped before")
	c.want(u.manage(envelope.Call, "stop_canister", ""), "replied")
	c.want(u.call("mute"), "uncertified 5 IC0508 Canister "+id+" is stopped")
	c.want(u.query("mute"), "uncertified 5 IC0508 Canister "+id+" is stopped and therefore does not have")
	c.want(u.manage(envelope.Call, "uninstall_code", ""), "replied")
	c.want(u.call("mute"), "uncertified 5 IC0537", "but the canister contains no Wasm module.")
	c.want(u.manage(envelope.Call, "delete_canister", ""), "replied")
	c.want(u.query("mute"), "uncertified 3 IC0301 Canister "+id+" not found")
}

// The failures that rule set 5 adds or gives other reject codes have the Internet Computer's error codes.
func TestICRejectCodes(t *testing.T) {
	c := startCluster(t, 1, nil)
	module := c.installFailing(c.client())
	u := c.user(0, nil)
	upgrade := func(options string) string {
		return fmt.Sprintf(`mode = variant { upgrade = %s }; wasm_module = blob %s; arg = blob ""`,
			options, candid.Quote(module))
	}
	snapshot := func(owner uint64) string {
		return "snapshot_id = blob " + candid.Quote(append(make([]byte, 8), canister.Principal(owner)...))
	}
	nested := fmt.Sprintf("%c%s\x06gather", len(probe), probe)
	c.want(u.send(u.Sign(probe, envelope.Content{Type: envelope.Query, Canister: probe, Method: "gather",
		Arg: []byte(strings.Repeat(nested, 8))})), "uncertified 5 IC0525 Composite query calls exceeded")
	c.want(u.call("gather"), "rejected 5 IC0527 Composite query cannot be called in replicated mode")
	c.want(u.manage(envelope.Call, "update_settings", "settings = record { wasm_memory_limit = opt (1 : nat) }"), "replied")
	c.want(u.call("arm"), "rejected 5 IC0539", "Wasm memory limit of 1 bytes. The peak Wasm memory usage was 65536 bytes.")
	c.want(u.manage(envelope.Call, "update_settings", "settings = record { wasm_memory_limit = opt (0 : nat) }"), "replied")
	for _, x := range []struct{ method, fields, want string }{
		{"install_code", upgrade("opt record { wasm_memory_persistence = opt variant { keep } }"), "rejected 5 IC0504"},
		{"install_code", "mode = 1", "rejected 4 IC0408"},
		{"update_settings", "settings = record { wasm_memory_limit = opt (281474976710657 : nat) }",
			"rejected 5 IC0504"},
		{"delete_canister_snapshot", snapshot(1), "rejected 3 IC0305"},
		{"delete_canister_snapshot", snapshot(2), "rejected 4 IC0406"},
		{"provisional_create_canister_with_cycles",
			fmt.Sprintf("specified_id = opt principal %q", canister.PrincipalText(probe)), "rejected 2 IC0205"},
		{"uninstall_code", "", "replied"},
		{"take_canister_snapshot", "", "rejected 4 IC0406"},
		{"install_code", upgrade("null"), "rejected 5 IC0537"},
	} {
		c.want(u.manage(envelope.Call, x.method, x.fields), x.want)
	}
}
