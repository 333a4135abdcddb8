package fuzz

import (
	"errors"
	"fmt"
	"math/big"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func TestWalksBuildOnSuccesses(t *testing.T) {
	longtest.Require(t, "long searches")
	users := sequence.Users(nil)
	owner := `principal "` + users["owner"] + `"`
	for _, tc := range []struct{ app, init, property string }{
		// A transfer from an allowance must succeed, with a long memo.
		{"long-memo", `(` + owner + `, vec { principal "` + users["user1"] + `" })`, "invariant_memos_are_short"},
		// Several calls on shares and dividends must succeed, in a certain order.
		{"cap-table", `(` + owner + `)`, "invariant_dividends_are_funded"},
	} {
		app := appModule(t, "app", tc.app+"/buggy")
		var err error
		if app.Arg, err = candid.Encode(tc.init, app.Interface.Init); err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, searched(t, testConfig{Steps: 200_000}, app), verdict.Violation, tc.property+" is false")
	}
}

func TestSecants(t *testing.T) {
	// An amount x, tagged by a shift, against a balance of 5000; 3x against a minimum of 900; and a constant pair.
	run := func(x uint64) []program.Comparison {
		return []program.Comparison{{Site: 1, A: x << 2, B: 5000 << 2, Wide: true}, {Site: 2, A: 900, B: 3 * x},
			{Site: 3, A: 7, B: 9}}
	}
	if got := fmt.Sprint(secants(run(1000), run(1031), big.NewInt(31))); got != "[4000 -700]" {
		t.Errorf("distances %s, want [4000 -700]", got)
	}
}

// An error's closeness must come from the application's check, not from arithmetic on the amounts.
func TestGapsIgnoreArithmetic(t *testing.T) {
	w := newTestWorker(t, typedTarget(t), true).walker
	const amount = 700_000_000
	arg, err := candid.Encode(fmt.Sprintf("(%d : nat)", amount), nil)
	if err != nil {
		t.Fatal(err)
	}
	comparisons := []program.Comparison{
		{Site: 1, A: amount << 2, B: 2 * amount << 2},  // against a balance
		{Site: 2, A: amount << 2, B: amount<<2 | 2},    // against its own tagged form
		{Site: 1, A: 954 << 49, B: 875 << 49},          // digits of big integers
		{Site: 3, A: 5_260_536, B: 67_108_864 + 1<<12}, // addresses
	}
	meter := distanceMeter{amountSites: map[uint32]bool{}}
	for range 100 { // sites are sampled
		meter.findAmountSites(w, comparisons, tryResult{call: &callDraft{Arg: arg}})
	}
	if gaps := meter.distancesIn(comparisons); len(gaps) != 1 || gaps[0].closeness != 0.5 {
		t.Errorf("gaps %v, want only that of the balance", gaps)
	}
}

func TestWalksLeaveAccidentalPaths(t *testing.T) {
	w := newTestWorker(t, typedTarget(t), true).walker
	accident := &milestone{kind: kindPath, state: &w.First, score: 30, hits: 1, picks: 20}
	repeatable := &milestone{kind: kindPath, state: &w.First, score: 3, hits: 8, picks: 20}
	for range 20 {
		if m := w.milestones.pickRare([]*milestone{accident, repeatable}); m != repeatable {
			t.Fatalf("picked %+v", m)
		}
	}
}

func TestLinkLift(t *testing.T) {
	var needed, accidental link
	for i := range 200 {
		needed.equal.add(i%2 == 0)
		needed.unequal.add(false)
		accidental.equal.add(i%2 == 0)
		accidental.unequal.add(i%2 == 0)
	}
	if needed.lift() < 20 || accidental.lift() != 1 {
		t.Errorf("lift %v for a value that calls need, and %v for another", needed.lift(), accidental.lift())
	}
}

// Shortening must end with a history that reaches the milestone again, and leave no check switched off.
func TestShortenKeepsOnlyTheNeededMoves(t *testing.T) {
	w := newTestWorker(t, typedTarget(t), true).walker
	w.Ended, w.workDeadline = nil, 1<<62
	newWalkProfile(w)
	if err := w.beginAtStart(); err != nil {
		t.Fatal(err)
	}
	inc := w.Apps[0].Last.ByName["inc"]
	for range 5 {
		if err := w.wait(); err != nil {
			t.Fatal(err)
		}
	}
	w.generator.Callers = w.actors
	if ok, err := w.attempt(attemptRequest{method: inc}); err != nil || !ok {
		t.Fatal(ok, err)
	}
	m := w.milestones.byKind[kindOutcome][0]
	before := m.history.len()
	if err := new(shortener).shorten(w, m); err != nil {
		t.Fatal(err)
	}
	if before < 6 || m.history.len() != 1 || m.history.call.target != inc || m.state.Trace.Len() != 1 {
		t.Errorf("%d moves became %d, in %d steps; want only the call", before, m.history.len(), m.state.Trace.Len())
	}
	if w.coverage.novelty = nothingNew; w.skipsChecks() {
		t.Error("invariants are no longer checked")
	}
}

