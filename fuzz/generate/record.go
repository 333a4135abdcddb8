package generate

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Two calls hardly ever agree by chance in a key of several texts, such as a site, a hall and a bay. So a struct with
// at least keyTexts texts is a variation of an earlier one, in up to variedPercent of the cases.
const keyTexts, variedPercent = 4, 50

// Varied returns the encoding of a record of the type t that differs from the latest one in at most one field. It
// returns nil for other types, and often for a record.
func (v *Generator) Varied(t *candid.Type) (out []byte) {
	// A mix that makes the state grow needs new keys.
	percent := min(2*v.weights[fromEarlier], variedPercent)
	if !v.IsGoPackage() || !mayHoldKey(t) || !v.WithProbability(percent) {
		return nil
	}

	recent := v.env.Messages()
	for i := 0; recent != nil && i < min(recent.Length, value.RecentMessages); i++ {
		message := recent.At(i)
		parts, _ := candid.Parts(nil, message) // a message that is not Candid has no record
		at := slices.IndexFunc(parts, func(p candid.Part) bool { return hasSameFields(p.Type, t) })
		if at < 0 || len(parts) <= at+len(t.Fields) {
			continue
		}

		// Half of the copies are exact, for a call that differs in another argument.
		changed := v.IntN(2 * len(t.Fields))
		for j, p := range parts[at+1:][:len(t.Fields)] {
			if j == changed {
				out = v.AppendValue(out, t.Fields[j].Type, 1)
			} else {
				out = append(out, message[p.Start:p.End]...)
			}
		}
		return out
	}
	return nil
}

// mayHoldKey reports whether t is a record with enough texts, and without fields that have parts.
func mayHoldKey(t *candid.Type) bool {
	texts := 0
	for _, f := range t.Fields {
		field := f.Type.Resolved()
		if field.Elem != nil || field.Fields != nil {
			return false
		}
		if field.Kind == candid.Text {
			texts++
		}
	}
	return t.Kind == candid.Record && texts >= keyTexts
}

func hasSameFields(a, b *candid.Type) bool {
	same := func(x, y candid.Field) bool { return x.ID == y.ID && x.Type.Resolved().Kind == y.Type.Resolved().Kind }
	return a.Kind == b.Kind && slices.EqualFunc(a.Fields, b.Fields, same)
}
