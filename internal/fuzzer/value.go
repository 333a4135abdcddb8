package fuzzer

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// source is a way to generate a value for an argument.
type source uint8

const (
	fromSmall    source = iota // one of a few small values, so that different calls use the same key
	fromEarlier                // a value from an earlier argument or reply
	fromRound                  // a typical amount: a round number, or any number up to a few thousand
	fromBoundary               // the boundary values of types
	fromModule                 // constants of the module, and the time
	fromFresh                  // a random value that is unlikely to have been used before
	sources
)

// Environment is what a Generator knows about the application and its current state.
type Environment struct {
	// Users are the principals of at least four simulated users. The first ones are preferred.
	Users [][]byte
	// Methods holds, for each canister, the names to use in references to functions.
	Methods [][]string
	// Messages returns the arguments and replies so far.
	Messages func() *valueList
	// Now returns the simulated time, in nanoseconds since 1970.
	Now func() int64
	// AnyCanister returns the principal of a random canister.
	AnyCanister func() []byte
}

// Generator generates arguments. One goroutine uses it.
type Generator struct {
	*rand.Rand
	env Environment
	// constants holds the constants of each canister's module, by canister name.
	constants map[string]Constants
	// learned holds encoded arguments to take values from (see learn).
	learned [][]byte
	// weights holds the relative probability of each source of values in the current sequence.
	weights [sources]int
	// callers are the principals that call in the current sequence.
	callers [][]byte
	// canister is the canister for which an argument is being generated. room is how many more values that argument may
	// contain.
	canister string
	room     int
	parts    []candid.Part
	sizes    typeSizes
}

// New returns a Generator that takes all its random numbers from random.
func New(random *rand.Rand, env Environment) *Generator {
	return &Generator{Rand: random, env: env, constants: map[string]Constants{}}
}

// NewMix chooses how often the following arguments take a value from each source.
func (v *Generator) NewMix() {
	v.weights = pick(v, [][sources]int{{60, 40}, {50, 30, 20}, {35, 30, 15, 8, 8, 4}, {35, 30, 15, 8, 8, 4},
		{15, 25, 50, 0, 10}, {20, 25, 5, 45, 5}, {10, 30, 5, 5, 40, 10}})
}

// NewGrowthMix is like NewMix, but favors the values that make a state grow: new keys and large amounts.
func (v *Generator) NewGrowthMix() {
	v.weights = pick(v, [][sources]int{{10, 5, 5, 0, 0, 80}, {10, 5, 5, 0, 0, 80}, {30, 10, 40, 20}, {60, 40}})
}

// Fits reports whether the smallest value of type t fits into an argument.
func (v *Generator) Fits(t *candid.Type) bool { return v.sizes.of(t) < argumentValues }

const (
	// Once an argument has argumentValues values, the rest are the smallest of their types. Options and vectors are
	// empty from the nesting argumentDepth on, and variants have their smallest case from variantDepth on.
	argumentValues = 2000
	argumentDepth  = 5
	variantDepth   = 8
)

// argument returns an argument for a method.
func (v *Generator) argument(m *signature) []byte {
	if len(m.args) > 0 {
		return pick(v, m.args)
	}
	v.canister, v.room = m.canister, argumentValues
	if !m.described {
		return v.untyped()
	}
	out := v.typed(m)
	// Decoders limit the number of values for each byte, which a long vector of nulls or empty records exceeds.
	if v.room < argumentValues/2 && !decodes(out) {
		v.room = 0
		return v.typed(m)
	}
	return out
}

// typed returns an argument of the types that the interface declares for m.
func (v *Generator) typed(m *signature) []byte {
	out := append(make([]byte, 0, len(m.header)+16), m.header...)
	for _, t := range m.types {
		out = v.value(out, t, 0)
	}
	return out
}

var guessedTypes = []*candid.Type{{Kind: candid.Nat}, {Kind: candid.Nat64}, {Kind: candid.Nat32}, {Kind: candid.Text},
	{Kind: candid.Principal}}

// untyped returns an argument for a method without an interface: Candid of a guessed type, integers, or a text.
func (v *Generator) untyped() (out []byte) {
	switch v.IntN(8) {
	case 0:
		return []byte{}
	case 1, 2:
		types := make([]*candid.Type, v.IntN(3))
		for i := range types {
			types[i] = pick(v, guessedTypes)
		}
		out = candid.Header(types)
		for _, t := range types {
			out = v.value(out, t, 0)
		}
		return out
	case 3:
		return v.bytes(classText)
	case 4:
		return v.bytes(classBlob)
	}
	kind := pick(v, []candid.Kind{candid.Nat8, candid.Nat32, candid.Nat32, candid.Nat64, candid.Nat64})
	for range 1 + v.IntN(3) {
		out = candid.AppendInteger(out, kind, v.integer(kind))
	}
	return out
}

