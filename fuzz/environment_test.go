package fuzz

import (
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// priceService answers an outcall with a price, or with an error that contains a number.
func priceService(*fsm.HTTPRequest) (list []fsm.Responder) {
	for _, status := range []uint64{200, 200, 429} {
		list = append(list, func(string, *fsm.HTTPRequest) (*fsm.HTTPResponse, error) {
			return &fsm.HTTPResponse{Status: status, Body: []byte("429")}, nil
		})
	}
	return list
}

// Each bug needs one of the steps of version 2. The violation is confirmed from its saved text, so the step is also
// printed, parsed and replayed.
func TestEnvironmentIsSearched(t *testing.T) {
	longtest.Require(t, "compiles many modules")
	for _, tc := range []struct{ app, line, event string }{
		{"kept-overpayment", "outsider calls app.register cycles 5000000001 (", "with 5,000,000,001 cycles"},
		{"error-as-price", "run aaaaa-aa.http_request of 1 answer 3", "runs with answer 3"},
		{"child-setup", "user1 calls ryjl3-tyaaa-aaaaa-aaaba-cai.setUp (principal", "-cai.setUp (principal"},
	} {
		t.Run(tc.app, func(t *testing.T) {
			r := searched(t, testConfig{Steps: 50_000, Outcalls: priceService}, appModule(t, "app", tc.app+"/buggy"))
			wantVerdict(t, r, verdict.Violation, "is false")
			v := r.Violations[0]
			if text := string(v.Text); !strings.HasPrefix(text, "lockstep-fuzz 3\n") ||
				!strings.Contains(strings.Join(v.Lines, "\n"), tc.line) || !strings.Contains(text, tc.event) {
				t.Errorf("want version 3 with %q and %q:\n%s", tc.line, tc.event, text)
			}
		})
	}
}

// testdata/version2.txt stands for version 2 of the format, and has every kind of line that it added.
func TestStoredVersion2Replays(t *testing.T) {
	longtest.Require(t, "compiles many modules")
	file, err := os.ReadFile("testdata/version2.txt")
	if err != nil {
		t.Fatal(err)
	}
	target := newTestTarget(t, testConfig{Outcalls: priceService}, appModule(t, "names", "kept-overpayment/buggy"),
		appModule(t, "prices", "error-as-price/buggy"), appModule(t, "wallets", "child-setup/buggy"))
	// Each paragraph after the first breaks one of the applications.
	parts := strings.Split(string(file), "\n\n")
	for i, name := range []string{"names", "prices", "wallets"} {
		s, err := target.Parse("version2.txt", []byte(parts[0]+"\n"+parts[i+1]))
		if err != nil {
			t.Fatal(err)
		}
		r, err := target.Replay(t.Context(), []*sequence.Sequence{s})
		if err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, r, verdict.Violation, name+".invariant_")
	}
}

// The cycles that a search attaches, and their refunds, keep the totals balanced.
func TestAttachedCyclesAreConserved(t *testing.T) {
	target := newTestTarget(t, testConfig{}, watModule(t, "app", caller("2", "", "", ""), increment),
		watModule(t, "peer", pong))
	w := newTestWorker(t, target, false)
	pay := sequence.Step{Action: sequence.Call, Caller: sequence.Outsider, Canister: "app", Cycles: 7}
	for _, method := range []string{"inc", "ping"} {
		pay.Method = method
		for _, s := range []sequence.Step{pay, {Action: sequence.Rest}} {
			before := w.Explorer.Cycles().Minted
			if err := w.step(s); err != nil {
				t.Fatal(err)
			}
			if c := w.Explorer.Cycles(); !c.Conserved() || c.Minted.Sub(before).Lo != s.Cycles {
				t.Errorf("%s, %s: totals %+v", method, s.Action, c)
			}
		}
	}
}

// Each wallet traps when setUp lacks its argument.
func TestCreatedCanistersShareAWarning(t *testing.T) {
	longtest.Require(t, "compiles two Motoko modules")
	w := newTestWorker(t, newTestTarget(t, testConfig{}, appModule(t, "app", "child-setup/fixed")), false)
	w.Bounded, w.Ended = false, nil
	var warnings []*runner.Counterexample
	w.Warn = func(f *runner.Counterexample) { warnings = append(warnings, f) }
	for i, wallet := range []string{"ryjl3-tyaaa-aaaaa-aaaba-cai", "r7inp-6aaaa-aaaaa-aaabq-cai"} {
		user := w.Users[i].Principal
		for _, s := range []sequence.Step{
			{Action: sequence.Call, Caller: user, Canister: "app", Method: "openWallet", Arg: []byte(appproperty.Arg)},
			{Action: sequence.Rest},
			{Action: sequence.Call, Caller: user, Canister: wallet, Method: "setUp", Arg: []byte(appproperty.Arg)},
		} {
			if err := w.Apply(s); err != nil {
				t.Fatal(err)
			}
		}
		if len(warnings) != i+1 {
			t.Fatalf("warnings %v, want %d", warnings, i+1)
		}
		if f := w.Describe(warnings[i]); f.Canister != wallet || f.Name != wallet+"-traps" {
			t.Errorf("the warning does not name %s: %+v", wallet, f)
		}
	}
	if kept := distinct(warnings); len(kept) != 1 {
		t.Errorf("distinct warnings %v, want one", kept)
	}
}
