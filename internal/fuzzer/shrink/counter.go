package shrink

import (
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/goprogram/value"
)

// maxCounted limits the steps of a sequence, and the repetitions of a call, for removeCounted.
const maxCounted = 20

// removeCounted removes calls that only advance a counter, such as a revision or the next ID. A later call names the
// counter's value, so neither can change alone.
func (s *shrinker) removeCounted() {
	for i := len(s.steps) - 2; i >= 0 && len(s.steps) <= maxCounted; i = min(i, len(s.steps)-1) - 1 {
		for tries := 0; tries < maxCounted && i < len(s.steps)-1 && s.removeWithCounter(i); tries++ {
		}
	}
}

// removeWithCounter tries to leave out one call of step i, and to lower by one either all integers of the later steps,
// or those with a certain value.
func (s *shrinker) removeWithCounter(i int) bool {
	if s.steps[i].Action != sequence.Call {
		return false
	}

	// nil stands for all values.
	values := s.positiveIntegers(s.steps[i+1:])
	if len(values) > 1 {
		values = append([]*big.Int{nil}, values[:min(len(values), 4)]...)
	}

	return slices.ContainsFunc(values, func(only *big.Int) bool {
		steps := slices.Clone(s.steps)
		for j := i + 1; j < len(steps); j++ {
			if !s.fixed(&steps[j]) {
				steps[j].Arg = lowered(steps[j].Arg, only)
			}
		}

		switch times := &steps[i].Times; {
		case *times > 2:
			*times--
		case *times == 2:
			*times = 0
		default:
			steps = slices.Delete(steps, i, i+1)
		}
		return s.try(steps)
	})
}

// positiveIntegers returns the distinct positive integers in the arguments that shrinking may change, last step first.
func (s *shrinker) positiveIntegers(steps []sequence.Step) (values []*big.Int) {
	for _, step := range slices.Backward(steps) {
		value.Rewrite(step.Arg, func(p candid.Part, encoded []byte) []byte {
			if !p.Type.Kind.IsInteger() || s.fixed(&step) {
				return nil
			}
			n := candid.Integer(p.Type.Kind, encoded)
			if n.Sign() > 0 && !slices.ContainsFunc(values, func(m *big.Int) bool { return m.Cmp(n) == 0 }) {
				values = append(values, n)
			}
			return nil
		})
	}
	return values
}

// lowered returns a message in which the integers that equal only are smaller by one. If only is nil, all above 1 are.
func lowered(message []byte, only *big.Int) []byte {
	one := big.NewInt(1)
	return value.Rewrite(message, func(p candid.Part, encoded []byte) []byte {
		if !p.Type.Kind.IsInteger() {
			return nil
		}
		n := candid.Integer(p.Type.Kind, encoded)
		if only == nil && n.Cmp(one) <= 0 || only != nil && n.Cmp(only) != 0 {
			return nil
		}
		return candid.AppendInteger(nil, p.Type.Kind, n.Sub(n, one))
	})
}
