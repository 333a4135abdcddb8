package diagnose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestReportKeepsTheStateUnlessItIsPrivate(t *testing.T) {
	app := moduleOf(t, counter)
	source := Entries(nil, logWith(t, install("app", app), add, add, add))
	for private, want := range map[string]bool{"": true, "The state is private.": false} {
		c := failedAt(app, "invariant_small", 4)
		c.Brief = true
		c.Report = t.TempDir()
		c.Private = private

		d := Run(t.Context(), c, source)
		files, _ := os.ReadDir(filepath.Join(c.Report, statesFolder, "failed"))
		if kept := len(files) > 0; kept != want || !d.Story.HasSteps() {
			t.Errorf("Private %q: the state is kept: %t, want %t\n%q", private, kept, want, d.Story.Lines())
		}
	}
}

func TestAddToReportShowsTheStoryAndKeepsTheVerdict(t *testing.T) {
	dir := t.TempDir()
	s := &story.Story{Summary: story.NoFaults, Steps: []story.Step{{Number: 1, Text: "OpenTheValve()"}}}
	if err := AddToReport(dir, s); err == nil {
		t.Error("a folder without a report gets a story")
	}

	recording := history.RecorderConfig{Header: history.Header{Replicas: 3}}
	run, err := report.Create(dir, "lockstep-plan 1\nseed 3\n", recording)
	must(t, err)
	failed := failedAt(moduleOf(t, counter), "invariant_small", 4)
	must(t, run.Finish(check.Verdict{Judgement: verdict.Violation, Leading: check.Properties,
		Findings: failed.Findings}))
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		return string(text)
	}
	verdict := read(report.VerdictFile)

	must(t, AddToReport(dir, s))
	for _, name := range []string{story.File, report.PageFile} {
		if !strings.Contains(read(name), "OpenTheValve()") {
			t.Errorf("%s lacks the story", name)
		}
	}
	if got := read(report.VerdictFile); got != verdict {
		t.Errorf("the verdict has changed from\n%s\nto\n%s", verdict, got)
	}
}
