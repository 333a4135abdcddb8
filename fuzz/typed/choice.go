package typed

import "math"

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

// leastWeight is the part of its prior that a choice keeps if it never succeeds.
const leastWeight = 0.02

// lift compares the successes with the number that an average choice would have had. So the calls that fail for
// another reason, such as the state, count against no choice. all counts all choices at the place.
func (r *rate) lift(all *rate) float64 {
	expected := r.tries * (all.successes + 0.05) / (all.tries + 1)
	return (r.successes + 1) / (expected + 1)
}

// The longer no call succeeds, the less the guesses are worth, and the priors of all choices rise to these values. A
// place has many literals, and at most one is right.
const literalDoubt, linkDoubt = 0.1, 1

// weight returns the relative probability of a choice. all is as for lift.
func (r *rate) weight(all *rate, mostDoubt float64) float64 {
	// A choice with a low prior must be able to rise quickly, since the prior is only a guess from names.
	lift := r.lift(all)
	if r.successes < 2 {
		doubt := mostDoubt * min(all.tries/(1+all.successes)/300, 1)
		return max(r.prior, doubt) * (lift*lift + leastWeight)
	}

	// One that works is used nearly as often as the best. Bugs do not lie where calls succeed most often.
	proven := max(r.prior, min(r.successes/16, 1)*min(lift*lift, 1)/2)
	return proven * math.Sqrt(min(lift, 2))
}

// use compares the successes of the updates that took an ID from one place with those that were to be expected.
type use struct{ successes, expected float64 }

// add counts an update. all counts the calls of its method.
func (u *use) add(success bool, all *rate) {
	u.expected += all.successes / (all.tries + 1)
	if success {
		u.successes++
	}
}

// lift returns a number that is near 0 if the place holds dead objects, such as the argument of Delete.
func (u *use) lift() float64 { return min((u.successes+1)/(u.expected+1), 1) }

// choice is one way to make the literal at a place.
type choice struct {
	rate
	// group is what a style may favor or avoid.
	group group
	// generate appends the value. It is nil for the choices of a pointer, a list or a variant.
	generate func(b *builder, out []byte) []byte
}

// group is a kind of choice.
type group uint8

const (
	groupUsual  group = iota // what nearly any program accepts
	groupWide                // a larger range
	groupOdd                 // zero, empty, boundaries, and anything else that is mostly refused
	groupSource              // the constants in the source
	groupFact                // a value of an earlier call, if it is a number
	groups
)

// style is the mix of values in one sequence. A bug may need only small amounts, or only equal ones, and an even mix
// would seldom give a whole sequence of them (swarm testing).
type style struct {
	factors [groups]float64
	// recent is the factor by which a fact is less likely than the next newer one of its place.
	recent float64
	// salt selects the favorite constant of each enum, and sameness is the percentage of values that have it.
	salt     uint64
	sameness int
	// curious ignores which places hold dead objects. They may be just what a method needs that has not yet succeeded.
	curious bool
}

var styleFactors = [][groups]float64{
	{groupUsual: 1, groupWide: 1, groupOdd: 1, groupSource: 1, groupFact: 1},
	{groupUsual: 1, groupWide: 0.5, groupOdd: 0.2, groupSource: 0.3, groupFact: 1},
	{groupUsual: 1, groupWide: 0.05, groupOdd: 0.05, groupSource: 0.05, groupFact: 0.3},
	{groupUsual: 1, groupWide: 0.05, groupOdd: 0.05, groupSource: 0.05, groupFact: 1},
	{groupUsual: 1, groupWide: 3, groupOdd: 0.2, groupSource: 1, groupFact: 3},
}
