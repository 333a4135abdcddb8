package workload

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// hotValues is the number of texts, blobs and integers that calls to a Go package mostly use. Two calls with two text
// arguments then agree in both about once in 20, compared with once in 10,000 for candid.Example.
const hotValues = 4

// arbitraryText matches the texts that candid.Example generates for a type without examples.
var arbitraryText = regexp.MustCompile(`^key\d+$`)

// useHotValues replaces most texts and blobs of a Candid message, and half of its integers, with hot values. Most bugs
// need several calls that name the same key, owner or ID.
func useHotValues(message []byte, r *rand.Rand) []byte {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return message
	}
	var out []byte
	copied := 0
	for _, p := range parts {
		if p.Parent >= 0 && parts[p.Parent].Type.IsGoTime() ||
			p.Type.Kind == candid.Text && !arbitraryText.Match(message[p.Start+1:p.End]) {
			continue
		}
		if hot := hotValue(p.Type, r); hot != nil {
			out, copied = append(append(out, message[copied:p.Start]...), hot...), p.End
		}
	}
	return append(out, message[copied:]...)
}

// hotValue returns an encoded value of type t, or nil to keep the generated one.
func hotValue(t *candid.Type, r *rand.Rand) []byte {
	n := byte(r.IntN(hotValues))
	switch {
	case t.Kind == candid.Text && r.IntN(8) > 0:
		return []byte{4, 'k', 'e', 'y', '0' + n}
	case t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8 && r.IntN(4) > 0:
		return []byte{1, n}
	case t.Kind.Bits() > 0 && r.IntN(2) > 0:
		return append([]byte{n}, make([]byte, t.Kind.Bits()/8-1)...)
	}
	return nil
}

// readGoMethods sets m.GoMethods. The modules of older releases have no names.
func (m *Module) readGoMethods(p *program.Program) {
	var names struct{ Methods map[string]string }
	section, _ := p.Metadata(program.GoMetadata + ":names")
	if json.Unmarshal(section, &names) != nil {
		return
	}
	for _, property := range slices.Concat(m.Properties.Invariants, m.Properties.AtRest) {
		delete(names.Methods, property)
	}
	m.GoMethods = names.Methods
}