// value generates a value of type t, and appends its Candid encoding to out. t must have a value (see noValue).
func (v *Generator) value(out []byte, t *candid.Type, depth int) []byte {
	t = t.Resolved()
	v.room--
	switch c := classOf(t); c {
	case classInteger:
		return candid.AppendInteger(out, t.Kind, v.integer(t.Kind))
	case classText, classBlob:
		return appendContents(out, c, v.textOrBlob(t, c))
	case classPrincipal:
		return appendContents(out, c, v.principal())
	case classDuration:
		return appendDuration(out, v.duration())
	case classTime:
		return appendTime(out, v.time(time.Unix(0, v.env.Now())))
	}
	switch t.Kind {
	case candid.Bool:
		return append(out, byte(v.IntN(2)))
	case candid.Float32:
		return binary.LittleEndian.AppendUint32(out, math.Float32bits(float32(v.float())))
	case candid.Float64:
		return binary.LittleEndian.AppendUint64(out, math.Float64bits(v.float()))
	case candid.Func:
		name := "f"
		if methods := pick(v, v.env.Methods); len(methods) > 0 {
			name = pick(v, methods)
		}
		out = appendContents(append(out, 1), classPrincipal, v.env.AnyCanister())
		return appendContents(out, classText, []byte(name))
	}
	return v.composite(out, t, depth)
}

// textOrBlob generates the contents of a value of type t, whose class is c.
func (v *Generator) textOrBlob(t *candid.Type, c class) (b []byte) {
	if examples := t.GoExamples(); examples != nil {
		b = v.parsedText(examples)
	} else {
		b = v.bytes(c)
	}
	if c == classText && !utf8.Valid(b) { // a module's constants may be any bytes
		return bytes.ToValidUTF8(b, []byte("?"))
	}
	return b
}

func (v *Generator) composite(out []byte, t *candid.Type, depth int) []byte {
	full := depth >= argumentDepth || v.room <= 0
	switch t.Kind {
	case candid.Opt:
		if full || v.sizes.of(t.Elem) == noValue || v.withProbability(v.nullPercent()) {
			return append(out, 0)
		}
		return v.value(append(out, 1), t.Elem, depth+1)
	case candid.Vec:
		n := min(v.length(), v.room, (v.room+argumentValues)/v.sizes.of(t.Elem))
		if full {
			n = 0
		}
		out = binary.AppendUvarint(out, uint64(n))
		for range n {
			out = v.value(out, t.Elem, depth+1)
		}
	case candid.Record:
		for _, f := range t.Fields {
			out = v.value(out, f.Type, depth+1)
		}
	case candid.Variant:
		i := v.IntN(len(t.Fields))
		if depth >= variantDepth || v.room <= 0 || v.sizes.of(t.Fields[i].Type) == noValue {
			i = v.sizes.smallestCase(t)
		}
		return v.value(binary.AppendUvarint(out, uint64(i)), t.Fields[i].Type, depth+1)
	}
	return out
}

// nullPercent returns the percentage of optional values that are null. It is higher in a sequence without boundary
// values, since most optional fields of real interfaces only add ways for a call to fail.
func (v *Generator) nullPercent() int {
	if v.weights[fromBoundary] == 0 {
		return 80
	}
	return 50
}

func (v *Generator) source() source { return source(max(0, v.weighted(v.weights[:]))) }

// length returns a random length for a generated vector.
func (v *Generator) length() int {
	if v.source() == fromBoundary && v.withProbability(25) {
		return v.logUniform(4, 1100)
	}
	return v.IntN(4)
}

// mutated returns a copy of arg in which one random Candid value is generated anew. If arg has no such value, or the
// arguments of m are prescribed, it returns v.argument(m).
func (v *Generator) mutated(m *signature, arg []byte) []byte {
	parts, err := candid.Parts(nil, arg)
	if err != nil || len(parts) == 0 || len(m.args) > 0 {
		return v.argument(m)
	}
	v.canister, v.room = m.canister, argumentValues
	i := v.IntN(len(parts))
	if isInTime(parts, i) {
		i = parts[i].Parent
	}
	p := parts[i]
	t := declaredType(parts, i, m.types)
	if t != nil && bytes.HasPrefix(arg, m.header) && hasExamples(t, map[*candid.Type]bool{}) {
		p.Type = t
	}
	if v.sizes.of(p.Type) < noValue {
		// The result may exceed a decoder's limits on nesting or on the number of values.
		if changed := slices.Concat(arg[:p.Start], v.value(nil, p.Type, 1), arg[p.End:]); decodes(changed) {
			return changed
		}
	}
	return v.argument(m)
}
