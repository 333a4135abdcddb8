package fuzzcmd

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

func wantParts(t *testing.T, name, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%s", name, part, text)
		}
	}
}

func wantInFile(t *testing.T, path string, parts ...string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil || bytes.ContainsRune(text, '\x1b') {
		t.Errorf("%s has control codes, or is missing: %v", path, err)
	}
	wantParts(t, path, string(text), parts...)
}

// The package does not compile, so each error shows that nothing was built.
func TestFlagsOfANativeMachineWorkOrAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"go.mod": "module m\n", "bad.txt": "lockstep-log 1\nbatch",
		"m_test.go": "package m\nfunc lockstepFSM(t testing.TB) raft.FSM"} {
		if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}

	for args, want := range map[string]string{
		"--init 1 --no all,time --seed 1": "not as WebAssembly: remove --init, --no time, which",
		"--no all --fail-on disk-errors":  "needs the failing writes that --no leaves out",
		"--fail-on all,Fuel,traps,state":  "remove --fail-on Fuel, --fail-on state, which",
		"--module other.wasm":             "must be the only --module",
		"--fail-on upgrade-differences":   "--fail-on upgrade-differences needs --upgrade-from",
		"--fail-on rollback":              "--fail-on rollback needs --upgrade-from",
		"--upgrade-from bad.txt":          "must be a directory or git:REVISION",
		"--upgrade-from absent":           "--upgrade-from absent: no such file",

		"--fail-on all,snapshots,never-succeeded --no-unit-tests --json --replay bad.txt": "--replay: bad.txt:2: unknown",

		"--no Crashes --race --replay bad.txt":                 "--replay: bad.txt:2: unknown",
		"--fail-on races,disk-errors --replay bad.txt":         "--replay: bad.txt:2: unknown",
		"--fail-on rollback --upgrade-from . --replay bad.txt": "--replay: bad.txt:2: unknown",
	} {
		c := NewFuzzCommand()
		c.SetArgs(strings.Fields("--module . " + args))
		c.SetOut(io.Discard)
		c.SetErr(io.Discard)
		if err := c.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

// endMachine prints and saves a result as the only shard in the folder out, with the file junit.xml.
func endMachine(t *testing.T, r fsmcheck.Result, asJSON bool) (text string, code int) {
	t.Chdir(t.TempDir())
	var printed bytes.Buffer
	c := &cobra.Command{Use: "fuzz"}
	c.SetContext(t.Context())
	c.SetOut(&printed)

	o := &fuzzOptions{out: "out", json: asJSON, shard: testcmd.ShardFlag{Text: "1/1", Shard: campaign.Whole}}
	o.spec.Modules = []string{"./kv"}
	o.junit.Register(c)
	if err := c.Flags().Set("junit", "junit.xml"); err != nil {
		t.Fatal(err)
	}

	outcome := fsmcmd.Outcome{Name: "kv", Seed: 1, Jobs: 1, Result: r, LogNote: "See machine.log."}
	err := o.junit.Record(c, &o.spec, func() error {
		return o.shard.Record(o.out, campaign.Identity{Command: "fuzz"}, func() error {
			return o.machineOutput(c, Config{}).finish(outcome.Report())
		})
	})
	return printed.String(), testcmd.ExitOf(err).Code
}

func TestViolationOfANativeMachine(t *testing.T) {
	r := fsmcheck.Result{Caveats: []string{"files were not read"}, Violations: []*fsmcheck.Violation{{
		Problem: fsmlog.Nondeterminism, Key: "clock kv.go:12", ShrunkFrom: 3,
		Headline:    "Apply depends on the clock, which kv.go:12 reads",
		Steps:       []session.Step{{Number: 1, Text: "Apply(<b>\x1b) → nil"}, {Text: "Snapshot()"}},
		Differences: []string{"at: 1\nHELD"},
		Advice:      []string{"Use the entry's time:", "  at = log.AppendedAt"},
		Log:         fsmlog.Log{Entries: []fsmlog.Entry{{Index: 3, Data: []byte("<b>\x1b")}}},
	}}}

	text, code := endMachine(t, r, false)
	if code != cli.ExitBad || text != `note: files were not read
See machine.log.

VIOLATION: Apply depends on the clock, which kv.go:12 reads after 1 step (shrunk from 3)
  1  Apply(<b>\x1b) → nil
     Snapshot()
       at: 1\nHELD
Use the entry's time:
  at = log.AppendedAt
again  cluster fuzz --module ./kv --replay out/kv-nondeterminism.txt
report out/report.html
` {
		t.Errorf("exit code %d:\n%s", code, text)
	}

	saved, err := logfile.ReadFile(filepath.Join("out", "kv-nondeterminism.txt"))
	if err != nil || saved.Problem != fsmlog.Nondeterminism || len(saved.Entries) != 1 {
		t.Errorf("saved %+v, %v", saved, err)
	}
	wantInFile(t, "out/report.html", `Apply(&lt;b&gt;\x1b)`, "log.AppendedAt", "--replay")
	wantInFile(t, "junit.xml", `name="clock kv.go:12 (nondeterminism)"`, `Apply(&lt;b&gt;\x1b)`)

	var merged bytes.Buffer
	_ = campaign.Merge([]string{"out"}).Print(&merged)
	wantParts(t, "the merge", merged.String(), "\nVIOLATION", "--replay out/kv-nondeterminism.txt")

	text, _ = endMachine(t, r, true)
	wantParts(t, "the JSON", text, `"verdict":"violation"`, `"problem":"nondeterminism"`, `"shrunk_from":3`,
		`"file":"out/kv-nondeterminism.txt"`, `"warnings":[]`, `"report":"out/report.html"`)
}

func TestPassOfANativeMachine(t *testing.T) {
	r := fsmcheck.Result{Machine: "kv.FSM", Caveats: []string{"files were not read"},
		Stats: fsmcheck.Stats{Judged: 2, Entries: 9, Succeeded: 5},
		Kinds: []fsmcheck.Kind{{Name: "set", Applied: 5, Succeeded: 5}, {Name: "<cas>", Applied: 4}, {Name: "del"}}}

	text, code := endMachine(t, r, false)
	if code != cli.ExitOK || strings.Contains(text, "machine.log") || strings.Contains(text, "--call") {
		t.Errorf("exit code %d:\n%s", code, text)
	}
	wantParts(t, "the text", text, "warning: no entries of 1 of 3 kinds of command: del.",
		"warning: never succeeded: <cas> (4 entries)\n", "starts with Invariant",
		"\nHELD: no check failed in 9 steps, but files were not read. kv.FSM ran natively, on 2 logs\n")
	wantInFile(t, "out/report.html", `"sentence">no check failed`, "<code>&lt;cas&gt;</code>")

	var merged bytes.Buffer
	_ = campaign.Merge([]string{"out"}).Print(&merged)
	wantParts(t, "the merge", merged.String(), "\nHELD", "kv.apply with del", "files were not read")

	r.Undecided = []string{"too few kinds succeeded"}
	text, code = endMachine(t, r, false)
	if code != cli.ExitUndecided {
		t.Errorf("exit code %d", code)
	}
	wantParts(t, "the text", text, "\nUNDECIDED: too few kinds succeeded\n", "See machine.log.")
}

func TestAPassSaysOnceThatTheServerDidNotRun(t *testing.T) {
	for _, asJSON := range []bool{false, true} {
		text, code := endMachine(t, fsmcheck.Result{Stats: fsmcheck.Stats{Judged: 2, Entries: 9}}, asJSON)
		if code != cli.ExitOK || strings.Count(text, "callers, callbacks or timers") != 1 {
			t.Errorf("exit code %d:\n%s", code, text)
		}
	}
}

func TestEachOutputCountsKills(t *testing.T) {
	r := fsmcheck.Result{Stats: fsmcheck.Stats{Judged: 2, Entries: 9, Kills: 7, FailedWrites: 1, Raced: 2}}
	const counts = "on 2 logs, with 7 kills (power loss was not tried) and 1 failed write and 2 logs under the race"

	text, _ := endMachine(t, r, true)
	wantParts(t, "the JSON", text, counts, `"faults":{"crashes":7,"disk-errors":1}`, `"raced_logs":2`)
	wantInFile(t, "out/report.html", "<dt>kills</dt><dd>7</dd>")

	var merged bytes.Buffer
	_ = campaign.Merge([]string{"out"}).Print(&merged)
	wantParts(t, "the merge", merged.String(), "crashes, disk-errors", counts)

	outcome := fsmcmd.Outcome{Result: r}
	wantParts(t, "the terminal", shortVerdict(io.Discard, outcome.Report(), ""), counts, "in 9 steps, 7 kills\n")
}
