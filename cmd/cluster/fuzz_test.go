package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// knownApp is a line of testdata/apps/apps.txt.
type knownApp struct {
	name, violation string
	args            []string
}

const appsDir = "../../testdata/apps"

// heldOutApps is the number of applications at the end of apps.txt on which the search is not tuned.
const heldOutApps = 6

func knownApps(t *testing.T) (apps []knownApp) {
	text, err := os.ReadFile(filepath.Join(appsDir, "apps.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 4 && fields[0] != "#" {
			apps = append(apps, knownApp{fields[0], fields[3], fields[4:]})
		}
	}
	return apps
}

// fuzz runs cluster fuzz on a variant of the application.
func (a knownApp) fuzz(t *testing.T, variant string, flags ...string) *runner.Result {
	t.Helper()
	args := []string{"fuzz", "--json", "--out", t.TempDir(), "--module-cache", testcache.Modules()}
	for _, arg := range a.args {
		args = append(args, strings.ReplaceAll(arg, "VARIANT", variant))
	}
	var stderr strings.Builder
	command := exec.Command("cluster", append(args, flags...)...)
	command.Dir, command.Stderr = appsDir, &stderr
	out, runErr := command.Output()
	var r runner.Result
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("%s: %v\n%s%s", command, runErr, out, &stderr)
	}
	return &r
}

// checkFix checks that a violation is the application's, and that its saved sequence tells the variants apart.
func (a knownApp) checkFix(t *testing.T, v *runner.Failure) {
	t.Helper()
	name, _, _ := strings.Cut(a.violation, ".")
	if a.violation == "upgrade" != (v.Problem == sequence.ProblemUpgrade) ||
		a.violation != "upgrade" && v.Canister != name {
		t.Errorf("found %s, want %s", v.Sentence(), a.violation)
	}
	if r := a.fuzz(t, "fixed", "--replay", v.File); r.Verdict != verdict.Held {
		t.Errorf("the fixed variant fails the saved sequence: %s", r.Summary)
	}
}

// A slice of the campaign: a magic value in each language, a timeout, an older release and a lost timer.
func TestFuzzFindsKnownBugs(t *testing.T) {
	longtest.Require(t, "compiles many modules")
	slice := []string{"promo-code", "tombstone-key", "test-device", "paid-twice", "missed-migration", "lost-timer"}
	for _, a := range knownApps(t) {
		if !slices.Contains(slice, a.name) {
			continue
		}
		t.Run(a.name, func(t *testing.T) {
			r := a.fuzz(t, "buggy", "--seed", "1", "--jobs", "1", "--steps", "200000")
			if r.Verdict != verdict.Violation {
				t.Fatal(r.Summary)
			}
			a.checkFix(t, r.Violations[0])
			if r := a.fuzz(t, "fixed", "--seed", "1", "--jobs", "1", "--steps", "5000"); r.Verdict != verdict.Held {
				t.Errorf("the fixed variant: %s", r.Summary)
			}
		})
	}
}

// TestFuzzCampaign searches each buggy application with five seeds and default flags, and each fixed one for two
// minutes. LOCKSTEP_FUZZ_FLAGS adds flags to the searches, such as --without=guidance.
func TestFuzzCampaign(t *testing.T) {
	if os.Getenv("LOCKSTEP_FUZZ") == "" {
		t.Skip("over an hour: make fuzz-campaign")
	}
	flags := strings.Fields(os.Getenv("LOCKSTEP_FUZZ_FLAGS"))
	for seed := 1; seed <= 5; seed++ {
		t.Run("buggy/seed"+strconv.Itoa(seed), func(t *testing.T) {
			var missed, missedHeldOut []string
			apps := knownApps(t)
			for i, a := range apps {
				r := a.fuzz(t, "buggy", append([]string{"--seed", strconv.Itoa(seed)}, flags...)...)
				switch {
				case r.Verdict == verdict.Violation && r.Violations[0].FoundAfter <= 30:
				case i >= len(apps)-heldOutApps:
					missedHeldOut = append(missedHeldOut, a.name)
				default:
					missed = append(missed, a.name)
				}
				if r.Verdict == verdict.Violation {
					t.Logf("%-17s %5.1f s %8d steps", a.name, r.Violations[0].FoundAfter, r.Steps)
					a.checkFix(t, r.Violations[0])
				}
			}
			t.Logf("not found within 30 s: %v; held out: %v", missed, missedHeldOut)
			if len(missed) > 1 || len(missedHeldOut) > 1 {
				t.Fail()
			}
		})
	}
	for _, a := range knownApps(t) {
		t.Run("fixed/"+a.name, func(t *testing.T) {
			r := a.fuzz(t, "fixed", append([]string{"--seed", "1", "--duration", "2m"}, flags...)...)
			if t.Log(r.Summary); r.Verdict != verdict.Held {
				t.Fail()
			}
		})
	}
}

// TestOutsideJudgeExample runs the command in the manual's section on programs that cannot be changed, and checks that
// the section's code is that of examples/ledger.
func TestOutsideJudgeExample(t *testing.T) {
	const page, dir = "../../docs/internet-computer/testing.md", "../../examples/ledger"
	manual, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(manual), "```motoko\n")
	code, _, _ = strings.Cut(code, "```")
	if file, err := os.ReadFile(filepath.Join(dir, "judge.mo")); code == "" || !strings.Contains(string(file), code) {
		t.Errorf("the manual's code is not in judge.mo (%v)", err)
	}
	longtest.Require(t, "compiles three modules")
	blocks := shellExamples(t, page)
	i := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, "judge.wasm.gz") })
	if i < 0 {
		t.Fatal("the manual has no command with the judge")
	}
	steps := map[string]string{"buggy": "30000", "fixed": "3000"} // seeds need up to a few thousand to find the bug
	for variant, want := range map[string]string{
		"buggy": "VIOLATION: judge.invariant_supply_covers_balances is false after 2 steps",
		"fixed": "HELD: 1 property held in 3,000 steps\n",
	} {
		shell := exec.Command("sh", "-c", `cluster() { command cluster "$@" --module-cache "$CACHE" --out "$OUT" `+
			`--seed 1 --jobs 1 --steps `+steps[variant]+` --fail-on state; }; `+
			strings.Replace(blocks[i], "buggy", variant, 1))
		shell.Dir, shell.Env = dir, append(os.Environ(), "CACHE="+testcache.Modules(), "OUT="+t.TempDir())
		if out, err := shell.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%s: want %q (%v):\n%s", variant, want, err, out)
		}
	}
}

// TestRefundExample runs the commands of examples/refund/README.md as they are written.
func TestRefundExample(t *testing.T) {
	longtest.Require(t, "compiles many modules")
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../examples/refund")); err != nil {
		t.Fatal(err)
	}
	want := []string{"VIOLATION: shop.invariant_refunds_are_covered is false after ",
		"HELD: 1 property held in 1 replayed sequence"}
	steps := shellExamples(t, "../../examples/refund/README.md")
	if len(steps) != len(want) {
		t.Fatalf("%d steps, want %d", len(steps), len(want))
	}
	for i, step := range steps {
		shell := exec.Command("sh", "-c", `cluster() { command cluster "$@" --module-cache "$CACHE"; }; `+step)
		shell.Dir, shell.Env = dir, append(os.Environ(), "CACHE="+testcache.Modules())
		if out, err := shell.CombinedOutput(); !strings.Contains(string(out), want[i]) {
			t.Fatalf("%s: want %q (%v):\n%s", step, want[i], err, out)
		}
	}
}
