package fsmcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// SetUpgrades makes Add judge the upgrades of the machines that have an old version. The target must still have their
// old modules. It returns an error if there is no such machine for failOn, which is Upgrade.FailOn.
func (s *NativeRun) SetUpgrades(olds application.OldVersions, failOn sequence.Set[sequence.Problem]) error {
	s.upgrades = map[string]*upgradeRun{}
	for _, a := range s.machines() {
		// With --data, the old version is a stored module.
		from := olds[a.Name]
		if from == nil && a.Old != nil {
			from = &application.OldVersion{Given: "--data"}
		}
		if from == nil {
			continue
		}

		upgrade := &Upgrade{From: from, FailOn: failOn, Module: oldModule(a)}
		u := newUpgradeRun(a.Name, upgrade, s.Options)
		if u.limits.Steps > 0 {
			u.limits.Steps = max(u.limits.Steps, leastSteps)
		}
		if u.limits.Duration > 0 {
			u.limits.Duration = max(u.limits.Duration, leastDuration)
		}
		s.upgrades[a.Name] = u
		if a.UpgradeArg != nil && !slices.Equal(s.newModule(a).Arg, a.UpgradeArg) {
			u.outcome.Caveats = append(u.outcome.Caveats, "both versions ran natively without --upgrade-arg")
		}
	}

	if len(failOn) > 0 && len(s.upgrades) == 0 {
		return fmt.Errorf("--fail-on %s is for a raft.FSM, and --upgrade-from names another program", failOn)
	}
	return nil
}

// DropOld leaves the old module of a machine out of the target, after it has refused the upgrade that copies fields.
func (s *NativeRun) DropOld(name string) (err error) {
	s.upgrades[name].isCopyRefused = true
	s.Target, err = s.Target.WithoutOld(name)
	return err
}

// oldModule returns Upgrade.Module for a.
func oldModule(a *runner.App) *gobuild.ModuleFSM {
	if a.Old != nil && application.IsFSM(*a.Old) {
		return &gobuild.ModuleFSM{FSM: gostate.FSMOf(a.Old.Wasm), Arg: a.Old.Arg}
	}
	if a.Arg != nil { // with other arguments than those of --init, the versions would differ
		return &gobuild.ModuleFSM{FSM: a.FSM, Arg: a.Arg}
	}
	return nil
}

// newModule returns the creation of the version under test.
func (s *NativeRun) newModule(a *runner.App) *gobuild.ModuleFSM {
	// Under two limits, even the same code would differ. So --upgrade-arg counts only for another constructor.
	if u := s.upgrades[a.Name]; u != nil && u.Module != nil && u.Module.Creation == a.FSM.Creation {
		return &gobuild.ModuleFSM{FSM: a.FSM, Arg: u.Module.Arg}
	}
	if a.Old != nil && a.UpgradeArg != nil {
		return &gobuild.ModuleFSM{FSM: a.FSM, Arg: a.UpgradeArg}
	}
	return &gobuild.ModuleFSM{FSM: a.FSM, Arg: a.Arg}
}

// searchesUpgrade reports whether the judge is to search the upgrade of a, if it can run.
func (s *NativeRun) searchesUpgrade(a *runner.App) bool {
	u := s.upgrades[a.Name]
	return u != nil && !s.isReplay && gobuild.IsPackage(u.From.Path)
}

// judgesUpgrade is like searchesUpgrade, but also reports the replay of an upgrade's log.
func (s *NativeRun) judgesUpgrade(a *runner.App) bool {
	saved, _ := splitUpgrades(s.files[a.Name])
	return s.searchesUpgrade(a) || s.upgrades[a.Name] != nil && len(saved) > 0
}

// judgeUpgrade searches the upgrade of a. A failure leaves the other checks to run.
func (s *NativeRun) judgeUpgrade(ctx context.Context, r *run, a *runner.App) {
	u := r.upgrade
	u.obstacle = "the native build of the old version failed"
	if u.cause = r.prepareOld(ctx, !s.NoUnitTests); u.cause != nil {
		return
	}

	u.obstacle = "the native run failed"
	u.checks.SkipsTests = s.NoUnitTests
	tests := &fsmbuild.Recording{}
	if !s.NoUnitTests {
		if tests, u.cause = r.recordTests(ctx, r.built, "the unit tests"); u.cause != nil {
			return
		}
	}
	u.outcome.Caveats = append(u.outcome.Caveats, tests.Problems...)

	saved, others := splitUpgrades(s.files[a.Name])
	canGenerate := r.built.Program.NewGenerator != nil
	logs := withSearched(append(plainLogs(others), tests.Logs...), s.logs[a.Name], canGenerate)
	caveats := slices.Clone(u.outcome.Caveats)
	u.shareLogs(logs)
	u.widenLimits()
	if u.cause = r.searchUpgrade(ctx, saved, logs); u.cause == nil {
		r.outcome.Corpus += len(saved)
	}

	// Valid entries may need a token or a checksum, which only those of --call or of a recording have.
	o := &u.outcome
	hasNoSuccess := u.cause == nil && len(o.Violations) == 0 && u.searched != nil && u.searched.Stats.Succeeded == 0
	if hasNoSuccess && countEntries(u.checks.OldLogs) == 0 && len(logs) > 0 && ctx.Err() == nil {
		isOfSearch := func(reason string) bool { return slices.Contains(u.searched.Undecided, reason) }
		o.Undecided = slices.DeleteFunc(o.Undecided, isOfSearch)
		o.Caveats = caveats
		u.checks.Old.NewGenerator = nil
		u.shareLogs(logs)
		u.widenLimits()
		u.cause = r.searchUpgrade(ctx, nil, logs)
	}
}

