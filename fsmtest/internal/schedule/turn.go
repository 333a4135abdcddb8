package schedule

import (
	"cmp"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

// This file chooses the source of a search's next job. Given logs come from the user's tests, and mixes combine pieces
// of them. Generated logs come from walks, which apply generated entries in search of new code. A variable named
// "recorded" stands for given logs and mixes, which both consist of recorded commands.

const (
	// firstMixes is the number of mixes that have the same priority over generated logs as given logs have. That
	// priority ends early once given logs and mixes together have used a third of the budget.
	firstMixes = 24
	// minGeneratedShare is the fraction of the budget that walks and their logs always get, if need be on top of the
	// budget.
	minGeneratedShare = 0.5
	// mixShare is about the fraction of the budget that mixes get in a search with walks.
	mixShare = 0.1
	// minLostToGiveUp is the number of lost logs from which on a search ends if it has lost more logs than it has
	// judged.
	minLostToGiveUp = 12
)

// State is what Next needs to know of a search.
type State struct {
	Progress
	// Ready is true for each source that may have a job.
	Ready map[Source]bool
	// AwaitsRecording is set if further given logs will come.
	AwaitsRecording bool
	// HasLikelyViolation is set if a walk has found a log that likely fails the checks.
	HasLikelyViolation bool
	// HasUncheckedCode is set if walks have reached code that has not yet run under every check.
	HasUncheckedCode bool
	// NeedsKinds is set if too few kinds of command have succeeded in judged logs, and walks have found further kinds.
	NeedsKinds bool
}

// Next returns the source of the next job, unless the search is over.
func (s *Schedule) Next(now time.Time, st State) (source Source, ok bool) {
	// recorded is the source of the next log that is not generated. A native run alternates between the two, since only
	// mixes have new terms and gaps.
	alternates := s.AfterModule && !s.IsReplay
	recorded := Mixed
	if st.Ready[Given] && (!alternates || s.JobsBegun(Given, Mixed)%2 == 0) {
		recorded = Given
	}

	// If most logs are lost, the search is undecided however long it goes on.
	isHopeless := recorded != Given && st.Lost >= minLostToGiveUp && st.Lost > st.Judged
	switch {
	case st.HasLikelyViolation:
		return Generated, true
	case isHopeless:
		return 0, false
	case st.Ready[Faults] && s.isTurnOfFaults(now, st):
		return Faults, true
	case st.Ready[Grown] && s.isTimeToGrow(now, st):
		return Grown, true
	}

	// The sources of ordinary logs share the budget. Suspects and owed faults come last, since they need none.
	mayRun := func(source Source) bool { return st.Ready[source] && s.hasBudget(now, source, st) }
	switch {
	case mayRun(Generated) && (!mayRun(recorded) || s.isTurnOfWalks(now, recorded, st)):
		return Generated, true
	case mayRun(recorded):
		return recorded, true
	case st.Ready[Suspects]:
		return Suspects, true
	case st.Ready[Faults] && !st.AwaitsRecording && s.owesFaults(now):
		s.owedFaultsBegan = cmp.Or(s.owedFaultsBegan, now)
		return Faults, true
	}
	return 0, false
}

// hasBudget reports whether a given, mixed or generated log may begin.
func (s *Schedule) hasBudget(now time.Time, source Source, st State) bool {
	switch {
	case s.IsPastDeadline(now, source, st.Progress):
		return false
	case s.Steps == 0, s.spentSteps() < s.Steps:
		return true
	case source == Generated:
		return s.shareOf(now, Generated) < minGeneratedShare || st.NeedsKinds
	}

	// Walks take no steps from the given logs, or from the least share of mixes.
	isProtected := source == Given || s.shareOf(now, Mixed) < mixShare
	return isProtected && s.spentSteps()-s.accounts[Generated].steps < s.Steps
}

// isTurnOfWalks reports whether a generated log should run before the next log of rival, which is Given or Mixed.
func (s *Schedule) isTurnOfWalks(now time.Time, rival Source, st State) bool {
	generated, mixed := s.shareOf(now, Generated), s.shareOf(now, Mixed)
	recorded := s.shareOf(now, Given) + mixed
	mixes := s.JobsBegun(Mixed)

	switch {
	case s.JobsBegun(Given, Mixed) < check.FirstLogs && (rival == Given || mixes == 0):
		return false // the search begins with the user's own entries
	case rival == Given:
		return generated < min(recorded/2, 1) // walks get half as much as recorded logs
	case mixes > 0 && st.HasUncheckedCode && (s.Steps == 0 || generated < 2.0/3):
		return true // a mix mostly reaches old code
	case mixes < firstMixes && recorded < 1.0/3 && (s.Steps > 0 || mixed < mixShare):
		return generated < recorded/2
	}
	return mixShare*generated < mixed
}

// isTimeToGrow reports whether the job of large states may begin. It waits until half of the search is over, by which
// time most kinds of command have succeeded, and can be tried for growing the state.
func (s *Schedule) isTimeToGrow(now time.Time, st State) bool {
	const enoughLogs = 200
	hasBegunAllGiven := !st.Ready[Given] && !st.AwaitsRecording
	isHalfOver := s.Spent(now) >= 0.5 || s.JobsBegun(Given, Mixed, Generated) > enoughLogs
	return (s.AfterModule || hasBegunAllGiven) && isHalfOver
}
