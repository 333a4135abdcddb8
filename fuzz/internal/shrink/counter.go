package shrink

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/relink"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// relinkAdapter presents a shrinker's steps as a relink.Sequence. Package relink removes steps that only advance a
// counter, such as the next ID, and edits the IDs in later arguments to match.
type relinkAdapter struct{ *shrinker }

// Steps implements relink.Sequence. A prescribed argument has no literals, so relink cannot change it.
func (s relinkAdapter) Steps() []relink.Step {
	steps := make([]relink.Step, len(s.steps))
	for i, step := range s.steps {
		if step.Action != sequence.Call || s.exhausted() {
			continue
		}
		steps[i] = relink.Step{Kind: step.Canister + "." + step.Method, Calls: max(step.Times, 1),
			Reply: s.replyTo(step.Label, s.predicate.failingCalls())}
		if !s.isPrescribed(&step) {
			steps[i].Literals = s.literalsIn(value.InCandid(step.Arg), step.References)
		}
	}
	return steps
}

// literalsIn returns a literal for each part of a Candid message (see candid.Parts), at the part's index. The literal
// is zero if the part is not a scalar, or if it has a reference: the runner already takes such a value from its reply.
func (s relinkAdapter) literalsIn(message []byte, references []value.Reference) []relink.Literal {
	parts := s.messages.Decode(message).Parts
	all := make([]relink.Literal, len(parts))
	for i := range parts {
		v, ok := value.ScalarOf(message, parts, i)
		if ok && !slices.ContainsFunc(references, func(r value.Reference) bool { return r.Value == v }) {
			all[i] = relink.Literal{Field: fmt.Sprint(value.PathOf(message, parts, i)), Text: v.Text,
				MayBeCounter: true}
		}
	}
	return all
}

// replyTo returns the scalars in the reply to the step with the given label. calls lists the successful calls of a run,
// so the result is empty if the step failed.
func (s relinkAdapter) replyTo(label int, calls *value.Call) relink.Reply {
	reply := relink.Reply{}
	for c := calls; c != nil; c = c.Older {
		if c.Label == label {
			for _, l := range append(s.literalsIn(c.Reply, nil), s.literalsIn(c.Decoded, nil)...) {
				reply[l.Field] = l.Text
			}
		}
	}
	return reply
}

// Try implements relink.Sequence.
func (s relinkAdapter) Try(r relink.Removal, edit relink.Edit) bool {
	steps := slices.Clone(s.steps)
	switch r.RemainingCalls {
	case 0:
		steps = slices.Delete(steps, r.From, r.To)
	case 1:
		steps[r.From].Times = 0 // a single call
	default:
		steps[r.From].Times = r.RemainingCalls
	}

	// The arguments are edited during the run, since they depend on the candidate's own replies. old is the index that
	// a step had before the removal.
	return !s.exhausted() && s.keepIfFailed(s.predicate.failsEdited(steps, func(i int, before *value.Call) []byte {
		replyOf := func(j int) relink.Reply { return s.replyTo(s.steps[j].Label, before) }
		if old := i + len(s.steps) - len(steps); old >= r.To {
			return s.editedArg(&steps[i], edit(old, replyOf))
		}
		return steps[i].Arg
	}))
}

// editedArg returns the argument of a step in which some parts have new texts. changes is keyed by the index of the
// part. A change that does not fit its part's type is ignored. In a JSON argument, equal values change together.
func (s relinkAdapter) editedArg(step *sequence.Step, changes map[int]string) []byte {
	if len(changes) == 0 {
		return step.Arg
	}

	out := value.Splicer{Message: value.InCandid(step.Arg)}
	inJSON := map[value.Scalar]value.Scalar{}
	parts := s.messages.Decode(out.Message).Parts
	for i, p := range parts {
		old, _ := value.ScalarOf(out.Message, parts, i)
		now := value.Scalar{Text: changes[i], IsInteger: old.IsInteger}
		n, isInteger := new(big.Int).SetString(now.Text, 10)
		hasSameType := !old.IsInteger || isInteger && n.String() == now.Text
		if now.Text != "" && hasSameType && now.Encoded(p.Type) != nil {
			out.Replace(p.Start, p.End, now.Encoded(p.Type))
			inJSON[old] = now
		}
	}

	if codec.IsJSON(step.Arg) {
		return value.ReplaceInJSON(step.Arg, inJSON)
	}
	if arg := out.Result(); s.isValid(step, arg) {
		return arg
	}
	return step.Arg
}
