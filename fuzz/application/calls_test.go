package application

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func TestParseCall(t *testing.T) {
	d, err := candid.Parse(`service : { put : (text, nat8) -> (); get : (text) -> (nat8) query }`)
	if err != nil {
		t.Fatal(err)
	}
	modules := []workload.Module{{Name: "a", Updates: []string{"put"}, Queries: []string{"get"}, Interface: d},
		{Name: "b", Updates: []string{"put", "x.y", "add", "both"}, Queries: []string{"get"}},
		{Name: "b.v2", Updates: []string{"both"}}}
	encoded, err := candid.Encode(`("k", 5)`, d.Methods["put"].Args)
	if err != nil {
		t.Fatal(err)
	}
	cases := []struct {
		text, canister, method, arg string
		query, draw                 bool
		weight                      int
		fault                       string
	}{
		{text: `put ("k", 5)`, canister: "a", method: "put", arg: string(encoded), weight: 1},
		{text: ` 30  put  ("k", 5) `, canister: "a", method: "put", arg: string(encoded), weight: 30},
		{text: "put", canister: "a", method: "put", draw: true, weight: 1},
		{text: "2 get", canister: "a", method: "get", query: true, draw: true, weight: 2},
		{text: "get", canister: "a", method: "get", draw: true, weight: 1}, // a query as an update
		{text: "b.put k=1 and more", canister: "b", method: "put", arg: "k=1 and more", weight: 1},
		{text: "b.x.y", canister: "b", method: "x.y", weight: 1},
		{text: "b.get", canister: "b", method: "get", query: true, weight: 1},
		{text: `put ("k", 256)`, fault: "nat8"},
		{text: "put k=1", fault: "("},
		{text: "put", query: true, fault: `"put" of module a is an update: use --call`},
		{text: "add", canister: "b", method: "add", weight: 1},
		{text: "b.v2.both", canister: "b.v2", method: "both", weight: 1},
		{text: "both", fault: `b, b.v2 export the method "both": write NAME.both`},
		{text: "set", fault: `no canister exports the method "set"; a exports put, get; b exports`},
		{text: "a.set", fault: `module a does not export the method "set"; it exports put, get`},
		{text: "0 put", fault: "weight"},
		{text: "", fault: `method ""`},
	}
	for _, c := range cases {
		call, err := parseCall(c.text, modules, c.query)
		if c.fault != "" {
			if err == nil || !strings.Contains(err.Error(), c.fault) {
				t.Errorf("%q: got %+v, %v; want a fault with %q", c.text, call, err, c.fault)
			}
			continue
		}
		want := workload.Call{Canister: c.canister, Method: c.method, Arg: call.Arg, Query: c.query, Weight: c.weight, Draw: c.draw}
		if err != nil || string(call.Arg) != c.arg || call.Canister != want.Canister || call.Method != want.Method ||
			call.Query != want.Query || call.Weight != want.Weight || call.Draw != want.Draw {
			t.Errorf("%q: got %+v, %v; want %+v with %q", c.text, call, err, want, c.arg)
		}
	}
}

func TestParseCallOfCompositeQuery(t *testing.T) {
	m, err := workload.ParseModule("b", []byte(`(module (func (export "canister_composite_query get")))`))
	if err != nil {
		t.Fatal(err)
	}
	for _, modules := range [][]workload.Module{{m}, {{Name: "a", Installed: true}, m}} {
		if call, err := parseCall("get", modules, true); err != nil || call.Canister != "b" || !call.Query {
			t.Errorf("--query: got %+v, %v", call, err)
		}
		if _, err := parseCall("get", modules, false); err == nil || !strings.Contains(err.Error(), "use --query") {
			t.Errorf("--call: got %v, want the advice to use --query", err)
		}
	}
}

func TestParseCallTakesAMethodAsGoSpellsIt(t *testing.T) {
	m, err := workload.ParseModule("m",
		[]byte(`(module (@custom "icp:public lockstep:go" "app") (func (export "canister_update add_all")))`))
	if err != nil {
		t.Fatal(err)
	}
	if call, err := parseCall("AddAll", []workload.Module{m}, false); err != nil || call.Method != "add_all" {
		t.Errorf("got %+v, %v", call, err)
	}
}
