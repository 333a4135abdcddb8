package judgetest

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// cutCases has the disks and traits of testdata/register. text is a regular expression.
var cutCases = []struct {
	traits, word, text string
	warnings           int
	mapsFile, isUncut  bool
}{
	{traits: "journal", word: "held"},
	{traits: "journal resumes", word: "held"},
	{traits: "journal truncates", word: "held"},
	{traits: "journal tiny resumes", word: "held"},
	{traits: "journal tiny header", word: "held"},
	{traits: "journal tiny preallocated", word: "held"},
	{traits: "journal aligned refuses-tail", word: "held", isUncut: true},
	{traits: "file", word: "held"},
	{traits: "file copies", word: "held"},
	{traits: "slots", word: "held"},
	{traits: "mapping", word: "held", mapsFile: true},
	{traits: "bbolt", word: "held"},
	{traits: "sqlite delete", word: "held"},
	{traits: "sqlite wal", word: "held", mapsFile: true},
	{traits: "buntdb", word: "held", warnings: 1, text: `finish writing data.*(?s:.*)one of the store's own writes`},

	{traits: "journal refuses-tail", word: "1 of crashes", text: `before it can finish writing data(?s:.*)where a page`},
	{traits: "journal repeats", word: "1 of disk-errors", text: `attempt to write data stores only a part, at \S*files.go`},
	{traits: "journal tiny refuses-tail", word: "1 of crashes", text: `before it can finish writing data`},
	{traits: "journal tiny refuses-long-tail", word: "1 of crashes", text: `before it can finish writing data`},
	{traits: "journal tiny header refuses-tail", word: "1 of crashes", text: `before it can finish writing data`},
	{traits: "journal tiny preallocated refuses-tail", word: "1 of crashes", text: `before it can finish writing data`},
	{traits: "journal tiny repeats", word: "1 of disk-errors", text: `stores only a part`},
	{traits: "file overwrites", word: "1 of crashes", text: `before it can finish writing data,`},
	{traits: "file copies-in-place", word: "1 of crashes", text: `before it can finish writing data,`},
	{traits: "buntdb two-commits", word: "1 of crashes"},
}

// TestCutWrites judges machines whose writes cross the end of a page, with --fail-on disk-errors.
func TestCutWrites(t *testing.T) {
	longtest.Require(t, "links a test binary")
	if err := sandbox.CanWatch(); err != nil {
		facility.Skip(t, err, facility.Sandbox)
	}
	built, err := fsmbuild.Build(t.Context(), "testdata/register", fsmbuild.Options{Scratch: t.TempDir()})
	Check(t, nil, err)
	logs := []fsmlog.Log{Log(slices.Repeat([]string{"add a", "delete b"}, 5)...)}

	for _, c := range cutCases {
		t.Run(c.traits, func(t *testing.T) {
			p, o := Run(t, built.Program.Binary, c.traits)
			p.Blocks = built.Program.Blocks
			o.FailOnDiskErrors = true

			result, err := fsmcheck.Search(t.Context(), p, logs, o)
			word, text := Text(Check(t, result, err))
			if word != c.word || !regexp.MustCompile(c.text).MatchString(text) {
				t.Fatalf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}
			if strings.Contains(text, "no kill fell between writes to a mapped file") != c.mapsFile {
				t.Errorf("want the caveat of a mapping: %v\n%s", c.mapsFile, text)
			}
			if strings.Contains(text, "no write to data was cut short") != c.isUncut {
				t.Errorf("want the caveat of a journal: %v\n%s", c.isUncut, text)
			}
			if word != "held" {
				replayFault(t, p, result.Violations[0], o)
			} else if len(result.Warnings) != c.warnings || result.Stats.Kills == 0 || strings.Contains(text, "judged") {
				t.Errorf("want %d warnings, and only judged faults; got %d kills:\n%s", c.warnings, result.Stats.Kills, text)
			}
		})
	}

	replay := func(t *testing.T, traits string, fault check.Fault) (word, text string) {
		p, o := Run(t, built.Program.Binary, traits)
		p.Blocks = built.Program.Blocks
		o.FailOnDiskErrors = true
		saved := logs[0]
		saved.Places, saved.Fault = &fsmlog.Places{Persist: 4}, &fault
		result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{saved}, o)
		return Text(Check(t, result, err))
	}
	firstWrite := session.Point{Verb: sandbox.Write, Nth: 1}

	t.Run("a replay of an older log has no cuts", func(t *testing.T) {
		word, text := replay(t, "file overwrites", check.Fault{In: check.InApply, At: firstWrite, Tears: true})
		if word != "held" {
			t.Errorf("got %s:\n%s", word, text)
		}
	})
	t.Run("the warning of a store hides no violation", func(t *testing.T) {
		word, text := replay(t, "export",
			check.Fault{In: check.InApply, At: firstWrite, FailsWrite: true, PageEnd: 1, RestartsLater: true})
		if word != "1 of disk-errors" || !strings.Contains(text, "one of the store's own writes") {
			t.Errorf("got %s, want a warning and a violation:\n%s", word, text)
		}
	})
}
