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
// The search would then hardly reach the release under test, so the caller begins again with Target.WithoutOld.
type OldReleaseError struct{ Canister, Refusal string }

func (e *OldReleaseError) Error() string {
	return "the upgrade of " + e.Canister + " is refused: " + e.Refusal
}

// tryOptionalUpgrades upgrades the initial state of each canister with OldIsOptional, and returns any OldReleaseError
// so far. A violation may end the search before its first upgrade, yet those of twins are saved with this one.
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
	return s.oldRefused
}

// abandonsOld reports whether the violation f ends the search with an OldReleaseError. file is that of the corpus in
// which it was found, or nil. If workers run, the caller holds s.mu.
func (s *search) abandonsOld(f *runner.Counterexample, file *corpusFile) bool {
	// The user's own files are judged first, and fail as in a replay.
	isUpgrade := func(step sequence.Step) bool { return step.Action == sequence.Upgrade }
	if file != nil && file.rank() == ownRank && slices.ContainsFunc(file.saved.Steps, isUpgrade) {
		s.needsOld = true
	}

	a := s.target.App(f.Canister())
	isRefusal := f.Problem == sequence.ProblemUpgrade && gobuild.IsRefusal(f.Error())
	if s.needsOld || !isRefusal || a == nil || !a.OldIsOptional {
		return false
	}

	// A new search might not find the earlier violations again.
	if s.oldRefused == nil && len(s.seen) > 0 {
		return false
	}

	refusal := strings.TrimPrefix(s.target.Describe(f).Reason, "traps: ")
	s.oldRefused = &OldReleaseError{Canister: a.Name, Refusal: strings.TrimPrefix(refusal, "canister trapped: ")}
	s.limit.Store(0)
	return true
}
