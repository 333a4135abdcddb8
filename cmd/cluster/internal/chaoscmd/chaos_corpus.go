package chaoscmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fuzzcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node/outcall"
)

// The search of a campaign has one job, and this seed and number of steps, so that all shards get the same corpus,
// unless their unit tests make other calls.
const (
	campaignSearchSeed  = 1
	campaignSearchSteps = 20_000
)

// searchFolder is the folder within --out for the violation that a campaign's search has found.
const searchFolder = "search"

// noSeedRan ends the output of a campaign whose search has found a violation.
const noSeedRan = "No seed ran: the search for calls found this violation first, without faults of a cluster."

// errNoSeedRan ends a command that is interrupted while it prepares its calls.
var errNoSeedRan = &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("interrupted: no seed ran")}

// searchesFirst reports whether the command is a campaign that begins with a search.
func (o *chaosCommand) searchesFirst() bool { return o.seeds != "" && o.choosesCalls() }

// choosesCalls reports whether the command must choose its own calls for a Go package.
func (o *chaosCommand) choosesCalls() bool {
	isGo := func(m workload.Module) bool { return m.IsGoPackage() }
	chooses := !o.own.HasMessages() && o.command.args == nil && o.own.Data == ""
	return chooses && slices.ContainsFunc(o.app.Modules, isGo)
}

// prepareCorpus makes the command's corpus, if it needs one, and keeps any corpus of a campaign where the commands that
// repeat a seed can name it. The caller must call done with the command's result.
func (o *chaosCommand) prepareCorpus(ctx context.Context, c *cobra.Command, b *batch) (done func(error), err error) {
	done = func(error) {}
	if o.seeds == "" {
		return o.prepareTests(ctx, b)
	}
	if err := o.checkSeedDirs(b.seeds.First, b.seeds.Last); err != nil { // before the search takes its time
		return done, err
	}

	if len(o.searchChecks()) > 0 && !o.searchesFirst() && !(o.mayOnlySelectFSM() && o.own.PreferFSM) {
		return done, cli.UsageError(c, errNoSearch)
	}
	if o.searchesFirst() {
		dir, err := os.MkdirTemp("", "lockstep-corpus-")
		if err != nil {
			return done, err
		}
		// Without --out, it stays if the output has a command that names it.
		done = func(result error) {
			if named := b.whole > 0 && (result != nil || o.asJSON || b.sum.Untested > 0); o.out != "" || !named {
				_ = os.RemoveAll(dir) // leftovers only waste space
			}
		}
		if err := o.makeCorpus(ctx, c, b, dir); err != nil {
			return done, err
		}
	}

	if o.own.Corpus = o.app.Spec.Corpus; o.out != "" {
		o.own.Corpus = o.app.CorpusIn(o.out)
	}
	return done, o.app.SaveCorpus(o.out)
}

// makeCorpus writes the calls of the unit tests to dir, adds those of a search that starts from them, and opens that
// corpus. It reports a violation, and then returns the command's exit.
func (o *chaosCommand) makeCorpus(ctx context.Context, c *cobra.Command, b *batch, dir string) error {
	cfg, err := o.searchConfig(ctx, dir)
	if err != nil {
		return err
	}
	search := &campaignSearch{cfg: cfg, saver: fuzzcmd.NewSaver(c, o.own, o.outcalls, o.app.Modules)}
	ctx, cancel := o.untilInterrupt(ctx)
	defer cancel()

	// The tests are only seeds here. The search after the seeds gives them all its checks.
	if _, err = o.saveTests(ctx, b, dir); err != nil {
		return err
	}
	cfg.CorpusJudged = true

	phases := &fuzzcmd.Phases{Slow: b.out.slow, Searching: "searching for calls that succeed"}
	result, err := o.search(ctx, cfg.Config, cfg.Options, phases)
	if err == nil && result.Verdict == verdict.Violation {
		return o.reportSearch(ctx, search, b, result)
	}
	if err == nil {
		sayRefusedValues(b, result)
	}
	if err == nil && cfg.UsesTwins() {
		err = sayTwins(b, result, cfg.RequiresTwins())
		o.noteSearched(b.out)
	}
	if err == nil && (fuzzcmd.JudgesProperties(result) || cfg.UsesTwins()) {
		b.search = search
	}
	if err == nil {
		err = o.app.OpenCorpus(ctx, dir)
	}
	switch {
	case ctx.Err() != nil:
		return errNoSeedRan
	case errors.Is(err, application.ErrEmptyCorpus):
		b.out.say("the search found no calls, so the clients generate theirs")
		return nil
	case err != nil:
		return err
	}

	b.out.sayCalls(result.Steps)
	isUpdate := func(m runner.NamedCounts) bool { return !m.Query }
	hasFSM := slices.ContainsFunc(o.app.Modules, application.IsFSM) // its tests are not played
	if hasFSM && slices.ContainsFunc(result.NeverSucceeded(), isUpdate) && o.hasTests(ctx, cfg.Canisters) {
		b.out.say("some updates never succeeded: for calls from your unit tests, make a --corpus with cluster fuzz")
	}
	return nil
}

