package generate

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Constants are the values in a canister's module.
type Constants struct {
	// Integers are the constants in its code, and Words the short strings in its data segments.
	Integers []int64
	Words    [][]byte
	// SourceIntegers and SourceStrings are the constants in the source of a built Go package. They are preferred.
	SourceIntegers []int64
	SourceStrings  []string
	// Hints is nil unless the module is a Go package.
	Hints *hints.Hints
}

// SetConstants sets the constants from which the arguments for the named canister take values.
func (v *Generator) SetConstants(canister string, c Constants) { v.constants[canister] = c }

const (
	maxLearned = 256
	// ownPercent is the share of a Go package's own constants among those that are taken from its module.
	ownPercent = 85
)

// Learn adds an encoded argument to those from which values are taken in any sequence, such as one that has reached
// new code.
func (v *Generator) Learn(message []byte) {
	if len(message) > value.MaxMessageBytes || slices.ContainsFunc(v.learned,
		func(m []byte) bool { return bytes.Equal(m, message) }) {
		return
	}
	if v.learned = append(v.learned, message); len(v.learned) > maxLearned {
		v.learned = v.learned[1:]
	}
}

// boundaries lists the bit widths at which integer types, and Motoko's integer representations, overflow.
var boundaries = [...]uint{7, 8, 15, 16, 30, 31, 32, 53, 62, 63, 64, 127, 128}

// roundNumbers lists round numbers that programmers often use as amounts and limits.
var roundNumbers = [...]int64{10, 20, 50, 100, 128, 200, 250, 500, 1000, 1024, 10_000, 100_000, 1e6, 1e8, 1e9, 1e12,
	1e18}
