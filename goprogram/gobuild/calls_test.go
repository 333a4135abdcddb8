//go:build cgo

package gobuild

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// replica runs the package testdata/calls on one state machine.
type replica struct {
	*testing.T
	module  workload.Module
	machine *fsm.Machine
	index   uint64
}

func newReplica(t *testing.T) *replica {
	r := &replica{T: t}
	built, err := Build(t.Context(), "testdata/calls", Options{Cache: testcache.Builds()})
	r.check(err)
	r.module, err = workload.ParseModule("calls", built.Wasm)
	r.check(err)
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: canister.OptBaseline})
	r.check(err)
	t.Cleanup(func() { engine.Close() })
	r.machine, err = fsm.New(fsm.Config{Engine: engine})
	r.check(err)
	t.Cleanup(func() { r.machine.Close() })
	return r
}

func (r *replica) check(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
}

func (r *replica) apply(m fsm.Message) fsm.Result {
	r.index++
	round, err := r.machine.ApplyRound(r.index, &fsm.Round{Time: int64(r.index) * 1e9, Messages: []fsm.Message{m}})
	r.check(err)
	return round.Results[0]
}

// call sends "METHOD (ARGS)", and returns the reply or the failure as text. The method "install" installs the module.
func (r *replica) call(line string) string {
	name, text, _ := strings.Cut(line, " ")
	d := r.module.Interface
	msg, types, results := r.module.Installation(), d.Init, []*candid.Type(nil)
	if name != "install" {
		msg = fsm.Message{Kind: fsm.KindUpdate, Canister: "calls", Method: name}
		types, results = d.Methods[name].Args, d.Methods[name].Results
	}
	if untyped, ok := strings.CutPrefix(text, "untyped "); ok {
		text, types = untyped, nil
	}
	var err error
	msg.Arg, err = candid.Encode(text, types)
	r.check(err)
	result := r.apply(msg)
	if result.Status != fsm.StatusReplied || name == "install" {
		return fmt.Sprintf("%s: %s", result.Status, result.Text)
	}
	reply, err := candid.DecodeAs(result.Reply, results, d.Names())
	r.check(err)
	return reply
}

// at returns the place of the line with the given comment.
func (r *replica) at(comment string) string {
	text, err := os.ReadFile("testdata/calls/calls.go")
	r.check(err)
	before, _, _ := strings.Cut(string(text), "// "+comment+"\n")
	return fmt.Sprintf("at calls.go:%d", strings.Count(before, "\n")+1)
}

func TestCalls(t *testing.T) {
	r := newReplica(t)
	methods := slices.Sorted(maps.Keys(r.module.Interface.Methods))
	if slices.Contains(methods, "lock") || slices.Contains(methods, "push") ||
		!slices.Equal(r.module.Queries, []string{"at_rest_named", "count", "invariant_all", "invariant_small", "name"}) {
		t.Errorf("the methods are %v, and the queries %v", methods, r.module.Queries)
	}
	for _, step := range [][2]string{
		{`install ("")`, `trapped: .*New: no name`},
		{`install ("mine")`, `: $`},
		{`name ()`, `^\("mine"\)$`},
		{`add (5)`, `^\(5 : int64\)$`},
		{`sum (1, vec {2; 3})`, `Ok = record { 6 : nat64; 3 : int64 }`},
		{`tag (vec {"a"; "b"})`, `^\(2 : int64\)$`},
		{`untag ()`, `^\(\)$`},
		{`tag (vec {"c"})`, `^\(1 : int64\)$`},
		{`fail ()`, `Err = "failed after a change"`},
		{`panic ()`, `trapped: .*panic: assignment to entry in nil map, ` + r.at("panics") + ` in calls\.\(\*\w+\)\.Panic$`},
		{`block ()`, `trapped: .*blocked: .*` + r.at("blocks")},
		{`block_beside_ticker ()`, `trapped: .*blocked: .*` + r.at("locks twice")},
		{`exit ()`, `trapped: .*proc_exit\(7\).*os.Exit was called, ` + r.at("exits")},
		{`file ()`, `Err = "open x: a replica has no files"`},
		{`text ()`, `trapped: .*is not UTF-8`},
		{`cycle ()`, `trapped: .*has a cycle`},
		{`count ()`, `^\(6 : int64\)$`}, // only the error kept its change
		{`add untyped (1 : nat8, "extra")`, `^\(7 : int64\)$`},
		{`add untyped (-1)`, `^\(6 : int64\)$`},
		{`add untyped ("1")`, `rejected: invalid argument 1: got text, want int`},
		{`add untyped ()`, `rejected: invalid argument 1: missing`},
		{`sum untyped (128, vec {})`, `rejected: .*out of the range of int8`},
		{`sum untyped (1, vec {-1})`, `rejected: invalid argument 2: .*out of the range of uint64`},
		{`echo untyped (record { hash = blob "abcd" })`, `rejected: .*4 elements do not fit \[3\]uint8`},
		{`echo untyped (record { addr = "x" })`, `rejected: .*netip.Addr: `},
		{`echo untyped (record { unknown = variant { a = vec { opt 1.5 } }; http_code = 7; amount = "12" })`,
			`amount = opt \("12"\)`},
		{`echo untyped (record { by_number = vec { record {300; true}; record {-1; false}; record {2; true} } })`,
			`by_number = vec { record { -1 : int64; false }; record { 2 : int64; true }; record { 300 : `},
		{`echo untyped (record {})`, `at = "0001-01-01T00:00:00Z"`},
		{`invariant_small ()`, `^\(true\)$`},
		{`invariant_all ()`, `^\(true\)$`},
		{`start (1000)`, `^\(\)$`},
		{`count ()`, `^\(1006 : int64\)$`},
		{`invariant_small ()`, `^rejected: the count is too high$`},
		{`invariant_all ()`, `^\(false\)$`},
	} {
		if got := r.call(step[0]); !regexp.MustCompile(step[1]).MatchString(got) {
			t.Errorf("%s: got %s, want %s", step[0], got, step[1])
		}
	}
	r.checkEcho()
	r.checkParsedArguments()
	r.checkJSON()
	r.checkSentinels()
}

