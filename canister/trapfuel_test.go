package canister

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/host/cputime"
)

// trapFuelCase is a method that works and then traps. rules4 and rules5 are the fuel that it reports. Stored rounds
// depend on both.
type trapFuelCase struct {
	name, work, trap string
	rules4, rules5   uint64
}

func trapFuelCases() []trapFuelCase {
	const (
		loop = `(local.set $n (i32.const 10000)) (loop (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))`
		div  = `(drop (i32.div_u (i32.const 1) (local.get $n)))`
	)
	units := func(n int) string { return strings.Repeat("(drop (local.get $n))", n) }
	// In each repetition, the path that runs skips the place where the other path stores the count.
	skipping := func(format string) string { return strings.Repeat(units(600)+fmt.Sprintf(format, units(600)), 5) }
	return []trapFuelCase{
		{"division", loop, div, 0, 49998},
		{"overflow", loop, `(drop (i32.div_s (i32.const 0x80000000) (i32.sub (local.get $n) (i32.const 1))))`, 0, 49998},
		{"load", loop, `(drop (i32.load offset=70000 (local.get $n)))`, 0, 49998},
		{"store", loop, `(v128.store (i32.const 70000) (v128.const i64x2 0 0))`, 0, 49998},
		{"conversion", loop, `(drop (i32.trunc_f32_s (f32.const nan)))`, 0, 49998},
		{"table", loop, `(drop (table.get (i32.const 9)))`, 0, 49998},
		{"indirect call", loop, `(call_indirect (local.get $n))`, 50013, 50013},
		{"bulk memory", loop, `(memory.fill (i32.const 70000) (i32.const 0) (i32.const 1))`, 50014, 50014},
		{"stack overflow", loop, `(call $recurse)`, 55121, 55121},
		{"host function", loop, `(call $append (i32.const 70000) (i32.const 1))`, 50114, 50114},
		{"callee", `(call $work (i32.const 1))`, `(call $work (i32.const 0))`, 50019, 100017},
		{"long function", units(3500), div, 0, 3000},
		{"long padding", strings.Repeat("(drop (i32.const 0))", 3500), div, 0, 3000},
		{"br_if", skipping(`(block (br_if 0 (i32.eqz (local.get $n))) %s)`), div, 0, 2800},
		{"br", skipping(`(block (if (i32.eqz (local.get $n)) (then (br 1))) %s)`), div, 0, 2802},
		{"br_table", skipping(`(block (block (br_table 1 0 (local.get $n))) %s)`), div, 0, 2800},
		{"if", skipping(`(if (local.get $n) (then %s))`), div, 0, 2800},
		{"then", skipping(`(if (i32.eqz (local.get $n)) (then) (else %s))`), div, 0, 2800},
		{"else", skipping(`(if (local.get $n) (then %s) (else))`), div, 0, 2800},
	}
}

// trapFuelModule has two methods for each case. The one named "NAME work" returns instead of trapping.
func trapFuelModule(t *testing.T, cases []trapFuelCase) []byte {
	text := `(module (import "ic0" "msg_reply_data_append" (func $append (param i32 i32))) (memory 1) (table 1 funcref)
	  (func $recurse (call $recurse))
	  (func $work (param $divisor i32) (local $n i32) ` + cases[0].work + `
	    (drop (i32.div_u (i32.const 1) (local.get $divisor))))`
	for _, c := range cases {
		text += fmt.Sprintf(`(func (export "canister_update %[1]s") (local $n i32) %[2]s %[3]s)
		  (func (export "canister_update %[1]s work") (local $n i32) %[2]s)`, c.name, c.work, c.trap)
	}
	return wat(t, text+")")
}

