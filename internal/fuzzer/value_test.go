package fuzzer

import (
	"bytes"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func described(t testing.TB, c Canister, did string) Canister {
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
			app := described(t, watModule(t, "app", increment, xIsZero), types+`service : { inc : (`+arguments+`) -> () }`)
			w := newTestWorker(t, newTestTarget(t, testConfig{}, app), false)
			g, m := w.generator, w.apps[0].last.byName["inc"]
			if name == "scalars" {
				g.SetConstants("app", Constants{SourceStrings: []string{"\xff\xfe"}})
			}
			check := func(origin string, arg []byte) {
				if _, err := candid.Parts(nil, arg); err != nil || !bytes.HasPrefix(arg, m.header) {
					t.Fatalf("%s argument %.80x: %v", origin, arg, err)
				}
			}
			for i := range 150 {
				g.newProfile(0)
				arg := g.argument(&m.signature)
				check("generated", arg)
				arg = g.mutated(&m.signature, arg)
				check("mutated", arg)
				w.values = w.values.withMessage(arg)
				for _, f := range g.fields(arg) {
					if changed := f.set(arg, g.integer(f.kind)); changed != nil {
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
	call := step{label: 1, action: actCall, caller: w.users[0].bytes, canister: "app", method: "inc", arg: arg}
	f := &failure{trace: (*trace)(nil).then(call)}
	tries := 0
	everySecond := func(*failure) bool {
		if tries++; w.values != nil {
			see(w.values.at(0))
		}
		return tries%2 == 0
	}
	// Shrinking sets the runner's callbacks, and then calls this function before each candidate.
	stop := func() bool {
		w.wanted = everySecond
		return tries > 100
	}
	if _, _, err := minimize(w.runner, f, 1<<62, stop); err != nil {
		t.Fatal(err)
	}
}

func TestMethodWithoutValidArgumentIsNotCalled(t *testing.T) {
	app := described(t, watModule(t, "app", pong, increment, xIsZero),
		`service : { inc : (record { empty }) -> (); pong : () -> (); invariant_zero : () -> (bool) query }`)
	r := searched(t, testConfig{Steps: 200}, app)
	wantVerdict(t, r, Held, "")
	wantNote(t, r, "app.inc was not called")
}

func TestShrinkingKeepsGivenArguments(t *testing.T) {
	app := described(t, watModule(t, "app", increment,
		`(func (export "canister_update copy") (global.set $y (global.get $x)) (call $ok))
		(func (export "canister_query invariant_zero") (call $answer (i32.eqz (global.get $y))))`),
		`service : { inc : (nat) -> (); copy : (nat) -> (); invariant_zero : () -> (bool) query }`)
	const seven = "DIDL\x00\x01\x7d\x07"
	calls := []workload.Call{{Weight: 1, Message: workload.Message{Canister: "app", Method: "inc", Arg: []byte(seven)}},
		{Weight: 1, Message: workload.Message{Canister: "app", Method: "copy"}}}
	w := newTestWorker(t, newTestTarget(t, testConfig{Calls: calls}, app), false)
	w.ended = nil
	call := func(method string) step {
		return step{action: actCall, caller: w.users[0].bytes, canister: "app", method: method, arg: []byte(seven)}
	}
	f, failed := w.steps([]step{call("inc"), call("copy")}).(*failure)
	if !failed {
		t.Fatal("the calls broke no invariant")
	}
	if steps := minimized(t, w.runner, f).trace.steps(); string(steps[0].arg) != seven || string(steps[1].arg) == seven {
		t.Errorf("shrunk to %q", w.lines(steps))
	}
}