// widenLimits makes room for all old logs. The limits may have been chosen for the module's search, and must not leave
// the upgrade undecided.
func (u *upgradeRun) widenLimits() {
	u.limits.FinishRecorded = true
	if u.limits.Steps > 0 {
		u.limits.Steps = max(u.limits.Steps, uint64(countEntries(u.checks.OldLogs)))
	}
}

// shareLogs gives the new version's logs to an old one that has no entries, as the search of the modules does. They
// count as generated, since no old server may have sent them.
func (u *upgradeRun) shareLogs(logs []fsmlog.Log) {
	if countEntries(u.checks.OldLogs) > 0 || u.checks.Old.NewGenerator != nil || len(logs) == 0 {
		return
	}

	// The given logs come first. Those of the search may be hundreds.
	const mostLogs = 16
	for _, log := range logs[:min(len(logs), mostLogs)] {
		log.Entries = slices.Clone(log.Entries)
		for i := range log.Entries {
			log.Entries[i].IsGenerated = true
		}
		u.checks.OldLogs = append(u.checks.OldLogs, log)
	}
	u.outcome.Caveats = append(u.outcome.Caveats, "the old version had only entries of the new one")
}

// withSearched appends to logs those of the module's search that have a further entry, as from --call or a recording.
// Generated entries count only if the judge cannot generate its own.
func withSearched(logs, searched []fsmlog.Log, canGenerate bool) []fsmlog.Log {
	known := map[string]bool{}
	learn := func(log fsmlog.Log) {
		for _, e := range log.Entries {
			known[string(e.Data)] = true
		}
	}
	for _, log := range logs {
		learn(log)
	}

	isNew := func(e fsmlog.Entry) bool { return !known[string(e.Data)] && !(e.IsGenerated && canGenerate) }
	for _, log := range searched {
		if slices.ContainsFunc(log.Entries, isNew) {
			learn(log)
			logs = append(logs, log)
		}
	}
	return logs
}

// endUpgrade gives the upgrade of the machine of m, if it has one, what the whole native run has shown.
func (s *NativeRun) endUpgrade(m *merger) {
	u := s.upgrades[m.app.Name]
	if u == nil {
		return
	}

	u.outcome.LogNote = m.outcome.LogNote

	// The judge is undecided about any machine that cannot run in the sandbox. That must not fail its module's search.
	cannotRun := !s.isReplay && !s.Interrupted && !m.onlyUpgrade && m.outcome.cannotRun()
	// Nor must a lack of valid entries, if the user has left out the tests that would supply them.
	lacksTests := !s.isReplay && !s.Interrupted && s.NoUnitTests && len(u.outcome.Violations) == 0
	switch reasons := u.outcome.whyUndecided(); {
	case u.isJudged && lacksTests && len(reasons) > 0:
		u.isJudged = false
		u.obstacle = withoutTests
		if u.outcome.Stats.Succeeded > 0 {
			u.obstacle += ", and " + reasons[0]
		}
		u.cause = errors.New(strings.Join(reasons, "; "))
	case u.isJudged && cannotRun && len(u.outcome.Undecided) > 0:
		u.isJudged = false
		u.obstacle = "the machine does not run natively"
		u.cause = errors.New(strings.Join(u.outcome.Undecided, "; "))
	case u.isJudged && !s.isReplay:
	case u.From.Path != "" && !gobuild.IsPackage(u.From.Path):
		u.obstacle = noSource
	case s.Interrupted || m.obstacle != "" && u.cause == nil:
		u.obstacle = m.obstacle
		u.cause = nil // the merger notes it
	}
}

// cannotRun reports whether the judge has lost at least half of its logs to crashes, hangs or the sandbox.
func (o *Outcome) cannotRun() bool {
	return len(o.Violations) == 0 && len(o.Undecided) > 0 && o.Stats.Lost >= o.Stats.Judged &&
		!slices.Contains(o.Undecided, noValidEntry)
}

// addUpgrades adds the upgrades of all machines to the result.
func (s *NativeRun) addUpgrades(result *runner.Result) {
	var upgrades []*upgradeRun
	for _, a := range s.machines() {
		if u := s.upgrades[a.Name]; u != nil {
			upgrades = append(upgrades, u)
		}
	}
	addUpgrades(result, s.isReplay, upgrades...)
}

// UnusableOld returns the error of an old version that Add could not build natively, and that has no module either.
func (s *NativeRun) UnusableOld() error {
	for _, a := range s.machines() {
		if u := s.upgrades[a.Name]; u != nil && u.From.Unbuilt != nil && u.checks == nil && u.cause != nil {
			return u.cause
		}
	}
	return nil
}

// UnbuiltIDs returns the hashes of the old versions that Add has built natively, and that have no module.
func (s *NativeRun) UnbuiltIDs() (ids [][]byte) {
	for _, a := range s.machines() {
		if u := s.upgrades[a.Name]; u != nil && u.From.Unbuilt != nil && u.id != "" {
			ids = append(ids, []byte(u.id))
		}
	}
	return ids
}
