package judgetest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

const oneViolation = "1 of upgrade"

// oldDiskCases has traits of testdata/tally. Those with a dash before them are options. text is a regular expression.
var oldDiskCases = []struct{ traits, word, text string }{
	{traits: "migrates -kills", word: "held", text: `on the old one's disk, with [1-9]\d* kills`},
	{traits: "migrates buffers -kills", word: "held", text: `the old version does not recover from a kill either`},
	{traits: "lazy uncached", word: "held", text: `no crash was tried on the old disk`},
	{traits: "wipes", word: "held", text: `starts on the old one's disk`},
	{traits: "migrates records", word: "held", text: `since it differs without any entry`},
	{traits: "test-removes", word: "held", text: `since the old machine left no files`},
	{traits: "migrates reapplies", word: "held", text: `on its own disk too`},
	{traits: "refuses -accepted", word: "held", text: `no state was compared after an accepted failure`},
	{traits: "wipes -skips-restore-elsewhere -warns", word: "held", text: `server.go:1. This only warns`},
	{traits: "wipes -skips-restore-at-times -warns", word: "held", text: `server.go:1. This only warns`},

	{traits: "refuses", word: oneViolation, text: `(?s)run the migration tool.*{1 Apply.*call that code in lockstepFSM`},
	{traits: "forgets -skips-restore-at-times", word: oneViolation},
	{traits: "forgets -skips-restore-if-wrapped", word: oneViolation},
	{traits: "forgets", word: oneViolation, text: `Units: 0 from the old disk, 1 on a new node`},
	{traits: "forgets uncached", word: oneViolation, text: `the new one gets its folder} {0 a restart[^{]*\]`},
	{traits: "migrates unseeded", word: oneViolation, text: `"quota"\]: absent from the old disk`},
	{traits: "wipes -skips-restore", word: oneViolation, text: `Snapshot.*a restart without Restore`},
	{traits: "migrates-blindly -kills", word: oneViolation,
		text: `(?s)killed in that restart, before it can.*Units: 0 from`},
	{traits: "migrates marks-late -kills", word: oneViolation, text: `the old version is killed, and`},
	{traits: "migrates buffers -skips-restore -kills", word: oneViolation, text: `is killed.*without Restore`},
	{traits: "lazy clears-first -kills", word: oneViolation, text: `{2 Apply[^}]*} {0 the process is killed in that call`},
}

func TestStartsOnTheOldDisk(t *testing.T) {
	longtest.Require(t, "links a test binary")
	if err := sandbox.CanWatch(); err != nil {
		facility.Skip(t, err, facility.Sandbox)
	}
	built, err := fsmbuild.Build(t.Context(), "testdata/tally", fsmbuild.Options{Scratch: t.TempDir()})
	Check(t, nil, err)
	logs := []fsmlog.Log{Log("apples")}
	unrelated, err := accept.Parse(" clock: rows.Units // it must hide no loss")
	Check(t, nil, err)
	ofCrashes, err := accept.Parse(" crash: rows.Units // nor must this one")
	Check(t, nil, err)
	ofStart, err := accept.Parse(" old disk: lockstepFSM // a tool migrates it")
	Check(t, nil, err)

	for _, c := range oldDiskCases {
		t.Run(c.traits, func(t *testing.T) {
			old, _ := Run(t, built.Program.Binary, strings.ReplaceAll(c.traits, "clears-first", ""))
			newer, o := Run(t, built.Program.Binary, "new "+c.traits)
			for _, p := range []*fsmprogram.Program{old, newer} {
				p.Blocks = built.Program.Blocks
			}
			newer.SkipsRestoreOnStart = ServerLine(c.traits, "-skips-restore")
			o.NoCrashes = !strings.Contains(c.traits, "-kills")
			o.Accepted = accept.NewSet([]accept.Directive{unrelated, ofCrashes})
			if strings.Contains(c.traits, "-accepted") {
				o.Accepted = accept.NewSet([]accept.Directive{ofStart})
			}
			o.Steps = 400 // the violation ends it
			if c.word == "held" {
				o.Steps = 1
			}

			u := &fsmcheck.Upgrade{Old: old, OldLogs: logs, FailOnDifferences: c.word == "held"}
			result, err := u.Search(t.Context(), newer, logs, o)
			word, text := Text(Check(t, result, err))
			mayWarn := strings.Contains(c.traits, "-warns")
			isNoisy := !mayWarn && len(result.Warnings) > 0 || result.Stats.Lost > 0
			if word != c.word || !regexp.MustCompile(c.text).MatchString(text) || isNoisy {
				t.Fatalf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}

			if c.traits == "migrates-blindly -kills" || c.traits == "wipes -skips-restore" {
				replayStart(t, u, newer, result.Violations[0], o)
			}
		})
	}
}

// replayStart checks that a saved start fails again, unless it is accepted. Without its kill, it is undecided.
func replayStart(t *testing.T, u *fsmcheck.Upgrade, p *fsmprogram.Program, v *fsmcheck.Violation, o fsmcheck.Options) {
	t.Helper()
	want := func(verdict string) {
		t.Helper()
		result, err := u.Replay(t.Context(), p, []fsmlog.Log{v.Log}, o)
		if word, text := Text(Check(t, result, err)); word != verdict || result.Stats.Kills > 1 {
			t.Errorf("got %s after %d kills, want %s:\n%s", word, result.Stats.Kills, verdict, text)
		}
	}

	want(oneViolation)
	if v.Log.Fault != nil {
		o.NoCrashes = true
		want("undecided")
	} else {
		o.Accepted = accept.NewSet(Directives(t, v))
		want("held")
	}
}
