package gotest

import (
	"maps"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// issuingProgram has a false invariant once it has got back six of the values that it has issued.
var issuingProgram = map[string]string{"go.mod": "module issuing\ngo 1.24\n", "a.go": `package issuing

import ("crypto/rand"; "encoding/json"; "errors"; mrand "math/rand/v2")

type Token string
type ID struct{ text string }
func (i ID) MarshalText() ([]byte, error) { return []byte(i.text), nil }
func (i *ID) UnmarshalText(b []byte) error { i.text = string(b); return nil }

type Line struct{ ID *ID }
type Order struct { Lines []Line; Key [8]byte; Others map[string]string }
type Request struct { Line *string; Keys [][]byte; Number uint64 }

type T struct{ issued map[any]bool; returned int }
func New() *T { return &T{issued: map[any]bool{}} }

const fixed = false

func (t *T) issue() string { s := rand.Text()[:8]; t.issued[s] = true; return s }
func (t *T) back(v any) { if t.issued[v] { t.returned++ } }

func (t *T) Take() Token { return Token(t.issue()) }
func (t *T) Open() (int64, *Order, error) {
	if fixed { return 0, nil, errors.New("refused") }
	n := mrand.Int64()
	t.issued[uint64(n)] = true
	return n, &Order{Lines: []Line{{}, {&ID{t.issue()}}}, Key: [8]byte([]byte(t.issue()))}, nil
}
func (t *T) Close(r Request, id ID, other string) {
	t.back(*r.Line); t.back(string(r.Keys[0])); t.back(r.Number); t.back(id.text)
}
func (t *T) Release(token Token) { t.back(string(token)) }
func (t *T) Apply(command []byte) {
	var c struct{ Token string }
	json.Unmarshal(command, &c)
	t.back(c.Token)
}
func (t *T) InvariantFew() bool { return t.returned < 6 }
`}

func TestNativeTestPassesOnWhatCallsReturn(t *testing.T) {
	longtest.Require(t, "links test binaries")
	dir := testfiles.Write(t, issuingProgram)
	scenario := scenarioOf(t, dir, "invariant_few", "take ()", "open ()",
		`close (record { line = opt "old-line"; keys = vec { blob "old-key1" }; number = 912345678 }, "old-take", "in-a-map")`,
		`release ("old-take")`, `apply (blob "{\"Token\":\"old-take\"}")`, "open ()", `release ("in-a-map")`)
	ok := candid.Hash("Ok")
	token := ScenarioReference{Value: "old-take", Step: 1, Path: []uint32{0}}
	scenario.Calls[0].Times = 2
	scenario.Calls[2].References = []ScenarioReference{token,
		{Value: "old-line", Step: 2, Path: []uint32{0, ok, 1, candid.Hash("lines"), 1, candid.Hash("id")}},
		{Value: "old-key1", Step: 2, Path: []uint32{0, ok, 1, candid.Hash("key")}},
		{Value: "in-a-map", Step: 2, Path: []uint32{0, ok, 1, candid.Hash("others"), 0, 1}},
		{Value: "912345678", IsInteger: true, Step: 2, Path: []uint32{0, ok, 0}}}
	scenario.Calls[3].References = []ScenarioReference{token}
	scenario.Calls[4].References = []ScenarioReference{token}
	scenario.Calls[4].Comment = "a command"
	scenario.Calls[6].References = []ScenarioReference{
		{Value: "in-a-map", Step: 6, Path: []uint32{0, ok, 1, candid.Hash("others"), 0, 1}}}

	test, err := WriteTest(t.Context(), dir, gobuild.Flags{}, scenario)
	if err != nil {
		t.Fatal(err)
	}

	// Go cannot select the only value that is needed of step 6. Its results are still named after the step.
	if !strings.Contains(string(test.Source), "reply6, reply6x, err :=") {
		t.Errorf("step 6 has other names for its results:\n%s", test.Source)
	}

	output, err := goIn(t, issuingProgram, test, "test", ".")
	if err == nil || !strings.Contains(output, "after step 5") {
		t.Errorf("with the bug: %s\n%s", output, test.Source)
	}
	wantLogged(t, output, `step 1: Take\(\) → "\w{8}"`, `step 2: Open\(\) → \(\d+, &{Lines:.*}\)`,
		`step 3: Close\(…\) → ok`, `step 4: Release\(value1\) → ok`)

	// The test must not follow the nil pointer of a call that is refused now.
	fixed := maps.Clone(issuingProgram)
	fixed["a.go"] = strings.Replace(fixed["a.go"], "fixed = false", "fixed = true", 1)
	if output, err = goIn(t, fixed, test, "test", "-v", "."); err != nil {
		t.Errorf("after the fix: %s\n%s", output, test.Source)
	}
	wantLogged(t, output, `step 2: Open\(\) → error: refused`)
}
