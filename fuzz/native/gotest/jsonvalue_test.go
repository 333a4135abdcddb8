package gotest

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// untypedProgram has a false invariant once it has got back the IDs that it has issued within JSON values.
var untypedProgram = map[string]string{"go.mod": "module untyped\ngo 1.24\n", "a.go": `package untyped

import ("crypto/rand"; mrand "math/rand/v2")

type Optional struct{ text string }
func (o *Optional) UnmarshalJSON(b []byte) error { o.text = string(b); return nil }
type Patch struct{ Absent, Null Optional; Pointer *Optional; Meta map[string]any }

type T struct{ config any; id string; n int32; broken bool }
func New(config any) *T { return &T{config: config} }

func (t *T) Open() (map[string]any, error) {
	t.id, t.n = rand.Text(), mrand.Int32()
	return map[string]any{"id": t.id, "more": []any{0, map[string]any{"n": t.n}}}, nil
}
func (t *T) Close(p Patch, n int32) {
	t.broken = t.config == 2.0 && p.Absent.text == "" && p.Null.text == "null" && p.Pointer == nil &&
		p.Meta["id"] == t.id && n == t.n
}
func (t *T) InvariantWhole() bool { return !t.broken }
`}

func TestNativeTestWithJSONValues(t *testing.T) {
	longtest.Require(t, "links test binaries")
	encode := func(types, text string) []byte {
		d, err := candid.Parse(`type J = record { "json.text" : text }; type M = vec record { text; J };
			service : (` + types + `) -> {}`)
		if err != nil {
			t.Fatal(err)
		}
		message, err := candidjson.Encode(text, d.Init)
		if err != nil {
			t.Fatal(err)
		}
		return message
	}

	inJSON := []uint32{candid.Hash("json"), 0, 0}
	scenario := Scenario{Property: "invariant_whole", Arg: encode("J", "2"), Calls: []ScenarioCall{
		{Step: 1, Method: "open",
			Reply: encode("variant { Ok : M }", `{"Ok": {"id": "old-id", "more": [0, {"n": 912345678}]}}`)},
		{Step: 2, Method: "close",
			Arg: encode(`record { absent : J; "null" : J; pointer : J; meta : M }, int32`,
				`[{"null": null, "pointer": null, "meta": {"id": "old-id"}}, 912345678]`),
			References: []ScenarioReference{{Value: "old-id", Step: 1, Path: inJSON},
				{Value: "912345678", IsInteger: true, Step: 1, Path: inJSON}}},
	}}

	test, err := WriteTest(t.Context(), testfiles.Write(t, untypedProgram), gobuild.Flags{}, scenario)
	if err != nil {
		t.Fatal(err)
	}
	requireRun(t, test)
	if test.Failed != test.Runs || strings.Contains(string(test.Source), "json.text") {
		t.Errorf("it fails %d of %d times:\n%s", test.Failed, test.Runs, test.Source)
	}
}
