package fuzz

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func limited(c runner.Canister, limits string) runner.Canister {
	c.Limits = limits
	return c
}

func TestVerdicts(t *testing.T) {
	property := func(body string) string { return `(func (export "canister_query invariant_p") ` + body + `)` }
	const trapsAfterInc = `(if (global.get $x) (then unreachable))`
	for _, tc := range []struct {
		name    string
		parts   []string
		verdict verdict.Verdict
		text    string
	}{
		{"holds", []string{increment, alwaysTrue}, verdict.Held, "1 property held in 4,000 steps"},
		{"false", []string{increment, xIsZero}, verdict.Violation, "app.invariant_zero is false after 1 step"},
		{"false at once", []string{increment, property(`(call $answer (i32.const 0))`)}, verdict.Violation,
			"in the first state"},
		{"traps", []string{increment, property(trapsAfterInc + `(call $answer (i32.const 1))`)}, verdict.Violation,
			"trapped"},
		{"no Boolean", []string{increment, property(`(call $answer (i32.const 7))`)}, verdict.Violation,
			"neither a Candid bool"},
		{"never answers", []string{increment, property(endless)}, verdict.Undecided,
			"invariant_p seldom or never answered"},
		{"no update succeeds", []string{`(func (export "canister_update f") unreachable)`, alwaysTrue},
			verdict.Undecided,
			"no update succeeded"},
		{"no property", []string{increment}, verdict.Held, "The application was not judged"},
		{"upgrade traps", []string{increment, `(func (export "canister_pre_upgrade") ` + trapsAfterInc + `)`},
			verdict.Violation,
			"the upgrade of app traps after 2 steps"},
		{"upgrade never ends", []string{increment, `(func (export "canister_post_upgrade") ` + endless + `)`},
			verdict.Violation,
			"the upgrade of app runs out of fuel after 1 step"},
		{"calls never end", []string{pong, allSettled, caller("1", "", `(drop (call $call (i32.const 1))) return`, ""),
			`(func (export "canister_init") (drop (call $timer (i64.const 1))))
			 (func (export "canister_post_upgrade") (drop (call $timer (i64.const 1))))
			 (func (export "canister_global_timer") (drop (call $call (i32.const 1))))`}, verdict.Undecided, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			app := limited(watModule(t, "app", tc.parts...), "Fuel=30000000 InstallFuel=30000000")
			wantVerdict(t, searched(t, testConfig{}, app), tc.verdict, tc.text)
		})
	}
}

func TestNothingJudgedIsUndecided(t *testing.T) {
	wantVerdict(t, searched(t, testConfig{Off: sequence.Faults}, watModule(t, "app", increment)), verdict.Undecided,
		"nothing was judged")
}

// lock takes a lock that a timer frees after a year. The timer ticks every second.
const lock = `(global $until (mut i64) (i64.const 0))
	(func $tick (drop (call $timer (i64.add (call $time) (i64.const 1000000000)))))
	(func (export "canister_update lock")
		(global.set $y (i32.const 1)) (global.set $until (i64.add (call $time) (i64.const 31536000000000000)))
		(call $tick) (call $ok))
	(func (export "canister_global_timer")
		(if (i64.gt_u (call $time) (global.get $until)) (then FREE) (else (call $tick))))`

func TestTimersGetTheirChance(t *testing.T) {
	for free, want := range map[string]verdict.Verdict{"(global.set $y (i32.const 0))": verdict.Held,
		"":             verdict.Violation,
		"(call $tick)": verdict.Violation} {
		app := watModule(t, "app", strings.Replace(lock, "FREE", free, 1), allSettled)
		wantVerdict(t, replayedText(t, newTestTarget(t, testConfig{}, app), "user1 calls app.lock"), want, "")
	}
}

func TestStoppedCanisterIsJudgedWhenItStarts(t *testing.T) {
	app := watModule(t, "app", caller("2", "", "(call $inc)", ""), xIsZero)
	r := replayedText(t, newTestTarget(t, testConfig{}, app, watModule(t, "peer", pong)),
		"1 user1 calls app.ping", "stop app", "run peer.pong of 1", "return peer.pong of 1", "wait 1s", "start app",
		"wait 1s")
	wantVerdict(t, r, verdict.Violation, "is false after 6 steps")
}

