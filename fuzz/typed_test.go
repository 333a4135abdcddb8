package fuzz

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// The bugs of this service lie behind seven and nine calls that pass on random IDs.
func TestServiceWithIssuedIDs(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	built, err := gobuild.Build(t.Context(), "testdata/services/warehouse",
		gobuild.Options{Cache: testcache.Builds()})
	if err != nil {
		t.Fatal(err)
	}
	m, err := workload.ParseModule("app", built.Wasm)
	if err != nil {
		t.Fatal(err)
	}
	withBug := func(t *testing.T, bug int) runner.Canister {
		if m.Arg, err = candid.Encode(fmt.Sprintf("(%d)", bug), m.Interface.Init); err != nil {
			t.Fatal(err)
		}
		return runner.Canister{Module: m}
	}

	t.Run("search", func(t *testing.T) {
		const shortest = 9
		r := searched(t, testConfig{Steps: shortSteps}, withBug(t, 2))
		wantVerdict(t, r, verdict.Violation, "units returned")
		v := r.Violations[0]
		if v.Steps > 2*shortest || !strings.HasPrefix(string(v.Text), "lockstep-fuzz 3\n") {
			t.Errorf("shrunk to %d steps:\n%s", v.Steps, v.Text)
		}
		if story := v.Story.Text(); !strings.Contains(story, `…" from step 1`) {
			t.Errorf("the story does not say where the IDs came from:\n%s", story)
		}
	})

	// testdata/version3.txt stands for the references of version 3 of the format.
	t.Run("stored sequence", func(t *testing.T) {
		file, err := os.ReadFile("testdata/version3.txt")
		if err != nil {
			t.Fatal(err)
		}
		target := newTestTarget(t, testConfig{}, withBug(t, 1))
		s, err := target.Parse("version3.txt", file)
		if err != nil {
			t.Fatal(err)
		}
		r, err := target.Replay(t.Context(), []*sequence.Sequence{s})
		if err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, r, verdict.Violation, "after 7 steps")

		const line = `with "line" from 4 at 0.Ok.lines.0.product_id with 7 from 1 at 0.Ok.price_cents (`
		if got := target.Lines(s.Steps)[4]; !strings.Contains(got, line) {
			t.Errorf("written again, step 5 is %s", got)
		}
	})

	t.Run("reference that does not resolve", func(t *testing.T) {
		file, err := os.ReadFile("testdata/version3.txt")
		if err != nil {
			t.Fatal(err)
		}
		renamed := strings.ReplaceAll(string(file), "0.Ok.lines.0.product_id", "0.Ok.lines.0.renamed")

		target := newTestTarget(t, testConfig{}, withBug(t, 0))
		for text, want := range map[string]string{
			string(file): "held in 1 replayed sequence",
			renamed: "held in 1 replayed sequence, but a reference in step 5 of saved.txt did not resolve, " +
				"so the call used the saved value, and the program refused 3 steps, first app.ship (rejected: " +
				"invalid argument 1: uuid.UUID: invalid UUID length: 4) in step 5 of saved.txt",
		} {
			s, err := target.Parse("saved.txt", []byte(text))
			if err != nil {
				t.Fatal(err)
			}
			r, err := target.Replay(t.Context(), []*sequence.Sequence{s})
			if err != nil {
				t.Fatal(err)
			}
			if r.Verdict != verdict.Held || !strings.HasSuffix(r.Summary, want) {
				t.Errorf("got %v: %s, want %s", r.Verdict, r.Summary, want)
			}
		}
	})
}

func TestNilMapOfARequest(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	built, err := gobuild.Build(t.Context(), "testdata/labels", gobuild.Options{Cache: testcache.Builds()})
	succeeds(t, err)
	m, err := workload.ParseModule("app", built.Wasm)
	succeeds(t, err)

	traps := sequence.Set[sequence.Problem]{sequence.ProblemTrap}
	target := newTestTarget(t, testConfig{Steps: 3000, FailOn: traps}, runner.Canister{Module: m})

	// Protobuf messages and older modules get no calls in JSON, so Candid must reach nil by itself.
	for _, method := range target.Apps[0].Last.Methods {
		method.JSON = nil
	}
	r := resultOf(t, target)
	wantVerdict(t, r, verdict.Violation, "nil map")

	// Only the nil that matters is left.
	story := r.Violations[0].Story.Text()
	if !strings.Contains(story, "Labels: nil") || !strings.Contains(story, "Notes: []") {
		t.Errorf("got the story\n%s", story)
	}
}
