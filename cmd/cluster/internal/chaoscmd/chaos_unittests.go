package chaoscmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// mayNotRepeat is the warning for calls of unit tests that may vary.
const mayNotRepeat = `tests can make other calls next time, so repeat a run with its line "again", not only its seed`

// saveTests records the unit tests, and writes their calls to the corpus in dir. It reports whether there are any.
func (o *chaosCommand) saveTests(ctx context.Context, b *batch, dir string) (saved bool, _ error) {
	cfg, err := o.app.RunnerConfig()
	if err != nil || !o.hasTests(ctx, cfg.Canisters) {
		return false, err
	}
	target, err := runner.NewTarget(cfg)
	if err != nil {
		return false, err
	}

	// The recording counts against --budget, which is mostly for the seeds.
	done := b.out.slow(fuzz.PhaseRecording)
	o.tests = fuzz.RecordTests(ctx, target, fuzz.Options{Packages: o.own.TestedPackages(), Duration: o.budget / 3})
	all, err := o.tests.Save(ctx, dir)
	done()
	if ctx.Err() != nil {
		return false, errNoSeedRan
	}

	mayVary := false
	for _, tests := range all {
		b.out.sayTests(tests, o.searchesFirst())
		saved = saved || tests.Saved > 0
		mayVary = mayVary || tests.MayVary
	}
	if saved && mayVary {
		label := "" // it goes on from the row of the calls, unless that is held back
		if b.out.played != nil {
			label = "tests"
		}
		b.out.sayRow(label, mayNotRepeat)
	}
	return saved, err
}

// sayTests reports what the clients get of a package's unit tests. If that is nothing, a shard's summary says so too.
// If a search follows, a reader learns of the calls from sayCalls, and here only of what is missing.
func (t *chaosOutput) sayTests(u fuzz.SavedTests, searchFollows bool) {
	problems := u.ProblemText()
	calls := display.Count(uint64(u.Saved), "call") + " from " + display.Count(uint64(u.Tests), "unit test")
	waits := searchFollows && t.isForReader()
	if u.Saved > 0 && waits {
		t.played = append(t.played, calls+" of "+u.Canister)
		if problems != "" {
			t.sayRow("tests", u.Canister+": some calls may be missing: "+problems)
		}
		return
	}
	if u.Saved > 0 {
		text := u.Canister + ": the clients play " + calls
		if problems != "" {
			text += ". Some may be missing: " + problems
		}
		t.sayRow("tests", text)
		return
	}

	reason := cmp.Or(problems, "they make no call of the state")
	switch {
	case u.Off != "":
		reason = display.OneLine(display.Shortened(u.Off))
	case u.Calls > 0 && len(u.OtherArgs) > 0:
		reason = "none of their updates succeeds, and they give New other arguments: pass those with --init"
	case u.Calls > 0:
		reason = "none of their updates succeeds in the state after New"
	}
	t.unplayed = append(t.unplayed, fmt.Sprintf("The unit tests of %s were not played: %s.", u.Canister, reason))
	if waits {
		t.sayRow("tests", fmt.Sprintf("those of %s are left out: %s", u.Canister, reason))
		return
	}
	t.sayRow("tests", fmt.Sprintf("%s: the clients play no unit tests: %s", u.Canister, reason))
}

// sayCalls reports that the clients of a campaign play the calls of its search, which has taken so many steps.
func (t *chaosOutput) sayCalls(steps uint64) {
	searched := "the calls of a search of " + display.Count(steps, "step")
	switch {
	case !t.isForReader():
		t.say("the clients play " + searched)
	case t.played == nil:
		t.sayRow("calls", "the clients play "+searched)
	default:
		t.sayRow("calls", "the clients play "+strings.Join(t.played, ", ")+", and "+searched)
	}
}

// sayRow is like say for prose with a label.
func (t *chaosOutput) sayRow(label, text string) {
	if !t.json {
		text = cli.Hang(t.w, testcmd.BriefLabel(label), text)
	}
	t.say(text)
}

// prepareTests is prepareCorpus for a single seed, whose clients play the unit tests without a search.
func (o *chaosCommand) prepareTests(ctx context.Context, b *batch) (done func(error), err error) {
	done = func(error) {}
	if !o.choosesCalls() {
		return done, nil
	}
	if o.planFile != "" {
		return done, o.openTestsOfPlan(ctx, b.out)
	}

	dir, err := os.MkdirTemp("", "lockstep-corpus-")
	if err != nil {
		return done, err
	}
	done = func(error) { _ = os.RemoveAll(dir) } // the report has a copy
	ctx, cancel := o.untilInterrupt(ctx)
	defer cancel()

	saved, err := o.saveTests(ctx, b, dir)
	if saved && err == nil {
		err = o.app.OpenCorpus(ctx, dir)
	}
	if ctx.Err() != nil {
		return done, errNoSeedRan
	}
	return done, err
}

// openTestsOfPlan opens the calls of unit tests that the run of --plan has played, if any. A plan repeats a failure
// only with the calls that it had then, so no tests are recorded for it.
func (o *chaosCommand) openTestsOfPlan(ctx context.Context, out *chaosOutput) error {
	switch {
	case o.own.NoUnitTests:
		return nil
	case o.planCorpus != "":
		out.sayRow("tests", "the clients play the calls of the plan's run, from "+display.OneLine(o.planCorpus))
		if err := o.app.OpenCorpus(ctx, o.planCorpus); err != nil {
			return fmt.Errorf("the plan needs its calls, unless you give --no-unit-tests: %w", err)
		}
		return nil
	}

	cfg, err := o.app.RunnerConfig()
	isUnplayed := func(k runner.Canister) bool { return testcmd.IsFSM(o.app.Modules, k.Name) }
	if err == nil && o.hasTests(ctx, slices.DeleteFunc(cfg.Canisters, isUnplayed)) {
		out.sayRow("tests", "this plan gets generated calls: if it comes from a report with a corpus, add --corpus")
	}
	return err
}

// playedFrom begins the comment in which a shrunk plan names the corpus beside it.
const playedFrom = "# with the calls of "

// corpusOfPlan returns the corpus with calls of unit tests for the plan with the given realPath and text, or "".
func corpusOfPlan(path, text string, origin *report.Origin) string {
	if path == "" {
		return ""
	}

	for line := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(line, playedFrom); ok {
			return filepath.Join(filepath.Dir(path), strings.TrimSpace(name))
		}
	}

	// The folder of a shrunk plan is no report, and its corpus may be another plan's.
	if origin == nil || strings.Contains(text, failedWith) {
		return ""
	}
	return application.TestsIn(filepath.Dir(path), rerunOf(filepath.Dir(path)))
}
