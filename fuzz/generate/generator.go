package generate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// valueSource is a way to generate a value for an argument. Each sequence has a mix: a weight for each source.
type valueSource uint8

const (
	fromSmall    valueSource = iota // one of a few small values, so that different calls use the same key
	fromEarlier                     // a value from an earlier argument or reply
	fromRound                       // a typical amount: a round number, or any number up to a few thousand
	fromBoundary                    // the boundary values of types
	fromModule                      // constants of the module, and the time
	fromFresh                       // a random value that is unlikely to have been used before
	valueSources
)

// Environment is what a Generator knows about the application and its current state.
type Environment struct {
	// Users are the principals of at least four simulated users. The first ones are preferred.
	Users [][]byte
	// Methods holds, for each canister, the names to use in references to functions.
	Methods [][]string
	// Messages returns the arguments and replies so far.
	Messages func() *value.List
	// Now returns the simulated time, in nanoseconds since 1970.
	Now func() int64
	// AnyCanister returns the principal of a random canister.
	AnyCanister func() []byte
}

// Generator generates random arguments for methods, in Candid. One goroutine uses it.
type Generator struct {
	*rand.Rand
	env Environment
	// constants holds the constants of each canister's module, by canister name.
	constants map[string]Constants
	// learned holds encoded arguments to take values from (see Learn).
	learned [][]byte
	// weights holds the relative probability of each source of values in the current sequence.
	weights [valueSources]int
	// Callers are the principals that call in the current sequence.
	Callers [][]byte
	// Canister is the canister for which an argument is being generated.
	Canister string
	// Room is how many more values that argument may contain.
	Room int
	// parts is a buffer for Earlier.
	parts []candid.Part
	// sizes caches the size of each type's smallest value.
	sizes value.Sizes
}

// New returns a Generator that takes all its random numbers from random.
func New(random *rand.Rand, env Environment) *Generator {
	return &Generator{Rand: random, env: env, constants: map[string]Constants{}}
}

// NewMix chooses how often the following arguments take a value from each source. Each candidate lists its weights in
// the order of the valueSource constants.
func (v *Generator) NewMix() {
	v.weights = Pick(v, [][valueSources]int{{60, 40}, {50, 30, 20}, {35, 30, 15, 8, 8, 4}, {35, 30, 15, 8, 8, 4},
		{15, 25, 50, 0, 10}, {20, 25, 5, 45, 5}, {10, 30, 5, 5, 40, 10}})
}

// NewGrowthMix is like NewMix, but favors the values that make a state grow: new keys and large amounts.
func (v *Generator) NewGrowthMix() {
	v.weights = Pick(v, [][valueSources]int{{10, 5, 5, 0, 0, 80}, {10, 5, 5, 0, 0, 80}, {30, 10, 40, 20}, {60, 40}})
}

// Fits reports whether the smallest value of type t fits into an argument.
func (v *Generator) Fits(t *candid.Type) bool { return v.sizes.Of(t) < MaxValues }

const (
	// MaxValues is the number of values in an argument after which the rest are the smallest of their types.
	MaxValues = 2000
	// MaxDepth is the nesting from which options and vectors are empty.
	MaxDepth = 5
	// variantDepth is the nesting from which variants have their smallest case.
	variantDepth = 8
	// MaxBytes is the longest argument that a cluster accepts by default.
	MaxBytes = 2 << 20
)

// Argument returns an argument for a method: one of its prescribed arguments or samples, or a generated one.
func (v *Generator) Argument(m *value.Signature) []byte {
	if len(m.Args) > 0 {
		return Pick(v, m.Args)
	}
	if len(m.Samples) > 0 && v.WithProbability(50) {
		return Pick(v, m.Samples)
	}

	v.Canister, v.Room = m.Canister, MaxValues
	if !m.Described {
		return v.untypedArgument()
	}

	out := v.typedArgument(m)
	// Decoders limit the number of values for each byte, which a long vector of nulls or empty records exceeds. Without
	// room, the second try gives the smallest argument.
	if v.Room < MaxValues/2 && !value.Decodes(out) || len(out) > MaxBytes {
		v.Room = 0
		return v.typedArgument(m)
	}
	return out
}

// typedArgument returns an argument of the types that the interface declares for m.
func (v *Generator) typedArgument(m *value.Signature) []byte {
	out := append(make([]byte, 0, len(m.Header)+16), m.Header...)
	for _, t := range m.Types {
		out = v.AppendValue(out, t, 0)
	}
	return out
}

var guessedTypes = []*candid.Type{{Kind: candid.Nat}, {Kind: candid.Nat64}, {Kind: candid.Nat32}, {Kind: candid.Text},
	{Kind: candid.Principal}}

// untypedArgument returns an argument for a method without an interface: Candid of a guessed type, integers, or a text.
func (v *Generator) untypedArgument() (out []byte) {
	switch v.IntN(8) {
	case 0:
		return []byte{}
	case 1, 2:
		types := make([]*candid.Type, v.IntN(3))
		for i := range types {
			types[i] = Pick(v, guessedTypes)
		}
		out = candid.Header(types)
		for _, t := range types {
			out = v.AppendValue(out, t, 0)
		}
		return out
	case 3:
		return v.bytes(value.Text)
	case 4:
		return v.bytes(value.Blob)
	}
	kind := Pick(v, []candid.Kind{candid.Nat8, candid.Nat32, candid.Nat32, candid.Nat64, candid.Nat64})
	for range 1 + v.IntN(3) {
		out = candid.AppendInteger(out, kind, v.Integer(kind))
	}
	return out
}

