package infer

import (
	goconstant "go/constant"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// encoded returns the shape of the bytes at p, if the case decodes them or fixes their first bytes, and otherwise nil.
func (b builder) encoded(p *place, carrier command.Kind) *command.Shape {
	decoded := b.facts.decodedFrom(p)
	if len(decoded) == 0 {
		return b.verbatim(p, carrier)
	}

	// The fields of a payload count for themselves, unless its bytes are kept too.
	b.whole, b.isMixed = false, false
	for above := p; above != nil; above = above.parent {
		b.whole = b.whole || b.facts.whole[above]
	}

	either := &command.Shape{Kind: command.Either}
	for len(decoded) > 0 {
		var s *command.Shape
		if s, decoded = b.stream(decoded); s != nil {
			s.Carrier = carrier
			either.Fields = append(either.Fields, command.Field{Shape: s})
		}
	}
	switch len(either.Fields) {
	case 0:
		return nil
	case 1:
		return either.Fields[0].Shape
	}
	return either
}

// stream returns the Encoded shape for the first of the decoded values and those that can share its bytes, and then the
// other values.
func (b builder) stream(decoded []*place) (s *command.Shape, rest []*place) {
	first := decoded[0]
	b.format, b.dialect = first.decoding.format, first.decoding.dialect
	s = &command.Shape{Kind: command.Encoded, Format: b.format}
	s.Prefix, s.PrefixName = b.prefix(first.parent, first.decoding.offset)
	if b.format == command.MessagePack {
		s.Flags = b.flags(first.parent, s.Prefix)
	}

	hasKeys := b.format == command.JSON || b.format == command.MessagePack
	for _, d := range decoded {
		how, shape := d.decoding, b.value(d)
		switch n := len(s.Fields); {
		case shape == nil:
		case how.format != b.format || how.offset != first.decoding.offset:
			rest = append(rest, d)
		case n == 0 || how.index >= n && b.format != command.Protobuf:
			s.Fields = append(s.Fields, command.Field{Shape: shape})
		case hasKeys && shape.Kind == command.Struct && s.Fields[n-1].Shape.Kind == command.Struct:
			b.mergeObjects(s.Fields[n-1].Shape, shape)
		default:
			rest = append(rest, d)
		}
	}
	if s.Fields == nil {
		return nil, rest
	}
	return s, rest
}

// mergeObjects adds the members of a second struct that is decoded from the same object or map. Many programs first
// decode only the kind.
func (b builder) mergeObjects(first, second *command.Shape) {
	first.Name = second.Name
	for _, f := range second.Fields {
		sameKey := func(other command.Field) bool {
			return other.Wire == f.Wire || b.format == command.JSON && strings.EqualFold(other.Wire, f.Wire)
		}
		switch i := slices.IndexFunc(first.Fields, sameKey); {
		case i < 0:
			first.Fields = append(first.Fields, f)
		case first.Fields[i].Shape.Fixed == nil:
			first.Fields[i] = f
		}
	}
}

// verbatim returns the shape of a command that has a kind byte and no encoding, or nil if p has no such byte.
func (b builder) verbatim(p *place, carrier command.Kind) *command.Shape {
	length := 0
	for bound := range b.bindings {
		if bound.parent == p && bound.header != nil {
			length = max(length, bound.header.offset+bound.header.width)
		}
	}
	if length == 0 {
		return nil
	}

	s := &command.Shape{Kind: command.Encoded, Format: command.Verbatim, Carrier: carrier}
	s.Prefix, s.PrefixName = b.prefix(p, length)
	if b.facts.whole[p] {
		s.Fields = []command.Field{{Shape: &command.Shape{Kind: command.String}}}
	}
	return s
}

// prefix returns the first bytes at p, and the names of the constants in them. A byte without a binding is 0.
func (b builder) prefix(p *place, length int) (prefix []byte, name string) {
	var bound []*place
	for at := range b.bindings {
		if at.parent == p && at.header != nil && at.header.offset+at.header.width <= length {
			bound = append(bound, at)
		}
	}
	slices.SortFunc(bound, func(x, y *place) int {
		return 8*(x.header.offset-y.header.offset) + x.header.width - y.header.width
	})

	prefix = make([]byte, length)
	var names []string
	for _, at := range bound {
		c, number := b.bindings[at].constant, prefix[at.header.offset:][:at.header.width]
		n, _ := goconstant.Uint64Val(c.value)
		for i := range number {
			number[i] = byte(n >> (8 * i))
		}
		if at.header.bigEndian {
			slices.Reverse(number)
		}
		names = append(names, c.title())
	}
	return prefix, strings.Join(names, " + ")
}

// flags returns the bits of the prefix at p that do not select the kind of command, or nil if there are none.
func (b builder) flags(p *place, prefix []byte) (flags []byte) {
	for at := range b.bindings {
		// A byte that is masked in several ways may seem to have nothing but flags.
		hasFlags := at.parent == p && at.flags != 0 && at.flags != 0xff
		if !hasFlags || at.header.offset >= len(prefix) {
			continue
		}

		if flags == nil {
			flags = make([]byte, len(prefix))
		}
		flags[at.header.offset] = at.flags &^ prefix[at.header.offset]
	}
	return flags
}

// wellKnown returns the kind of a type that every format except protobuf has its own encoding for, or "".
func wellKnown(t types.Type) command.Kind {
	switch gotypes.QualifiedName(t) {
	case "time.Time":
		return command.Time
	case "time.Duration":
		return command.Duration
	}
	return ""
}

// special returns the shape of a type that does not encode as its structure says, and reports whether t is one.
func (b builder) special(t types.Type, p *place) (_ *command.Shape, isSpecial bool) {
	has := func(method string) bool { return gotypes.Hook(t, method) != nil }
	switch kind := wellKnown(t); {
	case b.format == command.Protobuf:
		return nil, false
	case b.format == command.MessagePack:
		return b.msgpackSpecial(t, p)
	case kind != "":
		return &command.Shape{Kind: kind}, true
	case b.format == command.Gob: // the bytes of its own decoder are unknown, and a field may be absent
		return nil, (has("GobDecode") || has("UnmarshalBinary")) && p.decoding == nil
	}

	switch gotypes.QualifiedName(t) {
	case "encoding/json.RawMessage", "encoding/json/jsontext.Value":
		if s := b.encoded(p, command.RawJSON); s != nil {
			return s, true
		}
		return rawJSON(&command.Shape{Kind: command.String}), true
	case "encoding/json.Number", "math/big.Int":
		return &command.Shape{Kind: command.Int, Bits: 64}, true
	}

	switch {
	case has("UnmarshalText") && !(has("UnmarshalJSON") && b.takesOnlyValues(t, p)):
		return b.parsed(t, p, gotypes.Method(t, "UnmarshalText")), true
	case has("UnmarshalJSON") && !hasExportedField(t): // that of a struct with fields mostly adds defaults or checks
		return b.unmarshaled(t, p), true
	}
	return nil, false
}

func hasExportedField(t types.Type) bool {
	return slices.ContainsFunc(gotypes.Fields(t), (*types.Var).Exported)
}

// parsed returns the shape of a type that parses itself from a string.
func (b builder) parsed(t types.Type, p *place, parser *types.Func) *command.Shape {
	// An UnmarshalJSON compares with texts in quotes, or removes those.
	s := &command.Shape{Kind: command.String}
	for _, example := range b.Examples(parser) {
		if example = strings.Trim(example, `"`); example != "" && !strings.Contains(example, `"`) {
			s.Examples = ordered.Add(s.Examples, example)
		}
	}

	to, isBound := b.bindings[p]
	if !isBound || to.other || to.constant.value == nil {
		return s
	}

	// The spelling of an integer's constant is a guess: the longest example that ends its name, as "put" ends OpPut.
	spelling := ""
	if gotypes.IsBasicWith(t, types.IsString) {
		spelling = to.constant.text()
	}
	for _, example := range s.Examples {
		ends := strings.HasSuffix(letters(to.constant.name), letters(example))
		if !gotypes.IsBasicWith(t, types.IsString) && ends && len(letters(example)) > len(letters(spelling)) {
			spelling = example
		}
	}

	if spelling == "" {
		return s
	}
	return &command.Shape{Kind: command.String, Fixed: &command.Constant{Value: spelling}}
}

// letters returns a name in lower case, without separators.
func letters(name string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "", " ", "").Replace(name))
}
