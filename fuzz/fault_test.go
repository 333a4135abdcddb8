package fuzz

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// caller returns a module whose method ping calls canister n. It runs sent, or failed if the call cannot be sent.
func caller(n, failed, onReply, onReject string) string {
	return `(table funcref (elem $replied $rejected))
		(func $replied (param i32) ` + onReply + ` (call $ok))
		(func $rejected (param i32) ` + onReject + ` (call $ok))
		(func (export "canister_update ping")
			(if (call $call (i32.const ` + n + `)) (then ` + failed + ` (call $ok))
				(else (global.set $y (i32.add (global.get $y) (i32.const 1))))))`
}

const (
	settle     = `(global.set $y (i32.sub (global.get $y) (i32.const 1)))`
	allSettled = `(func (export "canister_query at_rest_settled") (call $answer (i32.eqz (global.get $y))))`
)

// Each application breaks under one kind of fault only. The search finds it with that fault alone, and does not with
// all the others.
func TestEachFaultIsInjectedAndCanBeSwitchedOff(t *testing.T) {
	for _, tc := range []struct {
		name  string
		fault sequence.Fault
		with  []sequence.Fault // that are off in both searches, because they break the application too
		parts []string
		step  string
	}{
		{"reject", sequence.FaultRejects, []sequence.Fault{sequence.FaultTimeouts, sequence.FaultStops},
			[]string{caller("2", "", "", "(call $inc)"), xIsZero},
			"reject peer.pong of 1"},
		{"queue full", sequence.FaultRejects, nil, []string{caller("2", "(call $inc)", "", ""), xIsZero},
			"queue-full 1"},
		{"timeout", sequence.FaultTimeouts, []sequence.Fault{sequence.FaultRejects, sequence.FaultStops},
			[]string{caller("2", "", "", "(call $inc)"), xIsZero},
			"timeout peer.pong of 1"},
		{"stop", sequence.FaultStops, []sequence.Fault{sequence.FaultRejects, sequence.FaultTimeouts},
			[]string{caller("2", "", "", "(call $inc)"), xIsZero},
			"stop peer"},
		{"trap", sequence.FaultTraps, nil, []string{caller("2", "", settle, settle), allSettled}, " trap"},
		{"upgrade", sequence.FaultUpgrades, nil,
			[]string{pong, xIsZero, `(func (export "canister_post_upgrade") (call $inc))`},
			"upgrade app"},
		{"time", sequence.FaultTime, nil, []string{pong, `(func (export "canister_query invariant_young")
			(call $answer (i64.lt_u (call $time) (i64.const 1767312000000000000))))`}, "wait "},
	} {
		t.Run(tc.name, func(t *testing.T) {
			app, peer := watModule(t, "app", tc.parts...), watModule(t, "peer", pong)
			others := slices.DeleteFunc(slices.Clone(sequence.Faults), func(f sequence.Fault) bool {
				return f == tc.fault
			})
			r := searched(t, testConfig{Off: others, Steps: 20_000}, app, peer)
			wantVerdict(t, r, verdict.Violation, "is false")
			if lines := r.Violations[0].Lines; !strings.Contains(strings.Join(lines, "\n"), tc.step) || len(lines) > 4 {
				t.Errorf("the sequence is %q, want at most 4 steps with %q", lines, tc.step)
			}
			r = searched(t, testConfig{Off: append(tc.with, tc.fault)}, app, peer)
			if wantVerdict(t, r, verdict.Held, "1 property held"); tc.fault != sequence.FaultTime &&
				r.Faults[tc.fault] > 0 {
				t.Errorf("faults: %v", r.Faults)
			}
		})
	}
}

func TestOrderOfResponses(t *testing.T) {
	longtest.Require(t, "long searches")
	peer, app := appModule(t, "a", "stale-price/peer"), appModule(t, "app", "stale-price/buggy")
	others := sequence.Set[sequence.Fault](sequence.Faults[1:])
	wantVerdict(t, searched(t, testConfig{Off: others, Steps: 50_000}, peer, app), verdict.Violation,
		"invariant_never_older")
	wantVerdict(t, searched(t, testConfig{Off: sequence.Faults, Steps: 8000}, peer, app), verdict.Held, "")
}

// Faults, including stops and upgrades, hit a canister's calls to itself only if the search is configured to allow
// that.
func TestCallsToItself(t *testing.T) {
	app := watModule(t, "app", pong, caller("1", "(call $inc)", settle, "(call $inc)"), xIsZero, allSettled)
	wantVerdict(t, searched(t, testConfig{}, app), verdict.Held, "2 properties held")
	r := searched(t, testConfig{SelfCalls: true}, app)
	wantVerdict(t, r, verdict.Violation, "is false")
	// The saved file fails without the flag too.
	_, text, _ := strings.Cut(string(r.Violations[0].Text), "\n")
	wantVerdict(t, replayedText(t, newTestTarget(t, testConfig{}, app), text), verdict.Violation, "is false")
}

func TestInspectMessageStopsUsersOnly(t *testing.T) {
	target := newTestTarget(t, testConfig{},
		watModule(t, "app", increment, xIsZero, `(func (export "canister_inspect_message"))`))
	wantVerdict(t, replayedText(t, target, "owner calls app.inc"), verdict.Held, "")
	r, err := target.Search(t.Context(), Listener{})
	if err != nil {
		t.Fatal(err)
	}
	if wantVerdict(t, r, verdict.Violation, "is false"); !strings.HasPrefix(r.Violations[0].Lines[0],
		"1 outsider calls") {
		t.Errorf("the sequence is %q, want a call of the outsider", r.Violations[0].Lines)
	}
}