// From rule set 5 on, the work before a trap counts, and equally with every tracker, compiler and call path. Both rule
// sets use the same engines, so this also fails if they share compiled code.
func TestWorkBeforeATrapCounts(t *testing.T) {
	cases := trapFuelCases()
	wasm, probed := trapFuelModule(t, cases), plainSetup()
	probed.engine.Probes = true
	for _, s := range append(allSetups(), probed) {
		s.limits.StackUnits = 8192
		s.rules = 4
		old := install(t, s, wasm)
		s.rules = 5
		r := install(t, s, wasm)
		for _, c := range cases {
			before, got, work := old.update(c.name, ""), r.update(c.name, ""), r.update(c.name+" work", "")
			if got.Status != Trapped || got.Text != before.Text || got.Fuel != c.rules5 || before.Fuel != c.rules4 {
				t.Errorf("%s, %s: %v with fuel %d, and %v with %d under rule set 4; want traps with %d and %d",
					s.name(), c.name, got, got.Fuel, before, before.Fuel, c.rules5, c.rules4)
			}
			if got.Fuel+program.MaxUnsavedFuel < work.Fuel {
				t.Errorf("%s, %s: fuel %d after work of %d", s.name(), c.name, got.Fuel, work.Fuel)
			}
			if want := old.update(c.name+" work", "").Fuel; work.Fuel != want {
				t.Errorf("%s, %s: fuel %d without a trap, and %d under rule set 4", s.name(), c.name, work.Fuel, want)
			}
		}
	}
}

func TestModuleOfAnotherFuelCounterIsRefused(t *testing.T) {
	c := plainSetup().config(t)
	c.Rules = 4
	m := compile(t, c, wat(t, `(module)`))
	c.Rules = 5
	if _, _, err := Install(c, m, Env{}, nil); err == nil || !strings.Contains(err.Error(), "under other rules") {
		t.Errorf("got %v", err)
	}
}

// BenchmarkTrapFuel compares the CPU time of guests' code under rule sets 4 and 5, without page tracking. The two sides
// alternate. It reports the median of the ratios.
func BenchmarkTrapFuel(b *testing.B) {
	arg := func(format string, a ...any) []byte {
		encoded, err := candid.Encode(fmt.Sprintf(format, a...), nil)
		if err != nil {
			b.Fatal(err)
		}
		return encoded
	}
	put := func(i int) Message { return Message{"put", arg("(%d : nat32, %d : nat32)", i*7919%5000, i)} }
	for _, g := range []struct {
		file    string
		slice   int // messages before the other side runs
		message func(i int) Message
	}{
		{"soak/rust.wasm", 2000, put},
		{"soak/assemblyscript.wasm", 2000, put},
		{"soak/go/map.wasm.gz", 500, put},
		{"soak/motoko-enhanced.wasm", 200, put},
		{"heavy-enhanced.wasm", 2, func(int) Message { return Message{"garbage", arg("(5000 : nat)")} }},
		{"formulas.wasm", 1000, func(i int) Message {
			return Message{"set", fmt.Appendf(nil, "r = (2 + %d) * 3 - 0.5 / 7", i)}
		}},
		{"life.wasm", 2, func(i int) Message {
			return []Message{{"set", []byte(".#.\n..#\n###")}, {"step", []byte("10")}}[i%2]
		}},
	} {
		b.Run(g.file, func(b *testing.B) {
			wasm, err := os.ReadFile("../testdata/guest/" + g.file)
			if err != nil {
				b.Fatal(err)
			}
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			var rigs [2]*rig
			for i := range rigs {
				s := plainSetup()
				s.limits, s.rules = DefaultLimits(), Rules(4+i)
				rigs[i] = installArg(b, s, wasm, "DIDL\x00\x00")
			}
			var ratios []float64
			for n := 0; b.Loop(); n++ {
				messages := make([]Message, g.slice)
				for i := range messages {
					messages[i] = g.message(n*g.slice + i)
				}
				var took [2]time.Duration
				var replies [2][]byte
				for _, side := range []int{n % 2, 1 - n%2} {
					took[side], replies[side] = rigs[side].runUntracked(messages)
				}
				if !bytes.Equal(replies[0], replies[1]) {
					b.Fatal("the replies differ")
				}
				ratios = append(ratios, float64(took[1])/float64(took[0]))
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "rules5/rules4")
		})
	}
}

// runUntracked runs updates outside a transaction, which only TrackerCompare allows. It returns the thread's CPU time
// and all replies.
func (r *rig) runUntracked(messages []Message) (took time.Duration, replies []byte) {
	start := cputime.Thread()
	for _, m := range messages {
		in := Input{Entry: EntryUpdate, Method: m.Method, Arg: m.Arg}
		t, occasion, _, _ := in.lookup(r.module.Program)
		out, err := r.live.run(t, in.execution(r.env(), occasion, r.config.Limits.Fuel))
		if err != nil || out.Status != Replied {
			r.t.Fatalf("%s: %v, %v", m.Method, out, err)
		}
		replies = append(replies, out.Reply...)
	}
	return cputime.Thread() - start, replies
}
