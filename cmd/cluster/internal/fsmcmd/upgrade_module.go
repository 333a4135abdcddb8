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

// This file judges the upgrade of a raft.FSM that was searched as a module, as a part of its NativeRun. A module's
// upgrade copies the state's fields. On the user's own Raft, the new version reads old snapshots and logs instead, and
// only the native judge tests that.

// SetUpgrades makes Add judge the upgrade of each machine that has an old version. Call it while the target still has
// the old modules. failOn is Upgrade.FailOn; if it is not empty and no machine has an old version, that is an error.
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
			u.limits.Steps = max(u.limits.Steps, minNativeSteps)
		}
		if u.limits.Duration > 0 {
			u.limits.Duration = max(u.limits.Duration, minNativeDuration)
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

// DropOld removes the old module of a machine from the target, after the module has refused the upgrade that copies
// fields. Add still judges the upgrade natively.
func (s *NativeRun) DropOld(name string) (err error) {
	s.upgrades[name].isCopyRefused = true
	s.Target, err = s.Target.WithoutOld(name)
	return err
}

// oldModule returns Upgrade.Module for a: the constructor and the argument with which the old version's machine is
// created.
func oldModule(a *runner.App) *gobuild.ModuleFSM {
	if a.Old != nil && application.IsFSM(*a.Old) {
		return &gobuild.ModuleFSM{FSM: gostate.FSMOf(a.Old.Wasm), Arg: a.Old.Arg}
	}
	if a.Arg != nil { // use --init for both versions, since other arguments would make them differ
		return &gobuild.ModuleFSM{FSM: a.FSM, Arg: a.Arg}
	}
	return nil
}

// newModule returns the constructor and the argument with which the new version's machine is created.
func (s *NativeRun) newModule(a *runner.App) *gobuild.ModuleFSM {
	// With different arguments, such as two size limits, even the same code would differ. So the new version gets the
	// old argument, and --upgrade-arg counts only if the constructor has changed.
	if u := s.upgrades[a.Name]; u != nil && u.Module != nil && u.Module.Creation == a.FSM.Creation {
		return &gobuild.ModuleFSM{FSM: a.FSM, Arg: u.Module.Arg}
	}
	if a.Old != nil && a.UpgradeArg != nil {
		return &gobuild.ModuleFSM{FSM: a.FSM, Arg: a.UpgradeArg}
	}
	return &gobuild.ModuleFSM{FSM: a.FSM, Arg: a.Arg}
}

// searchesUpgrade reports whether the native run includes a search of the upgrade of a. That needs the old version's
// source.
func (s *NativeRun) searchesUpgrade(a *runner.App) bool {
	u := s.upgrades[a.Name]
	return u != nil && !s.isReplay && gobuild.IsPackage(u.From.Path)
}

// judgesUpgrade reports whether the native run searches the upgrade of a, or replays a saved violation of it.
func (s *NativeRun) judgesUpgrade(a *runner.App) bool {
	saved, _ := splitUpgrades(s.files[a.Name])
	return s.searchesUpgrade(a) || s.upgrades[a.Name] != nil && len(saved) > 0
}

// judgeUpgrade searches the upgrade of a. It stores an error in the upgrade's cause instead of returning it, so that
// the other checks still run. Before each stage, it sets the obstacle that applies if the stage fails.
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
	logs := appendSearchLogs(append(givenLogs(others), tests.Logs...), s.logs[a.Name], canGenerate)
	caveats := slices.Clone(u.outcome.Caveats)
	u.lendLogsToOld(logs)
	u.widenLimits()
	if u.cause = r.searchUpgrade(ctx, saved, logs); u.cause == nil {
		r.outcome.Corpus += len(saved)
	}

	// If no entry has succeeded, search again with the new version's logs in place of generated ones. Valid entries may
	// need a token or a checksum, which only the entries of --call or of a recording have.
	o := &u.outcome
	hasNoSuccess := u.cause == nil && len(o.Violations) == 0 && u.searchResult != nil &&
		u.searchResult.Stats.Succeeded == 0
	if hasNoSuccess && countEntries(u.checks.OldLogs) == 0 && len(logs) > 0 && ctx.Err() == nil {
		isOfSearch := func(reason string) bool { return slices.Contains(u.searchResult.Undecided, reason) }
		o.Undecided = slices.DeleteFunc(o.Undecided, isOfSearch)
		o.Caveats = caveats
		u.checks.Old.NewGenerator = nil
		u.lendLogsToOld(logs)
		u.widenLimits()
		u.cause = r.searchUpgrade(ctx, nil, logs)
	}
}

// widenLimits raises the limits until all logs of the old version fit. The user may have chosen the limits for the
// module's search, and they must not leave the upgrade undecided.
func (u *upgradeRun) widenLimits() {
	u.limits.FinishRecorded = true
	if u.limits.Steps > 0 {
		u.limits.Steps = max(u.limits.Steps, uint64(countEntries(u.checks.OldLogs)))
	}
}

// lendLogsToOld gives the new version's logs to an old version that has neither entries nor a generator, as the
// modules' search does. The entries count as generated, since no old server may ever have sent them.
func (u *upgradeRun) lendLogsToOld(logs []fsmlog.Log) {
	if countEntries(u.checks.OldLogs) > 0 || u.checks.Old.NewGenerator != nil || len(logs) == 0 {
		return
	}

	// The modules' search may add hundreds of logs. The given logs come first, so the limit keeps them.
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

// appendSearchLogs appends to logs each log of the module's search that has a new entry, such as one from --call or a
// recording. A generated entry counts as new only if the judge cannot generate its own.
func appendSearchLogs(logs, searched []fsmlog.Log, canGenerate bool) []fsmlog.Log {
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

// finishUpgrade updates the upgrade of the machine of m, if it has one, after the native run. It decides whether an
// undecided upgrade counts as not tried, which need not fail the search, and sets the final obstacle.
func (s *NativeRun) finishUpgrade(m *merger) {
	u := s.upgrades[m.app.Name]
	if u == nil {
		return
	}

	u.outcome.LogNote = m.outcome.LogNote

	// The judge is undecided about any machine that cannot run in the sandbox. That must not fail the module's search.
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
	case u.isJudged && !s.isReplay: // the judge's verdict stands
	case u.From.Path != "" && !gobuild.IsPackage(u.From.Path):
		u.obstacle = noSource
	case s.Interrupted || (m.obstacle != "" && u.cause == nil):
		u.obstacle = m.obstacle
		u.cause = nil // the merger reports the cause
	}
}

// cannotRun reports whether the judge is undecided, and has lost at least half of its logs to crashes, hangs or the
// sandbox.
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

// UnusableOld returns an error if an old version could be built neither as a module nor natively. Call it after Add.
func (s *NativeRun) UnusableOld() error {
	for _, a := range s.machines() {
		if u := s.upgrades[a.Name]; u != nil && u.From.Unbuilt != nil && u.checks == nil && u.cause != nil {
			return u.cause
		}
	}
	return nil
}

// UnbuiltIDs returns the source hashes of the old versions that Add has built natively, but that could not be built as
// modules.
func (s *NativeRun) UnbuiltIDs() (ids [][]byte) {
	for _, a := range s.machines() {
		if u := s.upgrades[a.Name]; u != nil && u.From.Unbuilt != nil && u.oldID != "" {
			ids = append(ids, []byte(u.oldID))
		}
	}
	return ids
}
