package shrink

import (
	"math/big"
	"slices"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// isJSON reports whether a step calls a Go package in JSON.
func (s *shrinker) isJSON(step *sequence.Step) bool {
	a := s.target.App(step.Canister)
	return step.Action == sequence.Call && a != nil && a.IsGoPackage() && codec.IsJSON(step.Arg)
}

// simplifyJSON shrinks the JSON argument of step i. It removes members and elements, and then makes each string and
// integer smaller: first in all calls, since steps often depend on equal values, and then only in this call.
func (s *shrinker) simplifyJSON(i int) {
	s.removeJSONItems(i)
	if i >= len(s.steps) { // the sequence now fails before this step
		return
	}

	label, values := s.steps[i].Label, value.InCandid(s.steps[i].Arg)
	parts, _ := candid.Parts(nil, values) // a long argument has none
	tried := map[value.Scalar]bool{}
	for n := range parts {
		now, ok := value.ScalarOf(values, parts, n)
		if !ok || tried[now] || s.exhausted() {
			continue
		}
		tried[now] = true

		now = s.simplifyScalar(now, s.isEditableGoCall)
		s.simplifyScalar(now, func(step *sequence.Step) bool { return step.Label == label })
	}
}

// simplifyScalar replaces the value now, in the selected steps, by the simplest value with which the sequence still
// fails. It returns that value.
func (s *shrinker) simplifyScalar(now value.Scalar, selected func(*sequence.Step) bool) value.Scalar {
	try := func(text string) bool {
		candidate := value.Scalar{Text: text, IsInteger: now.IsInteger}
		kept := s.tryEdit(func(steps []sequence.Step) {
			for i := range steps {
				if selected(&steps[i]) {
					steps[i].Arg = s.messages.Replace(steps[i].Arg, map[value.Scalar]value.Scalar{now: candidate})
				}
			}
		})
		if kept {
			now = candidate
		}
		return kept
	}

	// A string becomes a letter if possible. A reader would take "" for the cause of the failure.
	if n, _ := new(big.Int).SetString(now.Text, 10); now.IsInteger {
		simplifyInteger(n, func(n *big.Int) bool { return try(n.String()) })
	} else if !isLetter(now.Text) && !slices.ContainsFunc([]string{"a", "b", "c"}, try) {
		simplifyBytes([]byte(now.Text), func(b []byte) bool { return utf8.Valid(b) && try(string(b)) })
	}
	return now
}

func isLetter(text string) bool { return len(text) == 1 && 'a' <= text[0] && text[0] <= 'z' }
