package fsm

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// What a canister reads with ic0.msg_reject_msg. Clients get the state machine's own texts under every rule set.
func TestRejects_AsCallersReadThem(t *testing.T) {
	wat, err := os.ReadFile("../testdata/icclients/failing.wat")
	if err != nil {
		t.Fatal(err)
	}
	module, err := canister.ParseWAT(wat)
	if err != nil {
		t.Fatal(err)
	}
	const (
		callee, stopped, absent = 2, 3, 11
		from                    = "Error from Canister ryjl3-tyaaa-aaaaa-aaaba-cai: "
		calledTrap              = from + "Canister called `ic0.trap` with message: 'tea'.\nConsider gracefully "
	)
	upgrade := string(candidArg(t, "install_code", fmt.Sprintf(
		`(record { %s; mode = variant { upgrade }; wasm_module = %s; arg = blob "tea" })`, id(callee), blobText(module))))
	cases := []struct {
		to          uint64 // 0 is the management canister
		method, arg string
		composite   bool
		old, new    string // the reject code and the text; new is a prefix if it ends in a space
	}{
		{to: callee, method: "explicit", arg: "tea", old: "5canister trapped: tea", new: "5IC0503: " + calledTrap},
		{to: callee, method: "explicit", arg: "tea", composite: true, old: "5canister trapped: tea", new: "5" + calledTrap},
		{to: callee, method: "divide", old: "5integer divide by zero",
			new: "5IC0502: " + from + "Canister trapped: integer division by 0.\nConsider "},
		{to: callee, method: "mute", old: "5the canister did not reply", new: "5No response"},
		{to: callee, method: "none", old: `5the canister has no update or query method "none"`,
			new: "5IC0536: " + from + "Canister has no update method 'none'..\nCheck "},
		{to: callee, method: "gather", old: `5the canister has no update or query method "gather"`,
			new: "5IC0527: Composite query cannot be called in replicated mode"},
		{to: callee, method: "refuse", arg: "the canister did not reply",
			old: "4the canister did not reply", new: "4the canister did not reply"},
		{to: stopped, method: "mute", old: `5canister "stopped" is stopped`,
			new: "5Canister r7inp-6aaaa-aaaaa-aaabq-cai is stopped"},
		{to: absent, method: "mute", old: "3there is no canister qhbym-qaaaa-aaaaa-aaafq-cai",
			new: "3Canister qhbym-qaaaa-aaaaa-aaafq-cai not found"},
		{method: "install_code", arg: upgrade, old: "5canister trapped: tea", new: "5" + calledTrap},
		{method: "stop_canister", arg: string(candidArg(t, "stop_canister", "(record { "+id(stopped)+" })")),
			old: `5stop_canister: the caller is not a controller of canister "stopped"`,
			new: "5Only the controllers of the canister r7inp-6aaaa-aaaaa-aaabq-cai can control it."},
	}
	for _, rules := range []Rules{Rules4, Rules5} {
		r := puppets(t)
		for _, msg := range []Message{
			(&Charter{Cluster: ClusterIdentity{1}, Rules: rules}).Message(),
			{Kind: KindInstall, Canister: "caller", Module: module},
			{Kind: KindInstall, Canister: "callee", Module: module, Caller: canister.Principal(1)},
			{Kind: KindInstall, Canister: "stopped", Module: module},
			change(KindStop, "stopped"),
		} {
			wantStatus(t, r.one(msg), StatusReplied)
		}
		for _, c := range cases {
			var principal []byte
			if c.to != 0 {
				principal = canister.Principal(c.to)
			}
			arg := fmt.Sprintf("%c%s%c%s%s", len(principal), principal, len(c.method), c.method, c.arg)
			var got Result
			if c.composite {
				answer, err := r.Query(Query{Canister: "caller", Method: "gather", Arg: []byte(arg)})
				if err != nil {
					t.Fatal(err)
				}
				got = answer.Result
			} else {
				got = r.ends(update("caller", "relay", arg))
			}
			want, text := map[Rules]string{Rules4: c.old, Rules5: c.new}[rules], string(got.Reply)
			if text != want && !(strings.HasSuffix(want, " ") && strings.HasPrefix(text, want)) {
				t.Errorf("rule set %d, %s: got %q %s, want %q", rules, c.method, text, got.Text, want)
			}
		}
		if got := r.one(update("callee", "explicit", "tea")); got.Text != "canister trapped: tea" {
			t.Errorf("rule set %d: a client gets %q", rules, got.Text)
		}
		if got := r.one(update("callee", "gather", "")); !strings.HasPrefix(got.Text, "the canister has no update ") {
			t.Errorf("rule set %d: a client's update of a composite query gets %q", rules, got.Text)
		}
	}
}
