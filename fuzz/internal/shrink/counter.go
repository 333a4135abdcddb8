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

// counted is the relink.Sequence of a shrinker's steps.
type counted struct{ *shrinker }

func (s counted) Steps() []relink.Step {
	steps := make([]relink.Step, len(s.steps))
	for i, step := range s.steps {
		if step.Action != sequence.Call || s.spent() {
			continue
		}
		steps[i] = relink.Step{Kind: step.Canister + "." + step.Method, Calls: max(step.Times, 1),
			Reply: s.replyTo(step.Label, s.predicate.failingCalls())}
		if !s.fixed(&step) {
			steps[i].Literals = s.literalsIn(value.InCandid(step.Arg), step.References)
		}
	}
	return steps
}

// literalsIn returns one for each part of a message. It is zero unless the part is a scalar without a reference, which
// the runner would resolve.
func (s counted) literalsIn(message []byte, references []value.Reference) []relink.Literal {
	parts := s.messages.Decode(message).Parts
	all := make([]relink.Literal, len(parts))
	for i := range parts {
		v, ok := value.ScalarOf(message, parts, i)
		if ok && !slices.ContainsFunc(references, func(r value.Reference) bool { return r.Value == v }) {
			all[i] = relink.Literal{Field: fmt.Sprint(value.PathOf(message, parts, i)), Text: v.Text, MayCount: true}
		}
	}
	return all
}

func (s counted) replyTo(label int, calls *value.Call) relink.Reply {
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

func (s counted) Try(r relink.Removal, edit relink.Edit) bool {
	steps := slices.Clone(s.steps)
	switch r.Left {
	case 0:
		steps = slices.Delete(steps, r.From, r.To)
	case 1:
		steps[r.From].Times = 0
	default:
		steps[r.From].Times = r.Left
	}

	return !s.spent() && s.keep(s.predicate.failsEdited(steps, func(i int, before *value.Call) []byte {
		replyOf := func(j int) relink.Reply { return s.replyTo(s.steps[j].Label, before) }
		if old := i + len(s.steps) - len(steps); old >= r.To {
			return s.changed(&steps[i], edit(old, replyOf))
		}
		return steps[i].Arg
	}))
}

// changed returns the argument of a step with other texts in some parts. In JSON, equal values change together.
func (s counted) changed(step *sequence.Step, changes map[int]string) []byte {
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
