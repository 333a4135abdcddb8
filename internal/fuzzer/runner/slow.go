package runner

import (
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A property that is too slow in one state is mostly too slow in all that follow. So a search warns of that state and
// ends its sequence, and the property goes on judging the other sequences.

// errSlowState ends a step that has reached such a state. Unlike a step that is cut short, it has taken effect, so
// Apply adds it to the trace before it returns ErrCutShort.
var errSlowState = errors.New("a property is too slow in this state")

// Slow states are rare while there are at most rareSlowStates, and one more for each answersPerSlowState answers.
const (
	rareSlowStates      = 20
	answersPerSlowState = 10
)

// oftenSlow reports whether the slow states of a property are not rare. Ending their sequences would then keep the
// search near its first state, and hide how little the property judges. So sequences go on, and the budget pauses the
// property.
func (c *Counts) oftenSlow() bool {
	return c.Calls == 0 || c.Unknown > rareSlowStates+c.Calls/answersPerSlowState
}

func slowKey(p *Method) Key { return Key{sequence.ProblemSlowProperty, p.Canister, p.Name} }

func slowState(p *Method) *Counterexample {
	return &Counterexample{Key: slowKey(p), subject: wording.Method(p.String()),
		reason: wording.Words("becomes too slow to answer")}
}

// noteSlowState records that the property p was too slow in the current state.
func (r *Runner) noteSlowState(p *Method) {
	count := &r.Stats.Centers[p.Center]
	count.slow = true

	// A replay, a workload and a shrinker need all their steps.
	if searching := r.Bounded && r.Warn != nil; searching {
		r.report(slowState(p))
		r.inSlowState = r.inSlowState || !count.oftenSlow()
	}
}

// checkSpeed takes the place of a check of p while the example of a slow state is shrunk. It never tries the real fuel
// limit, which would cost seconds for each candidate.
func (r *Runner) checkSpeed(p *Method, q fsm.Query) error {
	allowance := max(r.centers[p.Center].allowance, leastFuel)
	result, err := r.Explorer.Query(q, allowance)
	if errors.Is(err, fsm.ErrMaxFuel) || result.Status == fsm.StatusOutOfFuel {
		r.Work += StepWork + allowance
		r.report(slowState(p))
		return nil
	}

	r.Work += StepWork + result.Fuel
	return err
}
