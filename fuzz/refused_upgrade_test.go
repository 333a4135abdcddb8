package fuzz

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// refusing returns a module that passes for a Go package with a method left out. Its upgrades trap with the text.
func refusing(t *testing.T, text string) workload.Module {
	m, err := workload.ParseModule("app", fmt.Appendf(nil, `(module
	  (import "ic0" "trap" (func $trap (param i32 i32)))
	  (import "ic0" "msg_reply" (func $reply))
	  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
	  (@custom "icp:public lockstep:go" "app")
	  (@custom "icp:private lockstep:go:left-out" "Watch")
	  (memory 1)
	  (data (i32.const 0) "DIDL\00\01\7e\01%s")
	  (func (export "canister_update put") (call $reply))
	  (func (export "canister_query invariant_ok") (call $append (i32.const 0) (i32.const 8)) (call $reply))
	  (func (export "canister_post_upgrade") (call $trap (i32.const 8) (i32.const %d))))`, text, len(text)))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestRefusedUpgrade(t *testing.T) {
	refusal := refusing(t, "the state cannot be kept: T.f holds "+strings.Repeat("a func(), ",
		30)+"//lockstep:drop T.f")
	older := refusing(t, "the state cannot be kept: another version")
	const warned = "but no message can call app.Watch, and an upgrade was refused"
	for _, c := range []struct {
		name     string
		canister runner.Canister
		failOn   sequence.Set[sequence.Problem]
		want     verdict.Verdict
	}{
		{name: "chosen by the search", canister: runner.Canister{Module: refusal}, want: verdict.Held},
		{name: "fail on state", canister: runner.Canister{Module: refusal},
			failOn: sequence.Set[sequence.Problem]{sequence.ProblemState}, want: verdict.Violation},
		{name: "from an older version", canister: runner.Canister{Module: refusal, Old: &older},
			want: verdict.Violation},
		{name: "from the same version", canister: runner.Canister{Module: refusal, Old: &refusal},
			want: verdict.Violation},
		{name: "with an argument", canister: runner.Canister{Module: refusal, UpgradeArg: []byte("DIDL\x00\x00")},
			want: verdict.Violation},
		{name: "broken hook", canister: runner.Canister{Module: refusing(t, "a marshaler has failed: T.f")},
			want: verdict.Violation},
	} {
		r := searched(t, testConfig{Steps: 300, FailOn: c.failOn}, c.canister)
		if r.Verdict != c.want || (c.want == verdict.Held && !strings.Contains(r.Summary, warned)) {
			t.Errorf("%s: %s: %s; want %s", c.name, r.Verdict, r.Summary, c.want)
		}
		if c.want == verdict.Held && (len(r.Warnings) != 1 ||
			!strings.HasSuffix(r.Warnings[0].Reason, "//lockstep:drop T.f")) {
			t.Errorf("%s: the warnings are %v, want the whole refusal", c.name, r.Warnings)
		}
	}

	target := newTestTarget(t, testConfig{}, runner.Canister{Module: refusal})
	if r := replayedText(t, target, "upgrade app"); r.Verdict != verdict.Violation {
		t.Errorf("a sequence that ends in the upgrade is %s: %s", r.Verdict, r.Summary)
	}
}

func TestRefusalOfAnOptionalOldRelease(t *testing.T) {
	const refusal = "the state cannot be kept: T.f"
	older := refusing(t, "another version")
	k := runner.Canister{Module: refusing(t, refusal), Old: &older, OldIsOptional: true}

	target := newTestTarget(t, testConfig{Steps: 300, KeepGoing: true}, k)
	_, err := target.Search(t.Context(), Listener{})
	if e, ok := errors.AsType[*OldReleaseError](err); !ok || e.Canister != "app" || e.Refusal != refusal {
		t.Fatalf("the search returns %v", err)
	}
	if r := replayedText(t, target, "upgrade app"); r.Verdict != verdict.Violation {
		t.Errorf("a replay is %s: %s", r.Verdict, r.Summary)
	}

	if target.Target, err = target.WithoutOld("app"); err != nil {
		t.Fatal(err)
	}
	if r, err := target.Search(t.Context(), Listener{}); err != nil || r.Verdict != verdict.Held {
		t.Errorf("without the old release: %+v, %v", r, err)
	}

	corpus := testfiles.Write(t, map[string]string{"saved.txt": "lockstep-fuzz 1\nupgrade app\n"})
	if r := searched(t, testConfig{Steps: 300, Corpus: corpus}, k); r.Verdict != verdict.Violation {
		t.Errorf("a saved sequence in the corpus is %s: %s", r.Verdict, r.Summary)
	}

	k.Module = refusing(t, "a marshaler has failed: T.f")
	if r := searched(t, testConfig{Steps: 300}, k); r.Verdict != verdict.Violation {
		t.Errorf("a trap that is no refusal is %s: %s", r.Verdict, r.Summary)
	}
}
