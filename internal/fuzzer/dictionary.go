package fuzzer

import (
	"bytes"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/gopackage"
)

// dictionary holds interesting values that are independent of any sequence, such as a module's constants.
type dictionary struct {
	// constants holds the integer constants in each canister's code, and words the short strings in its data segments.
	// Both are keyed by canister name.
	constants map[string][]int64
	words     map[string][][]byte
	// own holds the constants in the source of each canister that is a built Go package. They are preferred.
	own map[string]gopackage.Constants
	// amounts and durations are the round constants of all modules (see roundConstants).
	amounts   []int64
	durations []time.Duration
	// learned holds encoded arguments to take values from: those in the configuration, and those that the solver
	// (solve.go) found to reach new code.
	learned [][]byte
	// accepting caches the results of payable.
	accepting map[*canister.Module]bool
}

const (
	maxLearned = 256
	maxWords   = 4096
	// ownPercent is the share of a Go package's own constants among those that are taken from its module.
	ownPercent = 85
)

func newDictionary() dictionary {
	return dictionary{constants: map[string][]int64{}, words: map[string][][]byte{},
		own: map[string]gopackage.Constants{}, accepting: map[*canister.Module]bool{}}
}

func (d *dictionary) learn(message []byte) {
	if len(message) > maxHarvestBytes || slices.ContainsFunc(d.learned,
		func(m []byte) bool { return bytes.Equal(m, message) }) {
		return
	}
	if d.learned = append(d.learned, message); len(d.learned) > maxLearned {
		d.learned = d.learned[1:]
	}
}

// boundaries lists the bit widths at which integer types, and Motoko's integer representations, overflow.
var boundaries = [...]uint{7, 8, 15, 16, 30, 31, 32, 53, 62, 63, 64, 127, 128}

// roundNumbers lists round numbers that programmers often use as amounts and limits.
var roundNumbers = [...]int64{10, 20, 50, 100, 128, 200, 250, 500, 1000, 1024, 10_000, 100_000, 1e6, 1e8, 1e9, 1e12,
	1e18}
