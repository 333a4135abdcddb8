package fuzz

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
)

// decisionPoint is one decision that a walk (see walk.go) makes for every call of a method: the caller, the cycles, or
// one value in the argument. It is a multi-armed bandit: it counts how often each option, which is a way to get a
// value, has led to a successful call. That tells an ID from an amount or a deadline, and an administrator's method
// from a user's, without looking at names. Some heuristics use the type for choices of their own.
type decisionPoint struct {
	// options has the results of each option.
	options []rate
	// total has the results of all options together.
	total rate
	// successfulValues holds the encoded values of some successful calls.
	successfulValues [][]byte
	// takesAmounts is set once a call has succeeded with a large integer here.
	takesAmounts bool
	// links are the values of earlier calls on which this decision may depend.
	links []link
}

// rate counts tries and their successes.
type rate struct{ tries, successes float64 }

func (r *rate) add(success bool) {
	if r.tries++; success {
		r.successes++
	}
}

// estimate returns the rate of success. It is optimistic while there are few tries.
func (r *rate) estimate() float64 { return (r.successes + 1) / (r.tries + 4) }

const (
	// maxSuccessfulValues limits decisionPoint.successfulValues.
	maxSuccessfulValues = 8
	// minOptionWeight keeps an option in use that never succeeds. An average option has the weight 1.
	minOptionWeight = 0.06
)

// choose returns an option, with a probability in proportion to its prior weight and its estimated rate of success.
func (s *decisionPoint) choose(v *valueGenerator, priors []float64) (chosen int) {
	for len(s.options) < len(priors) {
		s.options = append(s.options, rate{})
	}
	average, sum := (s.total.successes+1)/(s.total.tries+2), 0.0
	for i, prior := range priors {
		// The estimate starts at the average, with the weight of one success.
		o := s.options[i]
		weight := prior * ((o.successes+1)/(o.tries*average+1) + minOptionWeight)
		if sum += weight; v.Float64()*sum < weight {
			chosen = i
		}
	}
	return chosen
}

// record counts the result of a call in which the option gave the value encoded.
func (s *decisionPoint) record(v *valueGenerator, option int, encoded []byte, success bool) {
	if option != optionLinked {
		s.options[option].add(success)
		s.total.add(success)
	}
	same := func(b []byte) bool { return bytes.Equal(b, encoded) }
	switch {
	case !success || encoded == nil || slices.ContainsFunc(s.successfulValues, same):
	case len(s.successfulValues) < maxSuccessfulValues:
		s.successfulValues = append(s.successfulValues, encoded)
	default:
		s.successfulValues[v.IntN(maxSuccessfulValues)] = encoded
	}
}

// pickSuccessful returns the value of a random successful call, or nil.
func (s *decisionPoint) pickSuccessful(v *valueGenerator) []byte {
	if len(s.successfulValues) == 0 {
		return nil
	}
	return generate.Pick(v, s.successfulValues)
}
