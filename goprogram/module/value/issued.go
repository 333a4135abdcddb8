package value

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Issued has the origin of each value in a sequence that has run elsewhere. Its label is 0 if an argument had it first.
type Issued map[Scalar]Reference

// Adopt returns the references for the argument of the next call, and adds the call's values to issued.
//
// Unlike Bind, it also refers to short values, such as a PIN or the number of a global counter. That is harmless where
// they are equal by chance, since the same calls then give the same reply. Only a list may have another order.
func (c Cache) Adopt(issued Issued, call Call) (references []Reference) {
	parts := c.Decode(call.Arg).Parts
	for i := range parts {
		s, ok := ScalarOf(call.Arg, parts, i)
		r := issued[s]
		switch {
		case !ok:
		case r.Of == 0 && call.Reply != nil: // a refused call may have guessed the next ID
			issued[s] = Reference{}
		case r.Of != 0 && !slices.ContainsFunc(references, r.Equal):
			references = append(references, r)
		}
	}

	c.addIssued(issued, call.Reply, Reference{Of: call.Label})
	c.addIssued(issued, call.Decoded, Reference{Of: call.Label, Path: Path{inJSON}})
	return references
}

// addIssued adds the new values in a reply, whose paths begin like that of within.
func (c Cache) addIssued(issued Issued, reply []byte, within Reference) {
	parts := c.Decode(reply).Parts
	for i := range parts {
		s, ok := ScalarOf(reply, parts, i)
		_, known := issued[s]
		if isZero := s.Text == "" || s.Text == "0"; !ok || known || isZero {
			continue
		}
		if s.looksIssued() || !isInList(parts, i) && !within.Path.IsInJSON() {
			issued[s] = Reference{Value: s, Of: within.Of, Path: slices.Concat(within.Path, PathOf(reply, parts, i))}
		}
	}
}

func isInList(parts []candid.Part, i int) bool {
	parent := parts[i].Parent
	return parent >= 0 && (parts[parent].Type.Kind == candid.Vec || isInList(parts, parent))
}
