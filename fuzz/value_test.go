package fuzz

import (
	"bytes"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func described(t testing.TB, c runner.Canister, did string) runner.Canister {
	t.Helper()
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}
	c.Describe(d)
	return c
}

// Every argument that is generated, mutated, changed by the solver or tried by the shrinker has its method's types.
func TestArgumentsAreValid(t *testing.T) {
	const types = `type Tree = variant { leaf : record { nat }; node : record { Tree; Tree; Tree } };
		type Loop = record { next : Loop };
		type List = opt record { head : int; tail : List };`
	for name, arguments := range map[string]string{
		"nested": `vec record { name : text; data : blob;
			fields : vec record { key : text; value : variant { "text" : text; "nat" : nat } } }`,
		"recursive": `Tree, List`,
		"no value": `variant { a : empty; b : Loop; c : variant {}; d : record { nat8 } }, opt Loop,
			vec record { empty }`,
		"no bytes": `vec record { null; record {}; reserved }, vec vec null`,
		"scalars":  `text, blob, principal, int8, nat, float32, func () -> (), service {}`,
	} {
		t.Run(name, func(t *testing.T) {
			app := described(t, watModule(t, "app", increment, xIsZero),
				types+`service : { inc : (`+arguments+`) -> () }`)
			w := newTestWorker(t, newTestTarget(t, testConfig{}, app), false)
			g, m := w.generator, w.Apps[0].Last.ByName["inc"]
			if name == "scalars" {
				g.SetConstants("app", generate.Constants{SourceStrings: []string{"\xff\xfe"}})
			}
			check := func(origin string, arg []byte) {
				if _, err := candid.Parts(nil, arg); err != nil || !bytes.HasPrefix(arg, m.Header) {
					t.Fatalf("%s argument %.80x: %v", origin, arg, err)
				}
			}
			for i := range 150 {
				g.newProfile(0)
				arg := g.Argument(&m.Signature)
				check("generated", arg)
				arg = g.Mutated(&m.Signature, arg)
				check("mutated", arg)
				w.Values = w.Values.WithMessage(arg)
				for _, f := range g.fields(arg) {
					if changed := f.set(arg, g.Integer(f.kind)); changed != nil {
						check("solved", changed)
					}
				}
				if i%10 == 0 && len(arg) < 300 {
					shrinkCalls(t, w, arg, func(arg []byte) { check("shrunk", arg) })
				}
			}
		})
	}
}

// shrinkCalls shrinks a call of app.inc, which breaks an invariant, and passes each argument that runs to see. The
// shrinker may keep every second candidate.
func shrinkCalls(t *testing.T, w *worker, arg []byte, see func([]byte)) {
	t.Helper()
	call := sequence.Step{Label: 1, Action: sequence.Call, Caller: w.Users[0].Principal, Canister: "app",
		Method: "inc", Arg: arg}
	if err := w.goTo(nil, &w.First); err != nil {
		t.Fatal(err)
	}
	w.Ended = nil
	w.Wanted = func(*runner.Counterexample) bool { return true }
	f, failed := w.Apply(call).(*runner.Counterexample)
	if !failed {
		t.Fatal("the call broke no invariant")
	}

	tries := 0
	everySecond := func(*runner.Counterexample) bool {
		if tries++; w.Values != nil {
			see(w.Values.At(0))
		}
		return tries%2 == 0
	}
	// Shrinking sets the runner's callbacks, and then calls this function before each candidate.
	stop := func() bool {
		w.Wanted = everySecond
		return tries > 100
	}
	if _, _, err := shrink.Minimize(w.Runner, f, 1<<62, stop); err != nil || tries == 0 {
		t.Fatalf("%d candidates ran: %v", tries, err)
	}
}

func TestMethodWithoutValidArgumentIsNotCalled(t *testing.T) {
	app := described(t, watModule(t, "app", pong, increment, xIsZero),
		`service : { inc : (record { empty }) -> (); pong : () -> (); invariant_zero : () -> (bool) query }`)
	r := searched(t, testConfig{Steps: 200}, app)
	wantVerdict(t, r, verdict.Held, "")
	wantNote(t, r, "app.inc was not called")
}

func TestShrinkingKeepsGivenArguments(t *testing.T) {
	app := described(t, watModule(t, "app", increment,
		`(func (export "canister_update copy") (global.set $y (global.get $x)) (call $ok))
		(func (export "canister_query invariant_zero") (call $answer (i32.eqz (global.get $y))))`),
		`service : { inc : (nat) -> (); copy : (nat) -> (); invariant_zero : () -> (bool) query }`)
	const seven = "DIDL\x00\x01\x7d\x07"
	calls := []workload.Call{{Weight: 1, Canister: "app", Method: "inc", Arg: []byte(seven)},
		{Weight: 1, Canister: "app", Method: "copy"}}
	w := newTestWorker(t, newTestTarget(t, testConfig{Calls: calls}, app), false)
	w.Ended = nil
	call := func(method string) sequence.Step {
		return sequence.Step{Action: sequence.Call, Caller: w.Users[0].Principal, Canister: "app", Method: method,
			Arg: []byte(seven)}
	}
	f, failed := w.steps([]sequence.Step{call("inc"), call("copy")}).(*runner.Counterexample)
	if !failed {
		t.Fatal("the calls broke no invariant")
	}
	if steps := minimized(t, w.Runner, f).Trace.Steps(); string(steps[0].Arg) != seven ||
		string(steps[1].Arg) == seven {
		t.Errorf("shrunk to %q", w.Lines(steps))
	}
}
