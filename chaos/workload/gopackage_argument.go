package workload

import (
	"encoding/binary"
	"math/big"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// hintedDepth is the nesting from which hints are no longer used, so that recursive types end.
const hintedDepth = 4

// hintedArg generates an argument of the types for a Go package, with the constants in its source.
func (m *Module) hintedArg(types []*candid.Type, r *rand.Rand) []byte {
	out := candid.Header(types)
	for _, t := range types {
		out = m.appendHinted(out, t.Resolved(), 0, r)
	}
	return out
}

// needsHints reports whether hints may improve a value of one of the types.
func (m *Module) needsHints(types []*candid.Type, depth int) bool {
	return depth < hintedDepth && m.hints.HasTypes() && slices.ContainsFunc(types, func(t *candid.Type) bool {
		t = t.Resolved()
		var inner []*candid.Type
		if t.Elem != nil {
			inner = append(inner, t.Elem)
		}
		for _, f := range t.Fields {
			inner = append(inner, f.Type)
		}

		hint := m.hints.Of(t)
		isHinted := hint.Length > 0 || len(hint.Declared.Integers) > 1
		hasTexts := t.Kind == candid.Text && len(hint.Declared.Strings)+len(m.hints.Source.Strings) > 0
		return t.Kind == candid.Opt || isHinted || hasTexts || m.needsHints(inner, depth+1)
	})
}

func (m *Module) appendHinted(out []byte, t *candid.Type, depth int, r *rand.Rand) []byte {
	hint := m.hints.Of(t)
	switch {
	case depth >= hintedDepth || t.IsGoTime():
	case t.Kind == candid.Record:
		for _, f := range t.Fields {
			out = m.appendHinted(out, f.Type.Resolved(), depth+1, r)
		}
		return out

	case t.Kind == candid.Opt:
		// A pointer that is a whole argument is mostly a request, and then nil is refused.
		if r.IntN(16) == 0 || depth > 0 && r.IntN(4) == 0 {
			return append(out, 0)
		}
		return m.appendHinted(append(out, 1), t.Elem.Resolved(), depth+1, r)

	case t.Kind == candid.Vec && (hint.Length > 0 || t.Elem.Resolved().Kind != candid.Nat8):
		n := hint.Length
		if n == 0 {
			n = []int{0, 1, 1, 1, 2, 2, 3}[r.IntN(7)]
		}
		out = binary.AppendUvarint(out, uint64(n))
		for range n {
			out = m.appendHinted(out, t.Elem.Resolved(), depth+1, r)
		}
		return out

	default:
		if constant := m.constantFor(t, hint, r); constant != nil {
			return append(out, constant...)
		}
	}

	message := useHotValues(madeUp([]*candid.Type{t}, r), r)
	parts, _ := candid.Parts(nil, message)
	if len(parts) == 0 { // the type has no value, and the module will refuse the call
		return out
	}
	return append(out, message[parts[0].Start:parts[0].End]...)
}

// constantFor returns an encoded constant of the source for a value of type t, or nil to generate another value.
func (m *Module) constantFor(t *candid.Type, hint *hints.Hint, r *rand.Rand) []byte {
	var from hints.Constants
	switch n := r.IntN(8); {
	case (n < 7 || hint.Closed) && len(hint.Declared.Strings)+len(hint.Declared.Integers) > 1:
		from = hint.Declared
	case n < 3 && len(hint.Compared.Strings) > 0:
		from.Strings = hint.Compared.Strings
	case n < 2 && t.GoExamples() == nil:
		from.Strings = m.hints.Source.Strings
	}

	switch {
	case t.Kind == candid.Text && len(from.Strings) > 0:
		text := from.Strings[r.IntN(len(from.Strings))]
		return append(binary.AppendUvarint(nil, uint64(len(text))), text...)
	case t.Kind.IsInteger() && len(from.Integers) > 0:
		return candid.AppendInteger(nil, t.Kind, big.NewInt(from.Integers[r.IntN(len(from.Integers))]))
	}
	return nil
}
