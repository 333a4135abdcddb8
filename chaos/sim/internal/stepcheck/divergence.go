package stepcheck

import (
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
)

// divergence checks that a replica whose root is not the leader's stops for good and keeps evidence.
type divergence struct{ rules *tally }

func startDivergence(s *Suite) observer { return divergence{&s.rules} }

func (d divergence) observe(r Replica, step Step) {
	s, ok := step.(Misattested)
	if !ok {
		return
	}

	// A correct replica is no longer connected by now, so tally.require would skip it.
	require := func(holds bool, format string, args ...any) {
		if d.rules.add(holds) {
			d.rules.recordViolation(r, 0, format, args...)
		}
	}

	round := s.Wrong.Round
	switch {
	case !isDiverged(s.ApplyErr):
		require(s.ApplyErr != nil, "runs a round that attests another root for round %d than its own", round)
	case !s.Stopped:
		require(false, "does not stay down after it has diverged in round %d", round)
	default:
		kept := s.Evidence != nil && s.Evidence.Round == uint64(round) && s.Evidence.Attested == s.Wrong.Root.String()
		require(isDiverged(s.StopErr), "has diverged, but stops with: %v", s.StopErr)
		require(kept, "keeps no evidence that it has diverged in round %d", round)
		require(s.QueryErr != nil, "answers queries after it has diverged")
	}
}

func isDiverged(err error) bool { return errors.As(err, new(*fsm.DivergedError)) }
