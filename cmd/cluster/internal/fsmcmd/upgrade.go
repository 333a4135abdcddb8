package fsmcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file judges an upgrade natively: it builds the old version of --upgrade-from, and has the judge pass logs and
// snapshots between the two versions. upgrade_module.go adds what a native run needs, and upgrade_report.go words the
// verdict.

// These are the words of --fail-on that need an old version. No sequence can name them.
const (
	ProblemRollback           = sequence.Problem(fsmlog.Rollbacks)
	ProblemUpgradeDifferences = sequence.Problem(fsmlog.UpgradeDifferences)
)

// Upgrade describes the upgrade to judge: from the old version in --upgrade-from to the version under test.
type Upgrade struct {
	From *application.OldVersion
	// FailOn may have ProblemRollback and ProblemUpgradeDifferences.
	FailOn sequence.Set[sequence.Problem]
	// Module says how the old version creates its machine. If it is nil, the build finds that out.
	Module *gobuild.ModuleFSM
}

// upgradeRun is the state of the checks across versions.
type upgradeRun struct {
	*Upgrade
	// limits are the options of the upgrade's search.
	limits fsmcheck.Options
	// checks is nil until the old version is built and recorded.
	checks *fsmcheck.Upgrade
	// oldID is the hash of the old version's source, or "" until that is built.
	oldID string
	// creationAdvice is the old version's fsmbuild.Built.CreationAdvice.
	creationAdvice string

	// isCopyRefused is set if the module has refused Lockstep's own upgrade, which copies the state's fields.
	isCopyRefused bool

	// outcome sums the results of the upgrade's search and replays. It is separate from the outcome of the other
	// checks.
	outcome Outcome
	// searchResult is the result of the search alone, without the replays of saved violations, or nil.
	searchResult *fsmcheck.Result
	// isJudged is set once the judge has returned a result.
	isJudged bool
	// obstacle says in a few words why the upgrade was not judged. It has no meaning once isJudged is set.
	obstacle string
	// cause is the error behind obstacle, or nil.
	cause error
}

// defaultUpgradeDuration limits the upgrade's search if the whole search has no limit, so that the other checks begin
// too.
const defaultUpgradeDuration = 5 * time.Minute

// newUpgradeRun returns the state for u, with half of the limits in o. It returns nil if u is nil.
func newUpgradeRun(name string, u *Upgrade, o fsmcheck.Options) *upgradeRun {
	if u == nil {
		return nil
	}

	o = halved(o)
	o.NeedAllKinds = false // the old version lacks the new kinds of command
	o.Race = false
	o.FailOnRaces = false
	o.FailOnDiskErrors = false
	if o.Steps == 0 && o.Duration == 0 {
		o.Duration = defaultUpgradeDuration
	}
	return &upgradeRun{Upgrade: u, limits: o, outcome: Outcome{Name: name},
		obstacle: "no file is the log of an upgrade"}
}

// halved returns o with half of its steps and duration. It rounds up, since 0 means no limit.
func halved(o fsmcheck.Options) fsmcheck.Options {
	o.Steps -= o.Steps / 2
	o.Duration -= o.Duration / 2
	return o
}

// crossesVersions reports whether a problem needs both versions.
func crossesVersions(p fsmlog.Problem) bool {
	return p == fsmlog.Upgrades || p == fsmlog.Rollbacks
}

// splitUpgrades separates the saved violations of upgrades and rollbacks from the other files.
func splitUpgrades(files []*logfile.File) (upgrades, others []*logfile.File) {
	for _, f := range files {
		if crossesVersions(f.Problem) {
			upgrades = append(upgrades, f)
		} else {
			others = append(others, f)
		}
	}
	return upgrades, others
}

const needsOldVersion = "the log of an upgrade or a rollback needs --upgrade-from"

// skipUpgrades returns the files of a corpus that can run without an old version, and an error for each other.
func skipUpgrades(files []*logfile.File) (others []*logfile.File, skipped []error) {
	upgrades, others := splitUpgrades(files)
	for _, f := range upgrades {
		skipped = append(skipped, fmt.Errorf("%s: %s", f.Name, needsOldVersion))
	}
	return others, skipped
}