func TestWarnings(t *testing.T) {
	longtest.Require(t, "long searches")
	for problem, body := range map[sequence.Problem]string{
		sequence.ProblemTrap: `(if (i32.gt_u (call $size) (i32.const 2)) (then unreachable))`,
		sequence.ProblemFuel: `(if (i32.gt_u (call $size) (i32.const 2)) (then ` + endless + `))`,
		sequence.ProblemMemory: `(call $inc) (if (i32.eqz (i32.and (global.get $x) (i32.const 63)))
			(then (drop (memory.grow (i32.const 1)))))`,
	} {
		t.Run(string(problem), func(t *testing.T) {
			app := limited(watModule(t, "app", `(func (export "canister_update f") `+body+` (call $ok))`, increment,
				alwaysTrue),
				"Fuel=30000000")
			steps := uint64(2000)
			if problem == sequence.ProblemMemory { // it grows only in every 64th call
				steps = 30_000
			}
			r := searched(t, testConfig{Steps: steps}, app)
			wantVerdict(t, r, verdict.Held, "")
			if len(r.Warnings) != 1 || r.Warnings[0].Problem != problem || len(r.Warnings[0].Lines) > 2 {
				t.Fatalf("warnings %+v, want one of kind %s with a short example", r.Warnings, problem)
			}
			r = searched(t, testConfig{Steps: steps, FailOn: sequence.Set[sequence.Problem]{problem}}, app)
			wantVerdict(t, r, verdict.Violation, "app")
			_, text, _ := strings.Cut(string(r.Violations[0].Text), "\n")
			wantVerdict(t, replayedText(t, newTestTarget(t, testConfig{}, app), text), verdict.Violation, "app")
		})
	}
}

func TestKeepGoingListsEachFailure(t *testing.T) {
	app := watModule(t, "app", increment, xIsZero,
		`(func (export "canister_pre_upgrade") (if (global.get $x) (then unreachable)))`,
		`(func (export "canister_query invariant_few") (call $answer (i32.lt_u (global.get $x) (i32.const 5))))`)
	var got []string
	for _, v := range searched(t, testConfig{KeepGoing: true, Jobs: 2}, app).Violations {
		sentence, _, _ := strings.Cut(v.Sentence(), " (shrunk")
		got = append(got, strings.TrimSuffix(sentence, ": unreachable"))
	}
	slices.Sort(got)
	want := []string{"app.invariant_few is false after 5 steps", "app.invariant_zero is false after 1 step",
		"the upgrade of app traps after 2 steps"}
	if !slices.Equal(got, want) {
		t.Errorf("violations %q, want %q", got, want)
	}
}

func TestOnlyTheNewReleaseIsJudged(t *testing.T) {
	app, old := watModule(t, "app", pong, alwaysTrue), watModule(t, "app", increment, xIsZero)
	app.Old = &old.Module
	r := searched(t, testConfig{}, app)
	if wantVerdict(t, r, verdict.Held, "1 property held"); r.Canisters[0].Upgrades.Succeeded == 0 {
		t.Error("no upgrade has run")
	}
	wantVerdict(t, searched(t, testConfig{Off: sequence.Faults}, app), verdict.Held, "1 property held")
}

