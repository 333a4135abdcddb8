package generate

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Constants is the fuzzer's dictionary for one canister: the values in its module, which arguments are likely to need.
type Constants struct {
	// Integers are the constants in the module's code.
	Integers []int64
	// Words are the short strings in the module's data segments.
	Words [][]byte
	// SourceIntegers are the integers in the source of a Go package. They are preferred to Integers.
	SourceIntegers []int64
	// SourceStrings are the strings in the source of a Go package. They are preferred to Words.
	SourceStrings []string
	// Hints has the constants that belong to each type. It is nil unless the module is a Go package.
	Hints *hints.Hints
}

// SetConstants sets the constants from which the arguments for the named canister take values.
func (v *Generator) SetConstants(canister string, c Constants) { v.constants[canister] = c }

const (
	// maxLearned limits the arguments that Learn keeps. The oldest is dropped first.
	maxLearned = 256
	// sourcePercent is the percentage of a Go package's dictionary values that come from its source and not its binary.
	sourcePercent = 85
)

// Learn keeps an encoded argument as a source of values for all later sequences, such as an argument that has reached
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