// Drafts copy and replace bytes of earlier messages. The results must still have the method's types.
func TestDraftsAreValid(t *testing.T) {
	w := newTestWorker(t, typedTarget(t), true).walker
	w.Ended, w.workDeadline = nil, 1<<62
	m := w.Apps[0].Last.ByName["inc"]
	for range 20 {
		if err := w.walk(); err != nil {
			t.Fatal(err)
		}
		for _, s := range w.Trace.Steps() {
			if s.Action == sequence.Call && s.Method == m.Name {
				if _, err := candid.DecodeAs(s.Arg, m.Types, nil); err != nil {
					t.Fatalf("argument %x: %v", s.Arg, err)
				}
			}
		}
	}
	if w.methods[m.Center].successes == 0 {
		t.Error("no walk called the method")
	}
}

func TestFindLimit(t *testing.T) {
	for name, tc := range map[string]struct {
		from, least, most, want int64
		up, bounded             bool
	}{
		"whole balance":    {from: 3, most: 10_000_000_007, up: true, want: 10_000_000_007, bounded: true},
		"at the limit":     {from: 500, most: 500, up: true, want: 500, bounded: true},
		"a fifth less":     {from: 1e9, least: 8e8, most: 12e8, want: 8e8, bounded: true},
		"no upper limit":   {from: 3, most: 1 << 62, up: true, want: 3 << 10},
		"no lower limit":   {from: 1 << 30, most: 1 << 62, want: 1 << 20},
		"already the last": {from: 1, most: 5, want: 1},
	} {
		from := big.NewInt(tc.from)
		got, bounded, err := findLimit(from, farthest(from, candid.Nat, tc.up), 64, func(n *big.Int) (bool, error) {
			return n.Int64() >= tc.least && n.Int64() <= tc.most, nil
		})
		if err != nil || got.Int64() != tc.want || bounded != tc.bounded {
			t.Errorf("%s: %v, bounded %v, error %v; want %d, %v", name, got, bounded, err, tc.want, tc.bounded)
		}
	}
}

func TestSlotPrefersTheOptionThatSucceeds(t *testing.T) {
	v := newTestWorker(t, typedTarget(t), false).generator.valueGenerator
	var s decisionPoint
	var chosen [3]int
	for range 1000 {
		option := s.choose(v, []float64{1, 1, 0})
		s.record(v, option, nil, option == 1)
		chosen[option]++
	}
	if chosen[0] < 10 || chosen[0] > 200 || chosen[2] > 0 {
		t.Errorf("chosen %v times; want the first seldom, and the last never", chosen)
	}
}

// A refused call can leave changes behind, also on a path that has no new code.
func TestWalksCheckInvariantsAfterRefusals(t *testing.T) {
	app := watModule(t, "app", increment, `(func (export "canister_update refuse")
		(global.set $y (global.get $x)) (call $reject (i32.const 110) (i32.const 4)))`,
		`(func (export "canister_query invariant_y") (call $answer (i32.eqz (global.get $y))))`)
	w := newTestWorker(t, newTestTarget(t, testConfig{}, app), true).walker
	w.Ended, w.workDeadline = nil, 1<<62
	play := func(name string) (bool, error) {
		call := sequence.Step{Action: sequence.Call, Canister: "app", Method: name, Caller: w.Users[0].Principal}
		return w.play(&callDraft{Step: call, target: w.Apps[0].Last.ByName[name]})
	}
	for _, name := range []string{"refuse", "refuse", "inc"} {
		if ok, err := play(name); err != nil || ok != (name == "inc") {
			t.Fatalf("%s: success %v, error %v", name, ok, err)
		}
	}
	_, err := play("refuse")
	if f, failed := errors.AsType[*runner.Counterexample](err); !failed || f.Error() != "app.invariant_y is false" {
		t.Errorf("error %v, want a false invariant", err)
	}
	if w.coverage.novelty != nothingNew {
		t.Error("the last call reached new code")
	}
}

// The change that a refused call leaves behind may break an invariant only in a later call.
func TestWalksContinueAfterRefusals(t *testing.T) {
	app := watModule(t, "app",
		`(func (export "canister_update inc") (global.set $x (global.get $y)) (call $ok))`,
		`(func (export "canister_update refuse")
			(global.set $y (i32.const 1)) (call $reject (i32.const 110) (i32.const 4)))`, xIsZero)
	w := newTestWorker(t, newTestTarget(t, testConfig{}, app), true).walker
	w.Ended, w.workDeadline = nil, 1<<62
	play := func(name string) (bool, error) {
		call := sequence.Step{Action: sequence.Call, Canister: "app", Method: name, Caller: w.Users[0].Principal}
		return w.play(&callDraft{Step: call, target: w.Apps[0].Last.ByName[name]})
	}
	for _, name := range []string{"refuse", "inc"} { // the refusal is undone
		if ok, err := play(name); err != nil || ok != (name == "inc") {
			t.Fatalf("%s: success %v, error %v", name, ok, err)
		}
	}
	if err := (startAfterRefusal{}).begin(w); err != nil {
		t.Fatal(err)
	}
	_, err := play("inc")
	if f, failed := errors.AsType[*runner.Counterexample](err); !failed || f.Error() != "app.invariant_zero is false" {
		t.Errorf("error %v, want a false invariant", err)
	}
}