// migration is a release whose upgrade traps with a text unless the stable memory is empty, and then grows it.
func migration(t *testing.T, text string) runner.Canister {
	t.Helper()
	source := strings.Replace(prelude, "(memory 1)", `
		(import "ic0" "trap" (func $trap (param i32 i32)))
		(import "ic0" "stable64_grow" (func $grow (param i64) (result i64)))
		(memory 1)`, 1) + pong + alwaysTrue + fmt.Sprintf(`
		(data (i32.const 200) %q)
		(func (export "canister_post_upgrade")
			(if (i64.ne (call $grow (i64.const 1)) (i64.const 0))
				(then (call $trap (i32.const 200) (i32.const %d))))))`,
		text, len(text))
	m, err := workload.ParseModule("app", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	return runner.Canister{Module: m}
}

func TestMigrationsRunOnce(t *testing.T) {
	old := watModule(t, "app", increment)
	for _, text := range []string{"RTS error: Memory-incompatible program upgrade",
		"stable variable `jobs` of type `Nat` expected but not found"} {
		app := migration(t, text)
		r := searched(t, testConfig{}, app)
		if wantVerdict(t, r, verdict.Violation, text); !strings.Contains(strings.Join(r.Notes, ""), "--upgrade-from") {
			t.Errorf("notes %q do not name --upgrade-from", r.Notes)
		}
		app.Old = &old.Module
		r = searched(t, testConfig{}, app)
		if wantVerdict(t, r, verdict.Held, ""); !strings.Contains(strings.Join(r.Notes, ""),
			"cannot be upgraded to itself") {
			t.Errorf("notes %q do not mention the second upgrade", r.Notes)
		}
	}
	app := migration(t, "unknown layout")
	app.Old = &old.Module
	wantVerdict(t, searched(t, testConfig{}, app), verdict.Violation, "unknown layout")
	wantVerdict(t, searched(t, testConfig{Off: sequence.Set[sequence.Fault]{sequence.FaultUpgrades}}, app),
		verdict.Held, "1 property held")
}

func TestShrinkingJoinsJumpsOfTime(t *testing.T) {
	const hour = 3600_000_000_000
	target := newTestTarget(t, testConfig{}, watModule(t, "app", pong, fmt.Sprintf(
		`(func (export "canister_query invariant_early") (call $answer (i64.lt_u (call $time) (i64.const %d))))`,
		time.Date(2026, time.January, 1, 1, 0, 0, 0, time.UTC).UnixNano())))
	w := newTestWorker(t, target, false)
	w.Ended = nil
	err := w.steps([]sequence.Step{{Action: sequence.Wait, Number: hour / 12},
		{Action: sequence.Wait, Number: hour - hour/12}})
	f, failed := errors.AsType[*runner.Counterexample](err)
	if !failed {
		t.Fatalf("the two jumps gave %v", err)
	}
	if f = minimized(t, w.Runner, f); f.Trace.Len() != 1 {
		t.Errorf("shrunk to %q", target.Lines(f.Trace.Steps()))
	}
}

// The timer only runs because the property at rest is false, and its third run breaks the invariant.
func TestViolationOnTheWayToRestIsConfirmed(t *testing.T) {
	const soon = `(drop (call $timer (i64.add (call $time) (i64.const 1000000000))))`
	app := watModule(t, "app", pong, `(func (export "canister_init") `+soon+`)
		(func (export "canister_global_timer") (call $inc) `+soon+`)
		(func (export "canister_query at_rest_done") (call $answer (i32.gt_u (global.get $x) (i32.const 5))))
		(func (export "canister_query invariant_few") (call $answer (i32.lt_u (global.get $x) (i32.const 3))))`)
	wantVerdict(t, searched(t, testConfig{}, app), verdict.Violation, "invariant_few is false")
}

func TestCallsThatNeverEndAreNotFine(t *testing.T) {
	longtest.Require(t, "runs calls up to the limit of a sequence")
	const retry = `(table funcref (elem $again $again))
		(func $again (param i32) (local $n i32)
			(loop $work (br_if $work (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 9000))))
			(drop (call $call (i32.const 1))))
		(func (export "canister_update go")
			(if (i32.eq (call $word) (i32.const 7)) (then (call $again (i32.const 0)))))`
	atRest := `(func (export "canister_query at_rest_true") (call $answer (i32.const 1)))`
	cfg := testConfig{Steps: endlessSteps}
	wantVerdict(t, searched(t, cfg, watModule(t, "app", pong, retry, atRest)), verdict.Undecided,
		"calls of app do not end")
}

func TestReplayNeedsAnAnswerAtItsEnd(t *testing.T) {
	app := limited(watModule(t, "app", increment, `(func (export "canister_query invariant_walk")
		(if (i32.gt_u (global.get $x) (i32.const 4)) (then `+endless+`))
		(call $answer (i32.const 1)))`), "Fuel=1000000")
	target := newTestTarget(t, testConfig{}, app)
	wantVerdict(t, replayedText(t, target, "user1 calls app.inc times 4"), verdict.Held, "")
	wantVerdict(t, replayedText(t, target, "user1 calls app.inc times 5"), verdict.Undecided,
		"invariant_walk had no answer")
}
