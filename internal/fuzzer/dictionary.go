package fuzzer

import (
	"bytes"
	"encoding/binary"
	"math/big"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/gopackage"
)

// class is a group of Candid types whose values the fuzzer can reuse for one another, such as all integer types.
type class uint8

const (
	classNone class = iota
	classInteger
	classText
	classBlob
	classPrincipal
	classDuration
	classTime
)

func classOf(t *candid.Type) class {
	switch {
	case t.Kind.IsInteger():
		return classInteger
	case t.Kind == candid.Text:
		return classText
	case t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8:
		return classBlob
	case t.Kind == candid.Principal || t.Kind == candid.Service:
		return classPrincipal
	case t.Kind == candid.Record:
		return recordClass(t)
	}
	return classNone
}

// contents returns the bytes of an encoded text, blob or principal, without their length.
func contents(c class, encoded []byte) []byte {
	if c == classPrincipal {
		encoded = encoded[1:]
	}
	_, n := binary.Uvarint(encoded)
	return encoded[n:]
}

// appendContents is the inverse of contents.
func appendContents(out []byte, c class, b []byte) []byte {
	if c == classPrincipal {
		out = append(out, 1)
	}
	return append(binary.AppendUvarint(out, uint64(len(b))), b...)
}

// valueList holds the arguments and replies of a sequence, newest first. It is immutable, so saved states share it.
// Messages are decoded only when a value is needed.
type valueList struct {
	message []byte
	older   *valueList
	length  int
	decoded []fact // set once the message was searched for facts
}

const (
	// maxHarvestBytes bounds the messages whose values are reused.
	maxHarvestBytes = 4096
	// recentMessages is how many of a sequence's newest arguments and replies are searched for values to reuse.
	recentMessages = 48
)

func (l *valueList) withMessage(message []byte) *valueList {
	const noValues, oneBool = 6, "DIDL\x00\x01\x7e"
	isCandid := bytes.HasPrefix(message, []byte("DIDL"))
	if len(message) == 0 || len(message) > maxHarvestBytes ||
		isCandid && (len(message) <= noValues || bytes.HasPrefix(message, []byte(oneBool))) {
		return l
	}
	if l == nil {
		return &valueList{message: message, length: 1}
	}
	return &valueList{message: message, older: l, length: l.length + 1}
}

// at returns message i of the list, where 0 is the newest. i must be less than the list's length.
func (l *valueList) at(i int) []byte {
	for range i {
		l = l.older
	}
	return l.message
}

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

// payable reports whether a module may accept cycles, that is, whether it names a system call that does.
func (d *dictionary) payable(m *canister.Module) bool {
	accepts, known := d.accepting[m]
	if !known {
		accepts = bytes.Contains(m.Program.Binary, []byte("msg_cycles_accept"))
		d.accepting[m] = accepts
	}
	return accepts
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

// read adds the constants and the short texts of m, the first module of a canister.
func (d *dictionary) read(a *app, m *canister.Module) {
	name, tested := a.Name, m.Program
	if a.first != a.last && bytes.Contains(a.Wasm, []byte(gopackage.Metadata)) {
		config := canister.Config{Limits: canister.DefaultLimits(), Rules: fsm.NewestRules}
		if p, err := config.Prepare(a.Wasm); err == nil { // the upgrade reports an error
			tested = p
		}
	}
	d.own[name] = gopackage.ConstantsOf(tested)
	if m.Probes != nil {
		d.constants[name] = m.Probes.Constants
	}
	constants := d.own[name].Integers
	if len(constants) == 0 {
		constants = d.constants[name]
	}
	amounts, durations := roundConstants(constants)
	d.amounts, d.durations = append(d.amounts, amounts...), append(d.durations, durations...)
	for _, segment := range m.Program.Segments {
		data := segment.Bytes[:min(len(segment.Bytes), 1<<20)]
		for word := range bytes.FieldsFuncSeq(data, func(r rune) bool { return r <= ' ' || r > '~' }) {
			if len(word) >= 2 && len(word) <= 40 && len(d.words[name]) < maxWords {
				d.words[name] = append(d.words[name], word)
			}
		}
	}
}

// boundaries lists the bit widths at which integer types, and Motoko's integer representations, overflow.
var boundaries = [...]uint{7, 8, 15, 16, 30, 31, 32, 53, 62, 63, 64, 127, 128}

// roundNumbers lists round numbers that programmers often use as amounts and limits.
var roundNumbers = [...]int64{10, 20, 50, 100, 128, 200, 250, 500, 1000, 1024, 10_000, 100_000, 1e6, 1e8, 1e9, 1e12,
	1e18}

func power(bits uint) *big.Int { return new(big.Int).Lsh(big.NewInt(1), bits) }
