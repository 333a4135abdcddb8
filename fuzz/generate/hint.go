package generate

import (
	"math/big"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A hint is what the build has learned from a Go package's source about one type in its interface: the constants that
// are declared with the type, the constants with which the code compares it, and the length of an array. This file uses
// hints as a dictionary for each type.

const (
	// declaredPercent is the percentage of an enum's values that are one of its declared constants.
	declaredPercent = 85
	// comparedPercent is the percentage of other values that are a constant with which the code compares them.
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
// sometimes at random, so that other values are tried too.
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

// Fitted returns contents, cut or padded with zeros to the length of t if t is a Go array of bytes.
func (v *Generator) Fitted(t *candid.Type, contents []byte) []byte {
	n := v.HintOf(t).Length
	if n == 0 || n > value.MaxMessageBytes {
		return contents
	}
	fitted := make([]byte, n)
	copy(fitted, contents)
	return fitted
}
