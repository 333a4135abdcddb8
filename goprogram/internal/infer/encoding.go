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

// These methods of shapeBuilder (shape.go) describe bytes that hold an encoding: the header before it, and the values
// that are decoded from it. They also describe the types that have an encoding of their own, such as time.Time.

// encodedShape returns the shape of the bytes at p, if this kind of command decodes them or binds their header.
// Otherwise it returns nil. carrier is the kind of the Go value that holds the bytes, such as a string.
func (b shapeBuilder) encodedShape(p *inputPath, carrier command.Kind) *command.Shape {
	decoded := b.facts.decodedFrom(p)
	if len(decoded) == 0 {
		return b.verbatimShape(p, carrier)
	}

	// The encoded value begins afresh: only its fields that are read count, unless the bytes themselves escape.
	b.readsAll = false
	b.isMixed = false
	for above := p; above != nil; above = above.parent {
		b.readsAll = b.readsAll || b.facts.escaped[above]
	}

	// The program may decode the same bytes in several ways that exclude each other. Each becomes an alternative.
	either := &command.Shape{Kind: command.Either}
	for len(decoded) > 0 {
		var s *command.Shape
		if s, decoded = b.streamShape(decoded); s != nil {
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

// streamShape returns the Encoded shape for the first of the decoded values, together with the values that the same
// bytes can hold too. rest has the other values.
func (b shapeBuilder) streamShape(decoded []*inputPath) (s *command.Shape, rest []*inputPath) {
	first := decoded[0]
	b.format, b.dialect = first.decoding.format, first.decoding.dialect
	s = &command.Shape{Kind: command.Encoded, Format: b.format}
	s.Prefix, s.PrefixName = b.prefix(first.parent, first.decoding.offset)
	if b.format == command.MessagePack {
		s.Flags = b.flags(first.parent, s.Prefix)
	}

	// A later value of the same stream follows the earlier ones. A second struct from the same JSON object or
	// MessagePack map adds its keys to the first.
	hasKeys := b.format == command.JSON || b.format == command.MessagePack
	for _, d := range decoded {
		how, shape := d.decoding, b.shapeAt(d)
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

// mergeObjects adds to first the members of a second struct that is decoded from the same object or map. Many programs
// first decode only the kind, so a member of first with a fixed value stays.
func (b shapeBuilder) mergeObjects(first, second *command.Shape) {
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

// verbatimShape returns the shape of a command that has a header and no encoding after it, or nil if no header of p is
// bound.
func (b shapeBuilder) verbatimShape(p *inputPath, carrier command.Kind) *command.Shape {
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
	if b.facts.escaped[p] {
		s.Fields = []command.Field{{Shape: &command.Shape{Kind: command.String}}}
	}
	return s
}

// prefix returns the first length bytes at p as the bound headers fix them, and the names of their constants. A byte
// without a binding is 0.
func (b shapeBuilder) prefix(p *inputPath, length int) (prefix []byte, name string) {
	var bound []*inputPath
	for at := range b.bindings {
		if at.parent == p && at.header != nil && at.header.offset+at.header.width <= length {
			bound = append(bound, at)
		}
	}

	// The bindings are in a map. Order them by offset, and then by width.
	slices.SortFunc(bound, func(x, y *inputPath) int {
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

// flags returns the bits of the prefix at p that the program masks out before it tests the kind of command, or nil if
// there are none.
func (b shapeBuilder) flags(p *inputPath, prefix []byte) (flags []byte) {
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

// customShape returns the shape of a type that is not encoded as its structure says, and reports whether t is such a
// type. The shape is nil if the encoding is unknown.
func (b shapeBuilder) customShape(t types.Type, p *inputPath) (_ *command.Shape, isSpecial bool) {
	has := func(method string) bool { return gotypes.Hook(t, method) != nil }
	switch kind := wellKnown(t); {
	case b.format == command.Protobuf:
		return nil, false
	case b.format == command.MessagePack:
		return b.msgpackCustomShape(t, p)
	case kind != "":
		return &command.Shape{Kind: kind}, true
	case b.format == command.Gob: // the bytes of its own decoder are unknown, and a field may be absent
		return nil, (has("GobDecode") || has("UnmarshalBinary")) && p.decoding == nil
	}

	switch gotypes.QualifiedName(t) {
	case "encoding/json.RawMessage", "encoding/json/jsontext.Value":
		if s := b.encodedShape(p, command.RawJSON); s != nil {
			return s, true
		}
		return rawJSON(&command.Shape{Kind: command.String}), true
	case "encoding/json.Number", "math/big.Int":
		return &command.Shape{Kind: command.Int, Bits: 64}, true
	}

	switch {
	case has("UnmarshalText") && !(has("UnmarshalJSON") && b.takesNoString(t, p)):
		return b.textShape(t, p, gotypes.Method(t, "UnmarshalText")), true
	case has("UnmarshalJSON") && !hasExportedField(t): // that of a struct with fields mostly adds defaults or checks
		return b.unmarshalerShape(t, p), true
	}
	return nil, false
}

func hasExportedField(t types.Type) bool {
	return slices.ContainsFunc(gotypes.Fields(t), (*types.Var).Exported)
}

// textShape returns the shape of a type that parses itself from a string, with the method parser.
func (b shapeBuilder) textShape(t types.Type, p *inputPath, parser *types.Func) *command.Shape {
	// The examples from an UnmarshalJSON may include the quotes of a JSON string.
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

	// The value selects the kind of command, so its text must be fixed. For an integer's constant that is a guess: the
	// longest example that ends the constant's name, as "put" ends OpPut.
	spelling := ""
	if gotypes.IsBasicWith(t, types.IsString) {
		spelling = to.constant.text()
	}
	for _, example := range s.Examples {
		ends := strings.HasSuffix(normalizeName(to.constant.name), normalizeName(example))
		if !gotypes.IsBasicWith(t, types.IsString) && ends &&
			len(normalizeName(example)) > len(normalizeName(spelling)) {
			spelling = example
		}
	}

	if spelling == "" {
		return s
	}
	return &command.Shape{Kind: command.String, Fixed: &command.Constant{Value: spelling}}
}

// normalizeName returns a name in lower case, without separators.
func normalizeName(name string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "", " ", "").Replace(name))
}
