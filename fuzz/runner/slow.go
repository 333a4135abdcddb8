package runner

import (
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A slow state is one in which a property's query runs out of fuel or of its budget. The property is then mostly too
// slow in all states that follow. So a search warns of a slow state and ends its sequence, and the property goes on
// judging the other sequences.

// errSlowState ends a step that has reached a slow state. Unlike a step that is cut short, the step has taken effect,
// so Apply adds it to the trace before it returns ErrCutShort.
var errSlowState = errors.New("a property is too slow in this state")

const (
	// rareSlowStates is the number of a property's slow states that always count as rare.
	rareSlowStates = 20
	// answersPerSlowState is the number of the property's answers that allow one more rare slow state.
	answersPerSlowState = 10
)

// oftenSlow reports whether the slow states of a property are not rare. Ending their sequences would then keep the
// search near its first state, and hide how little the property judges. So sequences go on, and the budget pauses the
// property.
func (c *Counts) oftenSlow() bool {
	return c.Calls == 0 || c.Unknown-c.bypassed > rareSlowStates+c.Calls/answersPerSlowState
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
	if searching := r.Bounded && r.Warn != nil; !searching {
		return
	}
	r.report(slowState(p))

	// The sequence goes on if slow states are frequent, goes on for a while without the property, or ends here.
	switch {
	case count.oftenSlow():
	case count.bypassed*answersPerBypass <= count.Calls:
		r.bypasses = append(r.bypasses, bypass{center: p.Center, left: bypassChecks})
	default:
		r.inSlowState = true
	}
}

const (
	// bypassChecks is the number of checks for which some sequences go on without a slow property before they end. The
	// other checks must see large states too.
	bypassChecks = 16
	// answersPerBypass limits those sequences: the property misses about one check for this many answers.
	answersPerBypass = 40
)

// bypass is a slow property that the current sequence goes on without.
type bypass struct {
	// center is the property's cost center.
	center int
	// left is the number of checks that may still be left out.
	left int
}

// bypassed reports whether this check of p is left out, and counts it. The last such check ends the sequence.
func (r *Runner) bypassed(p *Method) bool {
	i := slices.IndexFunc(r.bypasses, func(b bypass) bool { return b.center == p.Center })
	if i < 0 {
		return false
	}

	count := &r.Stats.Centers[p.Center]
	count.Unknown++
	count.bypassed++
	r.bypasses[i].left--
	r.inSlowState = r.inSlowState || r.bypasses[i].left <= 0
	return true
}

// checkSpeed takes the place of a check of p while the example of a slow state is shrunk. It never tries the real fuel
// limit, which would cost seconds for each candidate.
func (r *Runner) checkSpeed(p *Method, q fsm.Query) error {
	allowance := max(r.centers[p.Center].allowance, minAllowance)
	result, err := r.Explorer.Query(q, allowance)
	if errors.Is(err, fsm.ErrMaxFuel) || result.Status == fsm.StatusOutOfFuel {
		r.Work += StepWork + allowance
		r.report(slowState(p))
		return nil
	}

	r.Work += StepWork + result.Fuel
	return err
}