// sayRefusedValues reports the failures that a campaign's first search has taken for warnings. No further search may
// follow, and the seeds do not get those values.
func sayRefusedValues(b *batch, r *runner.Result) {
	for _, w := range r.Warnings {
		if w.Problem == sequence.ProblemRefusedValue {
			b.out.say("warning: " + r.Terms.Render(w.Brief()))
		}
	}
}

// untilInterrupt returns a context that ends when the user interrupts the command.
func (o *chaosCommand) untilInterrupt(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-o.interrupt:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// searchConfig returns the configuration of the search that writes a campaign's corpus to dir.
func (o *chaosCommand) searchConfig(ctx context.Context, dir string) (_ *fuzzcmd.Config, err error) {
	cfg := new(fuzzcmd.Config)
	cfg.Options = fuzz.Options{Seed: campaignSearchSeed, Steps: campaignSearchSteps, Jobs: 1, Corpus: dir}
	if cfg.Config, err = o.app.RunnerConfig(); err != nil {
		return nil, err
	}

	// The search has only the new version, whose upgrade to itself the user has not asked for then.
	if o.own.NoProperties || len(o.own.UpgradeFrom)+len(o.own.UpgradeArgs) > 0 {
		cfg.Off = sequence.Set[sequence.Fault]{sequence.FaultUpgrades}
	}
	if answers, err := outcall.ParseAnswers(o.outcalls.Answers); err == nil { // it fails without --outcalls
		cfg.Outcalls = answers.Alternatives
	}

	if cfg.FailOn, err = o.twinProblems(); err == nil {
		err = o.app.UseTwinModules(ctx, &cfg.Config)
	}
	return cfg, err
}

func (o *chaosCommand) search(ctx context.Context, cfg runner.Config, options fuzz.Options,
	phases *fuzzcmd.Phases) (*runner.Result, error) {
	defer o.app.SaveCompiled()
	defer phases.End()
	target, err := runner.NewTarget(cfg)
	if err != nil {
		return nil, err
	}

	phases.BuildNote = func() string { return application.HostBuildNote(ctx, o.own.Modules) }
	r, err := fuzz.Search(ctx, target, options, fuzz.Listener{Phase: phases.Begin})
	if err == nil && r.Verdict == verdict.Undecided && callresult.Missing(r.Summary) != "" {
		return nil, errors.New(r.Summary) // the seeds might not reach it, and must not pass for that reason
	}
	return r, err
}

// reportSearch saves and prints the violation of a campaign's search, as cluster fuzz does. It returns the exit.
func (o *chaosCommand) reportSearch(ctx context.Context, search *campaignSearch, b *batch,
	r *runner.Result) (err error) {
	out := filepath.Join(o.out, searchFolder)
	if o.out == "" {
		if out, err = os.MkdirTemp("", "lockstep-search-"); err != nil {
			return err
		}
	}
	report, err := search.saver.Save(ctx, search.cfg, r, out)
	b.out.step("")

	v, notice, next := r.Violations[0], noSeedRan, b.shard.First(b.seeds)
	if b.whole > 0 {
		notice, next = afterSeeds, b.next()
	}
	sentence := wording.Format("VIOLATION: %s. %s", v.Wording().Edited(strings.TrimSuffix(v.Sentence(), ".")), notice)
	o.junit.Add(junit.Case{Name: "search", Status: verdict.Violation, Message: r.Terms.Render(sentence),
		Details: strings.Join(fuzzcmd.StepLines(r, v), "\n"), Again: v.Again})
	if s := b.shard.Summary; s != nil {
		s.State, s.Notice, s.Next = campaign.Finished, notice, next
		s.Runs.Add(verdict.Violation)
		e := campaign.Example{Seed: r.Seed, IsSearch: true, Again: v.Again}
		if report != "" {
			e.Report = filepath.Join(searchFolder, filepath.Base(report))
		}
		if v.File != "" {
			e.Again, e.Sequence = search.saver.ReplayCommand(), filepath.Join(searchFolder, filepath.Base(v.File))
		}
		s.AddFinding(fuzzcmd.ViolationName(v), sentence, verdict.Violation, e)
	}

	if b.out.json {
		b.out.object("summary", map[string]any{"judgement": verdict.Violation, "sentence": r.Terms.Render(sentence),
			"runs": b.sum.Runs, "search": r.JSON(""), "report": report})
	} else {
		text := fuzzcmd.ViolationText(b.out.w, r, v)
		for _, page := range []string{report, b.shard.Page} {
			if page != "" {
				text += "report " + page + "\n"
			}
		}
		err = errors.Join(err, cli.Paint(b.out.w, text+"\n"+notice+"\n"))
	}
	return &cli.ExitError{Code: verdict.Violation.ExitCode(), Err: err}
}

// checkUpgrades returns an error if the flags for upgrades would have no effect.
func (o *chaosOptions) checkUpgrades() error {
	if len(o.own.UpgradeFrom)+len(o.own.UpgradeArgs) > 0 && (len(o.own.Modules) == 0 || o.command.args != nil) {
		return errors.New("--upgrade-from and --upgrade-arg are for --module, and do not go with a command")
	}
	return nil
}

// repeatWithCopy returns the command that repeats a single run, with the copy of the corpus in its report.
func (o *chaosCommand) repeatWithCopy(report string) string {
	given := o.own.Corpus
	defer func() { o.own.Corpus = given }()
	o.own.Corpus = o.app.CorpusIn(report)
	return o.again(report)
}
