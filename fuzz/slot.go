package fuzz

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
)

// slot is one decision in the calls of a method: the caller, the cycles, or a place in the argument. It counts how
// often each way to decide (an option) led to a successful call. That tells an ID from an amount or a deadline, and an
// administrator's method from a user's, without looking at names.
type slot struct {
	options []rate
	total   rate
	// worked holds the encoded values of some successful calls.
	worked [][]byte
	// large is set once a call has succeeded with a large integer in this slot.
	large bool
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
	maxWorked = 8
	// leastWeight keeps an option in use that never succeeds. An average option has the weight 1.
	leastWeight = 0.06
)

// choose returns an option, with a probability in proportion to its prior and its estimated rate of success.
func (s *slot) choose(v *valuer, priors []float64) (chosen int) {
	for len(s.options) < len(priors) {
		s.options = append(s.options, rate{})
	}
	average, sum := (s.total.successes+1)/(s.total.tries+2), 0.0
	for i, prior := range priors {
		// The estimate starts at the average, with the weight of one success.
		o := s.options[i]
		weight := prior * ((o.successes+1)/(o.tries*average+1) + leastWeight)
		if sum += weight; v.Float64()*sum < weight {
			chosen = i
		}
	}
	return chosen
}

// record counts the result of a call in which the option gave the value encoded.
func (s *slot) record(v *valuer, option int, encoded []byte, success bool) {
	if option != optionLinked {
		s.options[option].add(success)
		s.total.add(success)
	}
	same := func(b []byte) bool { return bytes.Equal(b, encoded) }
	switch {
	case !success || encoded == nil || slices.ContainsFunc(s.worked, same):
	case len(s.worked) < maxWorked:
		s.worked = append(s.worked, encoded)
	default:
		s.worked[v.IntN(maxWorked)] = encoded
	}
}

// earlier returns the value of a successful call, or nil.
func (s *slot) earlier(v *valuer) []byte {
	if len(s.worked) == 0 {
		return nil
	}
	return generate.Pick(v, s.worked)
}
