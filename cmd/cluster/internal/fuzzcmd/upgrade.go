package fuzzcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file has the parts of cluster fuzz that concern --upgrade-from for a raft.FSM. Such a machine has two upgrades.
// The module's upgrade copies the state's fields, as Lockstep's replicas do. The native judge gives old snapshots and
// logs to the new version, as the user's own Raft does.

// parseFailOn sets the fields of cfg for --fail-on. The words that only the native judge knows get fields of their own,
// and the rest go to cfg.FailOn.
func (o *fuzzOptions) parseFailOn(cfg *Config) error {
	native := sequence.Set[sequence.Problem]{fsmcmd.ProblemRollback, fsmcmd.ProblemDiskErrors, fsmcmd.ProblemRaces,
		fsmcmd.ProblemUpgradeDifferences}
	problems, err := sequence.ParseFailOn(o.failOn, native...)
	if err != nil {
		return fmt.Errorf("--fail-on: %w", err)
	}

	cfg.failOnUpgrade = slices.DeleteFunc(slices.Clone(problems), func(p sequence.Problem) bool {
		return p != fsmcmd.ProblemRollback && p != fsmcmd.ProblemUpgradeDifferences
	})
	cfg.failOnDiskErrors = problems.Has(fsmcmd.ProblemDiskErrors)
	cfg.failOnRaces = problems.Has(fsmcmd.ProblemRaces)
	cfg.race = o.race || cfg.failOnRaces
	cfg.FailOn = slices.DeleteFunc(problems, native.Has)
	return nil
}

// openOldVersions sets o.oldVersions, which the caller must close, and checks them against the other flags. machine is
// nil unless the module's tests declare lockstepFSM.
func (o *fuzzOptions) openOldVersions(c *cobra.Command, cfg Config, machine *fsmcmd.Machine) (err error) {
	if o.oldVersions, err = o.spec.OpenOldVersions(c.Context()); err != nil {
		return err
	}
	if len(cfg.failOnUpgrade) > 0 && len(o.oldVersions) == 0 {
		return cli.UsageError(c, fmt.Errorf("--fail-on %s needs --upgrade-from, the old version of a raft.FSM",
			cfg.failOnUpgrade))
	}
	if machine == nil {
		return nil
	}

	if old := o.oldVersions[machine.Name]; old != nil && !gobuild.IsPackage(old.Path) {
		return cli.UsageError(c, fmt.Errorf("--upgrade-from %s: the machine of %s runs natively, so its old version "+
			"must be a directory or git:REVISION", old.Given, machine.Dir))
	}
	return nil
}

// searchModules is fuzz.Search for s.Target. If a raft.FSM refuses the upgrade that copies its fields, it notes that,
// and begins again with a target that has only the new version.
func (f *fuzzOutput) searchModules(ctx context.Context, s *fsmcmd.NativeRun, o fuzz.Options,
	l fuzz.Listener) (*runner.Result, error) {
	for {
		result, err := fuzz.Search(ctx, s.Target, o, l)
		refused, ok := errors.AsType[*fuzz.OldReleaseError](err)
		if !ok {
			return result, err
		}

		// Keep only the first sentence. The rest advises //lockstep:drop, which would also hide a loss in the machine's
		// own snapshots.
		reason, _, _ := strings.Cut(refused.Refusal, ". ")
		f.addNote("the upgrade of %s that copies fields is refused, which matters only on Lockstep's replicas "+
			"(--fail-on state fails on it): %s", refused.Canister, reason)
		if err := s.DropOld(refused.Canister); err != nil {
			return nil, err
		}
	}
}

// dropUnusedOldModules removes from s.Target the old module of each raft.FSM that no replayed sequence upgrades. Such
// sequences come from a search of the new version alone. With the old module installed, they would never reach the new
// one.
func (f *fuzzOutput) dropUnusedOldModules(s *fsmcmd.NativeRun, sequences []*sequence.Sequence) (err error) {
	for _, a := range s.Target.Apps {
		isUpgrade := func(step sequence.Step) bool { return step.Action == sequence.Upgrade && step.Canister == a.Name }
		upgrades := func(saved *sequence.Sequence) bool { return slices.ContainsFunc(saved.Steps, isUpgrade) }

		switch old := f.opts.oldVersions[a.Name]; {
		case slices.ContainsFunc(sequences, upgrades):
			if old != nil && old.Unbuilt != nil {
				return old.Unbuilt
			}
			if others := slices.DeleteFunc(slices.Clone(sequences), upgrades); a.OldIsOptional && len(others) > 0 {
				f.addNote("%s without an upgrade ran only on the old version of %s. To judge the new one, replay "+
					"without --upgrade-from", display.Count(uint64(len(others)), "sequence"), a.Name)
			}
		case a.OldIsOptional:
			f.addNote("no sequence upgrades %s, so all ran on its new version", a.Name)
			if s.Target, err = s.Target.WithoutOld(a.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *fuzzOutput) addNote(format string, args ...any) {
	f.notes = append(f.notes, display.OneLine("note: "+fmt.Sprintf(format, args...)))
}

// splitDifferences separates the warnings of --fail-on upgrade-differences from the others.
func splitDifferences(r *runner.Result) (differences, others []*runner.Failure) {
	for _, w := range r.Warnings {
		if w.IsUpgradeDifference {
			differences = append(differences, w)
		} else {
			others = append(others, w)
		}
	}
	return differences, others
}

// upgradeCases returns a JUnit case for each upgrade of a raft.FSM that has held or is undecided. An upgrade's
// violations have cases of their own. whole is the case of the search.
func upgradeCases(r *runner.Result, whole junit.Case) (cases []junit.Case) {
	for _, u := range r.FSMUpgrades {
		if u.Verdict == verdict.Held || u.Verdict == verdict.Undecided {
			cases = append(cases, junit.Case{Name: "upgrade of " + u.Canister,
				Status: u.Verdict, Message: u.Summary, Again: whole.Again})
		}
	}
	return cases
}