// checkSentinels checks that a reply names the sentinels that errors.Is finds, and only on request.
func (r *replica) checkSentinels() {
	for _, step := range []struct{ method, kind, want string }{
		{"fail_with", "wrapped", "calls.ErrBusy calls.ErrWorse"},
		{"fail_with", "text", ""},
		{"fail_with", "joined", "calls.ErrEnd calls.ErrFull"},
		{"fail_with", "touchy", "calls.ErrEnd"},
		{"result_with", "wrapped", "calls.ErrBusy calls.ErrWorse"},
	} {
		call := func(suffix string) []byte {
			arg := []byte(`["` + step.kind + `"]` + suffix)
			return r.apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "calls", Method: step.method, Arg: arg}).Reply
		}
		reply, _ := codec.ParseJSONReply(call(codec.SentinelsSuffix))
		if got := strings.Join(reply.Sentinels, " "); got != step.want || !reply.Failed {
			r.Errorf("%s %s: got %+v, want an error with %q", step.method, step.kind, reply, step.want)
		}

		exact, _ := codec.ParseJSONReply(call(codec.ExactSuffix(0) + codec.SentinelsSuffix))
		var want []string
		for _, name := range reply.Sentinels {
			want = append(want, "example.com/app/"+strings.Replace(name, ".", "#", 1), name)
		}
		if !slices.Equal(exact.Sentinels, want) {
			r.Errorf("%s %s: an exact call got %q, want %q", step.method, step.kind, exact.Sentinels, want)
		}

		reply.Sentinels = nil
		if got := call(""); !slices.Equal(got, reply.Append(nil)) {
			r.Errorf("%s %s: got %q without asking for sentinels", step.method, step.kind, got)
		}
	}
}

// checkJSON checks that calls in JSON, which share their variables and a buffer, leave nothing to each other.
func (r *replica) checkJSON() {
	// No update in JSON has run yet. encoding/json would take several times this fuel.
	first, err := r.machine.Query(fsm.Query{Canister: "calls", Method: "name", Arg: []byte("[]")})
	r.check(err)
	if first.Status != fsm.StatusReplied || first.Fuel > 15_000 {
		r.Errorf("the first query is %s after %d units of fuel", first.Status, first.Fuel)
	}

	medium, large := strings.Repeat("m", 2000), strings.Repeat("l", 100_000)
	for _, step := range []struct{ method, arg, want string }{
		{"sum", `[1, [2, 3]]`, `[6,3]`},
		{"sum", `[1, [2, "x"]]`, `invalid argument 2: json: cannot unmarshal string`},
		{"sum", `[null, null]`, `[0,1]`},
		{"rename", `["` + medium + `"]`, `"mine"`},
		{"rename", `["` + large + `"]`, `"` + medium + `"`},
		{"rename", `[null]`, `"` + large + `"`},
		{"name", `[]`, `""`},
		{"fail", `[]`, `failed after a change`},
		{"panic", `[]`, `nil map, ` + r.at("panics") + ` in calls.(*state).Panic`},
		{"cycle", `[]`, `the result cannot be written as JSON`},
	} {
		result := r.apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "calls", Method: step.method, Arg: []byte(step.arg)})
		reply, _ := codec.ParseJSONReply(result.Reply)
		if string(reply.Text) != step.want && !strings.Contains(result.Text, step.want) {
			r.Errorf("%s %.50s: got %.50s%s, want %.50s", step.method, step.arg, reply.Text, result.Text, step.want)
		}
	}
}

// checkParsedArguments checks that the calls of run and chaos are valid for types with UnmarshalText.
func (r *replica) checkParsedArguments() {
	m := r.module
	m.Updates, m.Queries = []string{"parse"}, nil
	calls, err := workload.Probe([]workload.Module{m}, 1, 0)
	r.check(err)
	for range 100 {
		got := r.apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "calls", Method: "parse", Arg: calls.Next().Arg})
		if got.Status != fsm.StatusReplied {
			r.Fatalf("a generated call is %s: %s", got.Status, got.Text)
		}
	}
}

// checkEcho checks with generated values that the interface and the module's codec agree on every type.
func (r *replica) checkEcho() {
	types := r.module.Interface.Methods["echo"].Args
	valid := regexp.MustCompile(`hash = blob "[^"]*"|by_number = vec {( *record {[^}]*};?)* *}`)
	for seed := range uint64(200) {
		text := valid.ReplaceAllStringFunc(candid.Example(types, rand.New(rand.NewPCG(seed, 0))), func(s string) string {
			return map[string]string{"ha": `hash = blob "abc"`,
				"by": `by_number = vec { record { 1; true } }`}[s[:2]]
		})
		arg, err := candid.Encode(text, types)
		r.check(err)
		if got := r.apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "calls", Method: "echo", Arg: arg}); !slices.Equal(got.Reply, arg) {
			r.Fatalf("seed %d: echo %s: %s %s\ngot  %x\nwant %x", seed, text, got.Status, got.Text, got.Reply, arg)
		}
	}
}
