package generate

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Two calls hardly ever agree by chance in a key of several texts, such as a site, a hall and a bay. So a struct that
// may hold such a key is often a mutation of an earlier struct.
const (
	// keyTexts is the number of text fields from which a struct may hold a key.
	keyTexts = 4
	// variedPercent is the highest percentage of such structs that are mutations.
	variedPercent = 50
)

// Varied returns the encoding of a record of type t that differs in at most one field from the latest such record in
// the sequence. It returns nil if t cannot hold a key, if there is no earlier record, and often at random.
func (v *Generator) Varied(t *candid.Type) (out []byte) {
	// A mix that seldom reuses values, such as a mix that makes the state grow, needs new keys.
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

// mayHoldKey reports whether t is a record with at least keyTexts texts, and only scalar fields.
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
