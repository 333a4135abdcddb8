package fuzz

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// OldReleaseError is the error of Search if a canister with OldIsOptional has refused the upgrade from its old release.
// Sequences start on the old release, so the search would hardly reach the release under test. The caller should begin
// again with Target.WithoutOld.
type OldReleaseError struct{ Canister, Refusal string }

func (e *OldReleaseError) Error() string {
	return "the upgrade of " + e.Canister + " is refused: " + e.Refusal
}

// tryOptionalUpgrades upgrades the initial state of each canister with OldIsOptional, and returns any OldReleaseError
// so far. It runs before the search, because a violation may end the search before its first upgrade, and a violation
// that twins find is saved with this upgrade.
func (s *search) tryOptionalUpgrades(ctx context.Context) error {
	for _, a := range s.target.Apps {
		if !a.OldIsOptional || a.First == a.Last {
			continue
		}

		upgrade := &sequence.Sequence{Steps: []sequence.Step{{Label: 1, Action: sequence.Upgrade, Canister: a.Name}}}
		f, _, err := s.target.Judge(ctx, s.engine, upgrade)
		if err != nil && ctx.Err() == nil {
			return err
		}
		if f != nil {
			s.abandonsOld(f, nil)
		}
	}
	return s.oldReleaseErr
}

// abandonsOld reports whether the violation f ends the search with an OldReleaseError, and if so stops the search. file
// is the corpus file in which f was found, or nil. If workers run, the caller holds s.mu.
func (s *search) abandonsOld(f *runner.Counterexample, file *corpusFile) bool {
	// A user's own file with an upgrade must fail as it does in a replay. Such files are judged first.
	isUpgrade := func(step sequence.Step) bool { return step.Action == sequence.Upgrade }
	if file != nil && file.rank() == userRank && slices.ContainsFunc(file.saved.Steps, isUpgrade) {
		s.keepsOldRelease = true
	}

	a := s.target.App(f.Canister())
	isRefusal := f.Problem == sequence.ProblemUpgrade && gobuild.IsRefusal(f.Error())
	if s.keepsOldRelease || !isRefusal || a == nil || !a.OldIsOptional {
		return false
	}

	// A new search might not find the earlier violations again.
	if s.oldReleaseErr == nil && len(s.violations) > 0 {
		return false
	}

	refusal := strings.TrimPrefix(s.target.Describe(f).Reason, "traps: ")
	s.oldReleaseErr = &OldReleaseError{Canister: a.Name, Refusal: strings.TrimPrefix(refusal, "canister trapped: ")}
	s.stepLimit.Store(0)
	return true
}
