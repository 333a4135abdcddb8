package appproperty

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

func TestFind(t *testing.T) {
	service, err := candid.Parse(`type Flag = bool; service : {
		invariant_plain : () -> (bool) query;
		invariant_alias : () -> (Flag) query;
		at_rest_composite : () -> (bool) composite_query;
		invariant_arg : (opt nat) -> (bool) query;
		invariant_opt : () -> (opt bool) query;
		invariant_two : () -> (bool, bool) query;
		at_rest_update : () -> (bool);
		invariant_missing : () -> (bool) query;
		invariants : () -> (bool) query;
	}`)
	if err != nil {
		t.Fatal(err)
	}
	exports := Exports{Updates: []string{"at_rest_update", "put"},
		Queries: []string{"invariant_plain", "invariant_alias",
			"at_rest_composite", "invariant_arg", "invariant_opt", "invariant_two", "invariant_undescribed", "invariants"}}
	update := Ignored{"at_rest_update", "it is an update, not a query"}
	want := Set{
		Invariants: []string{"invariant_alias", "invariant_plain", "invariant_undescribed"},
		AtRest:     []string{"at_rest_composite"},
		Ignored: []Ignored{update, {"invariant_arg", "it takes arguments"},
			{"invariant_missing", "the module does not export it"},
			{"invariant_opt", "it does not return one bool"}, {"invariant_two", "it does not return one bool"}},
	}
	if got := Find(exports, service); !reflect.DeepEqual(got, want) {
		t.Errorf("with Candid:\ngot  %v\nwant %v", got, want)
	}
	if got := Find(exports, nil); got.Len() != 7 || !reflect.DeepEqual(got.Ignored, []Ignored{update}) {
		t.Errorf("without Candid: got %v, want all 7 queries with a property's name", got)
	}
}

func TestFindListsCamelCase(t *testing.T) {
	got := Find(Exports{Queries: []string{"invariantSum", "atRestDone", "invariants"}}, nil)
	if got.Len() != 0 || len(got.Ignored) != 2 {
		t.Errorf("got %v, want two ignored methods", got)
	}
}

func TestJudge(t *testing.T) {
	reply := func(text string) fsm.Result { return fsm.Result{Status: fsm.StatusReplied, Reply: []byte(text)} }
	for _, c := range []struct {
		result  fsm.Result
		verdict Verdict
		reason  string
	}{
		{reply("DIDL\x00\x01\x7e\x01"), Holds, ""},
		{reply("DIDL\x01\x6e\x7d\x01\x7e\x01"), Holds, ""}, // an unused entry in the type table
		{reply("\x01"), Holds, ""},
		{reply("DIDL\x00\x01\x7e\x00"), Fails, False},
		{reply("DIDL\x01\x6e\x7d\x01\x7e\x00"), Fails, False},
		{reply("\x00"), Fails, False},
		{reply(""), Fails, `replied "", which is neither`},
		{reply("true"), Fails, `replied "true"`},
		{reply("\x02"), Fails, "neither"},
		{reply("DIDL\x00\x01\x7e\x02"), Fails, "neither"},
		{reply("DIDL\x00\x01\x7b\x01"), Fails, "neither"},             // 1 : nat8
		{reply("DIDL\x01\x6e\x7e\x01\x00\x01\x01"), Fails, "neither"}, // opt true
		{reply("DIDL\x00\x02\x7e\x7e\x01\x01"), Fails, "neither"},
		{reply(strings.Repeat("x", 1000)), Fails, `x"… (1000 bytes)`},
		{fsm.Result{Status: fsm.StatusTrapped, Text: "boom"}, Fails, "trapped: boom"},
		{fsm.Result{Status: fsm.StatusRejected, Text: "no"}, Fails, "failed: no"},
		{fsm.Result{Status: fsm.StatusNoReply}, Fails, "without a reply"},
		{fsm.Result{Status: fsm.StatusOutOfFuel}, Unknown, "out of fuel"},
		{fsm.Result{Status: fsm.StatusRefused, Text: "it is stopped"}, Unknown, "it is stopped"},
	} {
		if v, reason := Judge(c.result); v != c.verdict || !strings.Contains(reason, c.reason) {
			t.Errorf("Judge(%s %q) = %v, %q; want %v, %q", c.result.Status, c.result.Reply, v, reason, c.verdict,
				c.reason)
		}
	}
}

func TestInits(t *testing.T) {
	const first, second = "rrkah-fqaaa-aaaaa-aaaaq-cai", "ryjl3-tyaaa-aaaaa-aaaba-cai"
	one, two := []string{"app"}, []string{"peer", "app"}
	for _, c := range []struct {
		modules, values []string
		want            map[string]string
		err             string
	}{
		{two, nil, nil, ""},
		{two, []string{`app=("${peer}", "${app}")`, "peer=a=b"},
			map[string]string{"app": `("` + second + `", "` + first + `")`, "peer": "a=b"}, ""},
		{one, []string{"app=1"}, map[string]string{"app": "app=1"}, ""},
		{one, []string{"old", "${app} ${HOME}"}, map[string]string{"app": first + " ${HOME}"}, ""},
		{one, []string{""}, nil, ""},
		{two, []string{"(5)"}, nil, "want NAME=VALUE, where NAME is one of peer, app"},
		{two, []string{"(record { a = 1 })"}, nil, "want NAME=VALUE"},
		{two, []string{"app=1", "app=2"}, nil, "module app has two values"},
		{two, []string{"app=${bank}"}, nil,
			`"${bank}" in the argument of app names no canister: want one of app, peer`},
	} {
		got, err := Inits(c.values, c.modules, Principals(c.modules))
		if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) ||
			!maps.Equal(got, c.want) {
			t.Errorf("Inits(%q, %q) = %q, %v; want %q, %q", c.values, c.modules, got, err, c.want, c.err)
		}
	}
}