// AppendValue generates a value of type t, and appends its Candid encoding to out. depth is the value's nesting. t must
// have a finite value (see value.NoValue).
func (v *Generator) AppendValue(out []byte, t *candid.Type, depth int) []byte {
	t = t.Resolved()
	v.Room--
	if hinted := v.Hinted(t); hinted != nil {
		return append(out, hinted...)
	}

	switch c := value.ClassOf(t); c {
	case value.Integer:
		return candid.AppendInteger(out, t.Kind, v.Integer(t.Kind))
	case value.Text, value.Blob:
		return value.AppendContents(out, c, v.textOrBlob(t, c))
	case value.Principal:
		return value.AppendContents(out, c, v.Principal())
	case value.Duration:
		return value.AppendDuration(out, v.duration())
	case value.Time:
		return value.AppendTime(out, v.Time())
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
		if methods := Pick(v, v.env.Methods); len(methods) > 0 {
			name = Pick(v, methods)
		}
		out = value.AppendContents(append(out, 1), value.Principal, v.env.AnyCanister())
		return value.AppendContents(out, value.Text, []byte(name))
	}
	return v.appendComposite(out, t, depth)
}

// textOrBlob generates the contents of a value of type t, whose class is c.
func (v *Generator) textOrBlob(t *candid.Type, c value.Class) (b []byte) {
	if examples := t.GoExamples(); examples != nil {
		b = v.parsedText(examples)
	} else {
		b = v.bytes(c)
	}
	if c == value.Text && !utf8.Valid(b) { // a module's constants may be any bytes
		return bytes.ToValidUTF8(b, []byte("?"))
	}
	return v.Fitted(t, b)
}

// appendComposite appends an option, a vector, a record or a variant. For other kinds, such as null, it appends
// nothing.
func (v *Generator) appendComposite(out []byte, t *candid.Type, depth int) []byte {
	full := depth >= MaxDepth || v.Room <= 0
	switch t.Kind {
	case candid.Opt:
		if v.IsNilableList(t) {
			if full || v.WithProbability(nilListPercent) {
				return append(out, 0)
			}
			return v.AppendValue(append(out, 1), t.Elem, depth)
		}
		if full || v.sizes.Of(t.Elem) == value.NoValue || v.WithProbability(v.nullPercent(depth)) {
			return append(out, 0)
		}
		return v.AppendValue(append(out, 1), t.Elem, depth+1)
	case candid.Vec:
		n := min(cmp.Or(v.HintOf(t).Length, v.length()), v.Room, (v.Room+MaxValues)/v.sizes.Of(t.Elem))
		if full {
			n = 0
		}
		out = binary.AppendUvarint(out, uint64(n))
		for range n {
			out = v.AppendValue(out, t.Elem, depth+1)
		}
	case candid.Record:
		if varied := v.Varied(t); varied != nil {
			return append(out, varied...)
		}
		for _, f := range t.Fields {
			out = v.AppendValue(out, f.Type, depth+1)
		}
	case candid.Variant:
		i := v.IntN(len(t.Fields))
		if depth >= variantDepth || v.Room <= 0 || v.sizes.Of(t.Fields[i].Type) == value.NoValue {
			i = v.sizes.SmallestCase(t)
		}
		return v.AppendValue(binary.AppendUvarint(out, uint64(i)), t.Fields[i].Type, depth+1)
	}
	return out
}

// nilListPercent is the percentage of optional slices and maps that are nil.
const nilListPercent = 15

// IsNilableList reports whether t is an optional vector of a Go package, as a slice or a map in a command is. The
// option only tells nil from empty, so it is seldom null, and does not count as a level of nesting.
func (v *Generator) IsNilableList(t *candid.Type) bool {
	return v.IsGoPackage() && t.Kind == candid.Opt && t.Elem.Resolved().Kind == candid.Vec
}

// nullPercent returns the percentage of optional values that are null. It is higher in a sequence without boundary
// values, since most optional fields of real interfaces only add ways for a call to fail. In Go, a pointer is often
// the whole request.
func (v *Generator) nullPercent(depth int) int {
	switch {
	case v.IsGoPackage() && depth == 0:
		return 8
	case v.IsGoPackage():
		return 30
	case v.weights[fromBoundary] == 0:
		return 80
	}
	return 50
}

// pickSource returns a random source, by the weights of the current mix.
func (v *Generator) pickSource() valueSource { return valueSource(max(0, v.Weighted(v.weights[:]))) }

// length returns a random length for a generated vector.
func (v *Generator) length() int {
	if v.pickSource() == fromBoundary && v.WithProbability(25) {
		return v.LogUniform(4, 1100)
	}
	return v.IntN(4)
}

// Mutated returns a copy of arg in which one random Candid value is generated anew. If arg has no such value, or the
// arguments of m are prescribed, it returns v.Argument(m).
func (v *Generator) Mutated(m *value.Signature, arg []byte) []byte {
	parts, err := candid.Parts(nil, arg)
	if err != nil || len(parts) == 0 || len(m.Args) > 0 {
		return v.Argument(m)
	}

	v.Canister, v.Room = m.Canister, MaxValues
	i := v.IntN(len(parts))
	// A time is replaced as a whole.
	if value.IsInTime(parts, i) {
		i = parts[i].Parent
	}

	// The types in a message lack the hints and examples that the interface's types have.
	p := parts[i]
	t := declaredType(parts, i, m.Types)
	if t != nil && bytes.HasPrefix(arg, m.Header) && (v.IsGoPackage() || hasExamples(t, map[*candid.Type]bool{})) {
		p.Type = t
	}

	if v.sizes.Of(p.Type) < value.NoValue {
		// The result may exceed a decoder's limits on nesting or on the number of values.
		changed := slices.Concat(arg[:p.Start], v.AppendValue(nil, p.Type, 1), arg[p.End:])
		if len(changed) <= MaxBytes && value.Decodes(changed) {
			return changed
		}
	}
	return v.Argument(m)
}
