package judgetest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// faultCases has traits of testdata/meter. Those with a dash before them are options. text is a regular expression.
var faultCases = []struct {
	traits, word, text string
	warnings           int
	hasNoKills         bool
}{
	{traits: "apart", word: "1 of crashes", text: `after a crash at \S*meter.go:\d+, the machine differs.*\n` +
		`\[{1 Apply[^}→]*} {0 the process is killed in that call, before it can [^}]*} ` +
		`{0 a restart, after which raft applies step 1 again}`},
	{traits: "locks", word: "1 of crashes", text: `\[crash: lockstepFSM\]`},
	{traits: "checkpoints", word: "1 of crashes", text: `before it can remove checkpoint.*restart.*Snapshot`},
	{traits: "restores-in-place", word: "1 of crashes", text: `\[{1 Apply[^}]*} {0 Snapshot.*can write state`},
	{traits: "journal keeps-tail", word: "1 of crashes", text: `before it can finish writing journal`},
	{traits: "batches", word: "1 of crashes", text: `killed in the batch of steps 1 to 2`},
	{traits: "marks repairs-in-place", word: "1 of crashes", text: `killed.*killed in that restart`},
	{traits: "marks minds", word: "1 of crashes", text: `\[crash: InvariantAlive\]`},
	{traits: "backs-up", word: "1 of snapshots", text: `a restart, 2 times`},
	{traits: "swallows", word: "1 of disk-errors", text: `fails with ENOSPC, at \S*meter.go`},

	{traits: "lazy -skips-restore", word: "held", warnings: 1, text: `(?s)assumed to repeat.*Restore would repair`},
	{traits: "apart test-removes", word: "held", warnings: 1, text: `removes files.*to remove \w+, at \S*_test.go`},
	{traits: "apart destroys", word: "held", warnings: 1, text: `A cleanup of lockstepFSM removes files`},

	{traits: "needs-restore -skips-restore", word: "1 of snapshots", hasNoKills: true,
		text: `OnStart at server.go:1.\n`},
	{traits: "needs-restore -skips-restore-elsewhere", word: "held", warnings: 1, text: `go:1. This only warns`},
	{traits: "needs-restore -skips-restore-at-times", word: "held", warnings: 1, text: `is not constant`},
	{traits: "refuses-restore -skips-restore -no-crashes", word: "held", hasNoKills: true},
	{traits: "refuses-restore -skips-restore-elsewhere", word: "1 of snapshots", hasNoKills: true,
		text: `Restore failed`},
	{traits: "refuses-restore -skips-restore-at-times -no-crashes", word: "held", warnings: 1, hasNoKills: true,
		text: `is not constant`},
	{traits: "lazy -skips-restore-elsewhere", word: "held", text: `no crash was tried with NoSnap.*server.go:1`},
	{traits: "lazy -skips-restore-at-times", word: "held", warnings: 1, text: `(?s)go:1.*Restore would repair`},
	{traits: "checkpoints -skips-restore-at-times", word: "1 of crashes"},
	{traits: "needs-restore -skips-restore-if-wrapped", word: "held", warnings: 1, text: `may be a wrapper`},
	{traits: "refuses-restore -skips-restore-if-wrapped -no-crashes", word: "held", warnings: 1, hasNoKills: true,
		text: `may be a wrapper`},
	{traits: "checkpoints -skips-restore-if-wrapped", word: "1 of crashes"},

	{traits: "marks retries -disk-errors", word: "held"},
	{traits: "journal marks fails-once -disk-errors", word: "held"},
	{traits: "memory fixture", word: "held", text: `since a test file made the change`},
	{traits: "memory marks repairs-outside", word: "held", text: `since the sandbox denied an action of the recovery`},
	{traits: "memory one-process", word: "held", text: `since a clean restart in a new process differs too`},

	{traits: "memory", word: "held", hasNoKills: true},
	{traits: "apart -no-crashes", word: "held", hasNoKills: true, text: `no crash was tried, since --no crashes`},
}

// Restarts need the hooks of the standard library, so this test builds its machine as a search does.
func TestFaults(t *testing.T) {
	longtest.Require(t, "links a test binary")
	if err := sandbox.CanWatch(); err != nil {
		facility.Skip(t, err, facility.Sandbox)
	}
	built, err := fsmbuild.Build(t.Context(), "testdata/meter", fsmbuild.Options{Scratch: t.TempDir()})
	Check(t, nil, err)
	logs := []fsmlog.Log{Log("add a", "add b", "delete a", "own b")}

	for _, c := range faultCases {
		t.Run(c.traits, func(t *testing.T) {
			p, o := Run(t, built.Program.Binary, c.traits)
			p.Blocks = built.Program.Blocks
			p.SkipsRestoreOnStart = ServerLine(c.traits, "-skips-restore")
			o.Steps = 400 // the violation ends it
			if c.word == "held" {
				o.Steps = 3
			}
			o.FailOnDiskErrors = strings.Contains(c.traits, "-disk-errors")
			o.NoCrashes = strings.Contains(c.traits, "-no-crashes")

			result, err := fsmcheck.Search(t.Context(), p, logs, o)
			word, text := Text(Check(t, result, err))
			if word != c.word || !regexp.MustCompile(c.text).MatchString(text) {
				t.Fatalf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}
			if s := result.Stats; s.Lost > 0 || c.hasNoKills != (s.Kills == 0) {
				t.Errorf("%d logs were lost, with %d kills:\n%s", s.Lost, s.Kills, text)
			}
			if word == "held" && len(result.Warnings) != c.warnings {
				t.Errorf("want %d warnings:\n%s", c.warnings, text)
			}
			if word != "held" {
				replayFault(t, p, result.Violations[0], o)
			}
		})
	}

	t.Run("both starts fail", func(t *testing.T) {
		p, o := Run(t, built.Program.Binary, "needs-restore refuses-restore")
		p.Blocks = built.Program.Blocks
		p.SkipsRestoreOnStart = fsmprogram.ServerLine{At: "server.go:1", Doubt: fsmprogram.NotConstant}
		o.NoCrashes = true
		o.KeepGoing = true // the first violation would end the replay
		result, err := fsmcheck.Replay(t.Context(), p, logs, o)
		if word, text := Text(Check(t, result, err)); word != "2 of snapshots" {
			t.Errorf("got %s, want a violation for each start:\n%s", word, text)
		}
	})
}

// replayFault checks that the first fault of a replay repeats a violation.
func replayFault(t *testing.T, p *fsmprogram.Program, v *fsmcheck.Violation, o fsmcheck.Options) {
	t.Helper()
	o.NoCrashes = v.Log.Fault == nil
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{v.Log}, o)
	_, text := Text(Check(t, result, err))
	if len(result.Violations) != 1 || result.Violations[0].Key != v.Key || v.Log.Fault != nil && result.Stats.Kills > 2 {
		t.Fatalf("a replay of %s gave, after %d kills:\n%s", v.Key, result.Stats.Kills, text)
	}
	if !strings.HasSuffix(p.Dir, "apart") {
		return
	}

	v.Log.Fault.At.Nth += 100 // as after an edit
	result, err = fsmcheck.Replay(t.Context(), p, []fsmlog.Log{v.Log}, o)
	if word, text := Text(Check(t, result, err)); word != "1 of crashes" {
		t.Errorf("a replay with a point that has moved gave %s:\n%s", word, text)
	}
}
