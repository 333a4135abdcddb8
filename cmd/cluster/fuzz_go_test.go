package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// nativeResult matches the report on a native test that confirms a failure, or that the host has no sandbox for. The
// tests of package gobuild fail if a sandbox goes unused.
const nativeResult = `(fails natively, \d+ of|compiles, but did not run: no sandbox)`

func TestFuzzFindsTheLeaseBug(t *testing.T) {
	longtest.Require(t, "compiles Go modules")
	leases := knownApp{args: []string{"--module", "leases=../../examples/leases/VARIANT"}}
	r := leases.fuzz(t, "buggy", "--seed=1", "--jobs=1", "--steps=20000")
	// The shortest sequence: a lease expires, another owner acquires the lock, and the first one renews.
	if r.Verdict != verdict.Violation || r.Violations[0].Steps != 4 || !strings.Contains(r.Summary, "is held by") {
		t.Fatalf("%s: %s", r.Verdict, r.Summary)
	}
	if steps := strings.Join(r.Violations[0].Lines, "\n"); strings.Contains(steps, `""`) {
		t.Errorf("the bug needs no empty text:\n%s", steps)
	}
	told := r.Violations[0].Story.Text()
	const renewal = `(?m)^  3  \S+ +Renew\("\w", "\w"\) → \{Owner: .*\n +leases\["\w"\]\[0\]\.Until: \S+ → \S+\n` +
		`.* InvariantOneHolder\(\) → error: .*\ndebug it: \S+/_tests/one_holder_test.go ` + nativeResult
	if !regexp.MustCompile(renewal).MatchString(told) {
		t.Errorf("the story does not show the renewal and its test:\n%s", told)
	}
	if again := leases.fuzz(t, "buggy", "--replay", r.Violations[0].File); again.Verdict != verdict.Violation {
		t.Errorf("the saved sequence does not fail again: %s", again.Summary)
	}
	// The search of the fixed version begins with the saved sequence.
	corpus := filepath.Dir(r.Violations[0].File)
	out := t.TempDir()
	r = leases.fuzz(t, "fixed", "--seed=1", "--jobs=1", "--steps=3000", "--corpus", corpus, "--out", out)
	c := r.Canisters[0]
	if r.Verdict != verdict.Held || c.Upgrades.Succeeded == 0 {
		t.Errorf("%s after %d upgrades: %s", r.Verdict, c.Upgrades.Succeeded, r.Summary)
	}
	if c.Statements == nil || c.Statements.Total-c.Statements.Reached != 1 {
		t.Errorf("statements: %+v, want all but the invariant's error", c.Statements)
	}

	functions, err := exec.Command("go", "tool", "cover", "-func", filepath.Join(out, "cover.out")).CombinedOutput()
	want := fmt.Sprintf(`Renew\s+100.0%%(?s:.*)InvariantOneHolder\s+\d\d\.\d%%(?s:.*)total:.*%.1f%%`, c.Statements.Percent)
	if err != nil || !regexp.MustCompile(want).Match(functions) {
		t.Errorf("go tool cover: %v\n%s", err, functions)
	}
}

func TestFuzzDecodesCommands(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	history := knownApp{args: []string{"--module", "history=../../cmd/cluster/testdata/commands"}}
	r := history.fuzz(t, "", "--seed=1", "--jobs=1", "--steps=1500", "--keep-going")
	if r.Verdict != verdict.Violation || r.Violations[0].Steps != 2 {
		t.Fatalf("%s: %s", r.Verdict, r.Summary)
	}

	// The story has values, and the saved sequence has the bytes that the program received.
	v := r.Violations[0]
	const story = `(?s)Apply\(kindAppend \+ Append\{.*Apply\(kindRollback \+ Rollback\{Token: "\w{8}"\}\).* ` +
		nativeResult
	if !regexp.MustCompile(story).MatchString(v.Story.Text()) {
		t.Errorf("the story does not show the commands:\n%s", v.Story.Text())
	}
	saved, err := os.ReadFile(v.File)
	if !regexp.MustCompile(`history.apply with "\w{8}" from 1 at json\S* \(blob "\\02\{\\"Token`).Match(saved) {
		t.Errorf("saved: %s (%v)", saved, err)
	}

	succeeded := map[string]bool{}
	for _, kind := range r.Canisters[0].Methods[0].Commands {
		succeeded[kind.Name] = kind.Succeeded > 0
	}
	if want := map[string]bool{"kindAppend": true, "kindRollback": true, "kindSeal": false}; !maps.Equal(succeeded, want) {
		t.Errorf("succeeded: %v, want %v", succeeded, want)
	}
	if notes := strings.Join(r.Notes, "\n"); !strings.Contains(notes, "xml.Unmarshal") || !strings.Contains(notes, "--call") {
		t.Errorf("no note names the unknown format:\n%s", notes)
	}
}