// prepareOld builds the old version, records its unit tests if withTests is set, and sets r.upgrade.checks. After a
// success, further calls do nothing. The new version must already be built.
func (r *run) prepareOld(ctx context.Context, withTests bool) error {
	u := r.upgrade
	if u.checks != nil {
		return nil
	}
	scratch, err := os.MkdirTemp(r.scratch, "old-")
	if err != nil {
		return err
	}

	r.Phase("compiling " + u.From.Given + " natively")
	old, err := fsmbuild.BuildOld(ctx, u.From.Path, r.Dir, fsmbuild.Options{Scratch: scratch, Module: u.Module})
	if err != nil {
		return errors.New("--upgrade-from: " + u.From.Explain(ctx, err))
	}

	u.oldID = old.ID
	u.creationAdvice = u.From.Reword(old.CreationAdvice)
	u.outcome.Describe = r.outcome.Describe

	// The verdict needs a caveat for whatever weakens the comparison of the versions.
	u.addOldWarnings(slices.Concat(u.From.Warnings(), old.Warnings))
	if old.Creation != r.built.Creation { // other settings may explain a difference
		u.outcome.Caveats = append(u.outcome.Caveats, old.CreationCaveat())
	}
	if old.ID == r.built.ID {
		u.outcome.Caveats = append(u.outcome.Caveats, "both versions have the same source")
	}
	for _, caveat := range old.Caveats {
		if !slices.Contains(r.built.Caveats, caveat) && caveat != old.CreationCaveat() {
			u.outcome.Caveats = append(u.outcome.Caveats, "in the old version, "+u.From.Reword(caveat))
		}
	}

	checks := &fsmcheck.Upgrade{Old: &old.Program, FailOnRollback: u.FailOn.Has(ProblemRollback),
		FailOnDifferences: u.FailOn.Has(ProblemUpgradeDifferences)}
	if withTests {
		tests, err := r.recordTests(ctx, old, "the unit tests of "+u.From.Given)
		if err != nil {
			return err
		}
		checks.OldLogs = tests.Logs
		for _, problem := range tests.Problems {
			u.outcome.Caveats = append(u.outcome.Caveats, "in the old version, "+u.From.Reword(problem))
		}
	}
	u.checks = checks
	return nil
}

// addOldWarnings is like Outcome.addBuild for the old version.
func (u *upgradeRun) addOldWarnings(warnings []string) {
	o := &u.outcome
	if len(warnings) > 0 {
		o.Caveats = append(o.Caveats, "the old version's build gave "+display.Count(uint64(len(warnings)), "warning"))
	}
	for _, warning := range warnings {
		o.warn("in the old version: " + u.From.Reword(warning))
	}
}

// searchUpgrade replays the saved violations of upgrades, and then searches for new ones. logs are the logs of the new
// version.
func (r *run) searchUpgrade(ctx context.Context, saved []*logfile.File, logs []fsmlog.Log) error {
	u := r.upgrade
	o := &u.outcome
	r.Phase("trying the upgrade from " + u.From.Given)

	for _, f := range saved {
		known := len(o.Undecided)
		result, err := r.replayUpgrade(ctx, f)
		if err != nil {
			u.isJudged = false
			return err
		}

		// A corpus may be shared with a host or a CI job that cannot inject kills. There, a saved crash gives a caveat,
		// and does not make the upgrade undecided.
		cannotKill := u.limits.NoCrashes || sandbox.CanWatch() != nil
		if needsFault(f) && cannotKill && len(result.Violations) == 0 && len(result.Undecided) > 0 {
			o.Undecided = o.Undecided[:known]
			r.outcome.CorpusFiles.NotRunnable++
			o.Caveats = append(o.Caveats, fmt.Sprintf("%s was not repeated (%s)", f.Name, result.Undecided[0]))
		}
		if ctx.Err() != nil || (len(o.Violations) > 0 && !u.limits.KeepGoing) {
			return nil
		}
	}

	u.isJudged = false
	result, err := r.judge(ctx, u.checks.Search, logs, r.withListener(u.limits, o))
	if err != nil {
		return fmt.Errorf("the upgrade from %s: %w", u.From.Given, err)
	}
	u.searchResult = result
	o.add(result)
	o.Interrupted = ctx.Err() != nil
	u.isJudged = true
	return nil
}

// replayUpgrade judges the saved violation of an upgrade or a rollback. It returns the result, and also adds it to the
// upgrade's outcome.
func (r *run) replayUpgrade(ctx context.Context, f *logfile.File) (*fsmcheck.Result, error) {
	u := r.upgrade
	if u == nil {
		return &fsmcheck.Result{Undecided: []string{needsOldVersion}}, nil
	}
	if err := r.prepareOld(ctx, false); err != nil {
		return nil, err
	}

	// A saved rollback or difference is a violation without --fail-on, like a saved panic.
	checks := *u.checks
	checks.FailOnRollback = checks.FailOnRollback || f.Problem == fsmlog.Rollbacks
	checks.FailOnDifferences = checks.FailOnDifferences || f.FailOn == fsmlog.UpgradeDifferences
	result, err := r.judge(ctx, checks.Replay, []fsmlog.Log{f.Log},
		fsmcheck.Options{Jobs: 1, FailOnPanics: u.limits.FailOnPanics, NoCrashes: u.limits.NoCrashes})
	if err != nil {
		return nil, fmt.Errorf("replay %s: %w", f.Name, err)
	}

	// The caveats of one log, such as the kinds that it lacks, are not true of the whole upgrade.
	part := *result
	part.Caveats = nil
	part.Undecided = nil
	for _, reason := range result.Undecided {
		part.Undecided = append(part.Undecided, display.Shortened(f.Name)+": "+reason)
	}
	u.outcome.add(&part)
	u.outcome.Interrupted = ctx.Err() != nil
	u.isJudged = true
	return result, nil
}
