package typed

import "math"

// This file has the statistics by which a Generator chooses among the ways to fill one position (place) in an argument.
// Each way starts with a prior weight, guessed from names and types, which the results of calls then adjust.

// rate counts the calls in which a choice was made, and their successes.
type rate struct {
	// prior is the weight of the choice before any call.
	prior            float64
	tries, successes float64
}

func (r *rate) add(success bool) {
	r.tries++
	if success {
		r.successes++
	}
}

// minWeight is the fraction of its prior that a choice keeps if it never succeeds.
const minWeight = 0.02

// lift returns the ratio of the choice's successes to the number that an average choice would have had. Calls that fail
// for another reason, such as the state, thus count against no choice. all counts all choices at the place.
func (r *rate) lift(all *rate) float64 {
	expected := r.tries * (all.successes + 0.05) / (all.tries + 1)
	return (r.successes + 1) / (expected + 1)
}

// The longer no call succeeds, the less the priors are worth, so low priors rise towards these floors. The floor for
// literals is lower, since a place has many kinds of literal, and at most one is right.
const literalPriorFloor, linkPriorFloor = 0.1, 1

// weight returns the relative probability of a choice. all is as for lift, and maxFloor is one of the floors above.
func (r *rate) weight(all *rate, maxFloor float64) float64 {
	// A choice with a low prior must be able to rise quickly, since the prior is only a guess from names.
	lift := r.lift(all)
	if r.successes < 2 {
		floor := maxFloor * min(all.tries/(1+all.successes)/300, 1)
		return max(r.prior, floor) * (lift*lift + minWeight)
	}

	// A choice that works is used nearly as often as the best. Bugs do not lie where calls succeed most often.
	proven := max(r.prior, min(r.successes/16, 1)*min(lift*lift, 1)/2)
	return proven * math.Sqrt(min(lift, 2))
}

// liveness measures whether the IDs that occur at one place are still usable afterwards. It counts the successes of the
// updates that took such an ID, and how many successes were to be expected of those updates.
type liveness struct{ successes, expected float64 }

// add counts an update that took an ID. all counts the calls with any value at the place that got the ID.
func (u *liveness) add(success bool, all *rate) {
	u.expected += all.successes / (all.tries + 1)
	if success {
		u.successes++
	}
}

// lift returns a number up to 1 that is near 0 if the place holds the IDs of dead objects, as the argument of Delete
// does.
func (u *liveness) lift() float64 { return min((u.successes+1)/(u.expected+1), 1) }

// choice is one way to make a literal, which is a new value, at a place. For example, "an integer from 1 to 3".
type choice struct {
	rate
	// group is what a style may favor or avoid.
	group group
	// generate appends the value. It is nil for the choices of a Boolean, a pointer, a list or a variant.
	generate func(b *builder, out []byte) []byte
}

// group is a kind of choice.
type group uint8

const (
	groupUsual    group = iota // what nearly any program accepts
	groupWide                  // a larger range
	groupEdgeCase              // zero, empty, boundaries, and anything else that is mostly refused
	groupSource                // the constants in the source
	groupFact                  // a value of an earlier call, unless it identifies an object
	groups
)

// style is the mix of values in one sequence. A bug may need only small amounts, or only equal ones, and an even mix
// would seldom give a whole sequence of them (swarm testing).
type style struct {
	// factors multiplies the weights of the choices in each group.
	factors [groups]float64
	// ageFactor multiplies the weight of an earlier value once for each newer value at the same place.
	ageFactor float64
	// salt selects the favorite constant of each enum.
	salt uint64
	// favoritePercent is the percentage of an enum's values that are its favorite constant.
	favoritePercent int
	// ignoresLiveness allows the IDs of dead objects. They may be just what a method needs that has not yet succeeded.
	ignoresLiveness bool
}

var styleFactors = [][groups]float64{
	{groupUsual: 1, groupWide: 1, groupEdgeCase: 1, groupSource: 1, groupFact: 1},
	{groupUsual: 1, groupWide: 0.5, groupEdgeCase: 0.2, groupSource: 0.3, groupFact: 1},
	{groupUsual: 1, groupWide: 0.05, groupEdgeCase: 0.05, groupSource: 0.05, groupFact: 0.3},
	{groupUsual: 1, groupWide: 0.05, groupEdgeCase: 0.05, groupSource: 0.05, groupFact: 1},
	{groupUsual: 1, groupWide: 3, groupEdgeCase: 0.2, groupSource: 1, groupFact: 3},
}
