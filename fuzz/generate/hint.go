package generate

import (
	"math/big"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// The percentages of values that are constants of their Go type, and constants with which the code compares them.
const (
	declaredPercent = 85
	comparedPercent = 25
)

// IsGoPackage reports whether v.Canister is a Go package.
func (v *Generator) IsGoPackage() bool { return v.constants[v.Canister].Hints != nil }

var noHints hints.Hints

// HintOf returns the hint for a type in the interface of v.Canister.
func (v *Generator) HintOf(t *candid.Type) *hints.Hint {
	if !v.IsGoPackage() {
		return noHints.Of(t)
	}
	return v.constants[v.Canister].Hints.Of(t)
}

// Hinted returns an encoded constant that the source suggests for type t. It returns nil if there is none, and
// sometimes if there is.
func (v *Generator) Hinted(t *candid.Type) []byte {
	hint := v.HintOf(t)
	count := func(c hints.Constants) int { return len(c.Integers) + len(c.Strings) }

	// A type with one constant is more likely an amount with a limit than an enum.
	var from hints.Constants
	switch declared := count(hint.Declared); {
	case declared > 1 && v.WithProbability(declaredPercent), declared == 1 && v.WithProbability(comparedPercent):
		from = hint.Declared
	case count(hint.Compared) > 0 && v.WithProbability(comparedPercent):
		from = hint.Compared
	}

	switch {
	case t.Kind == candid.Text && len(from.Strings) > 0:
		return value.AppendContents(nil, value.Text, []byte(Pick(v, from.Strings)))
	case t.Kind.IsInteger() && len(from.Integers) > 0:
		return candid.AppendInteger(nil, t.Kind, v.Near(big.NewInt(Pick(v, from.Integers)), 10))
	}
	return nil
}

// Fitted returns the contents of a blob of type t, with the length of its Go array if it is one.
func (v *Generator) Fitted(t *candid.Type, contents []byte) []byte {
	n := v.HintOf(t).Length
	if n == 0 || n > value.MaxMessageBytes {
		return contents
	}
	fitted := make([]byte, n)
	copy(fitted, contents)
	return fitted
}
