package infer

import (
	"cmp"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// These methods of shapeBuilder (shape.go) describe values in MessagePack. They repeat each library's rules for the
// keys and the order of a struct's fields, so that the program can decode a generated command.

// ownDecoders has the methods with which a type decodes itself, in the order in which a library looks for them.
var ownDecoders = map[library][]string{
	oldCodec:     {"UnmarshalBinary"},
	newCodec:     {"CodecDecodeSelf", "UnmarshalBinary"},
	vmihailenco4: {"DecodeMsgpack", "UnmarshalMsgpack", "UnmarshalBinary"},
	vmihailenco5: {"DecodeMsgpack", "UnmarshalMsgpack", "UnmarshalBinary", "UnmarshalText"},
}

// ownDecoder returns the method that the library calls instead of following the structure of t, or nil.
func (l library) ownDecoder(t types.Type) *types.Func {
	for _, name := range ownDecoders[l] {
		switch fn := gotypes.Hook(t, name); {
		case fn == nil:
		case name == "CodecDecodeSelf" && isFromCodecgen(fn): // it follows the structure
			return nil
		case name == "UnmarshalBinary" && l == newCodec && gotypes.Hook(t, "MarshalBinary") == nil: // it needs both
		default:
			return fn
		}
	}
	return nil
}

// isFromCodecgen reports whether the package of a method has code that codecgen has generated.
func isFromCodecgen(fn *types.Func) bool {
	isHelper := func(name string) bool { return strings.HasPrefix(name, "codecSelfer") }
	return slices.ContainsFunc(fn.Pkg().Scope().Names(), isHelper)
}

// isRawMsgpack reports whether t is codec.Raw or msgpack.RawMessage.
func isRawMsgpack(t types.Type) bool {
	named, ok := t.(*types.Named)
	isRaw := ok && (typeName(t) == "Raw" || typeName(t) == "RawMessage")
	return isRaw && libraryOf(named.Obj().Pkg()) != noLibrary
}

// msgpackCustomShape is customShape for MessagePack: it handles times, empty interfaces, raw messages, and the types
// that decode themselves.
func (b shapeBuilder) msgpackCustomShape(t types.Type, p *inputPath) (_ *command.Shape, isSpecial bool) {
	if kind := wellKnown(t); kind != "" {
		return &command.Shape{Kind: kind, Binary: kind == command.Time && b.dialect.binaryTime}, true
	}

	anything := &command.Shape{Kind: command.String, Any: true}
	if methods, ok := t.Underlying().(*types.Interface); ok && methods.NumMethods() == 0 {
		return anything, true
	}
	if isRawMsgpack(t) {
		undecoded := &command.Shape{Kind: command.Encoded, Format: command.MessagePack,
			Carrier: command.RawMessagePack, Fields: []command.Field{{Shape: anything}}}
		return cmp.Or(b.encodedShape(p, command.RawMessagePack), undecoded), true
	}

	isByteArray := arrayLength(t) > 0 && isByte(elemOf(t))
	switch own := b.dialect.ownDecoder(t); {
	case own == nil, own.Name() == "UnmarshalBinary" && isByteArray: // a UUID or a hash takes its bytes as they are
		return nil, false
	case own.Name() == "UnmarshalText":
		return b.textShape(t, p, own), true
	}
	return nil, true // its bytes are unknown, and a field may be absent
}

// msgpackFields returns the fields of the struct at p that this kind of command reads.
func (b shapeBuilder) msgpackFields(s *types.Struct, p *inputPath) (fields []command.Field) {
	for i, m := range b.dialect.members(s, nil) {
		// A field of an embedded struct escapes or is absent if any struct on the way to it does or is.
		inner, at, isAbsent := b, p, m.hidden
		for _, f := range m.path {
			at = at.field(f)
			inner.readsAll = inner.readsAll || b.facts.escaped[at]
			isAbsent = isAbsent || b.bindings[at].absent
		}
		for _, embedded := range m.path[:len(m.path)-1] {
			isAbsent = isAbsent || !inner.descend(pointee(embedded.Type()))
		}
		if isAbsent || (!inner.readsAll && !b.facts.accessed[at]) {
			continue
		}

		f := m.field()
		if shape := nilable(inner.shapeOf(f.Type(), at, f), m.omitsEmpty); shape != nil {
			fields = append(fields, command.Field{Name: f.Name(), Wire: m.key, Number: i + 1, Shape: shape})
		}
	}
	return fields
}

// member is a field in the encoding of a struct.
type member struct {
	// key is the field's name in the encoding.
	key string
	// path leads to the field through embedded structs.
	path []*types.Var
	// hidden is set if the library writes the field, but cannot set it by its key.
	hidden bool
	// omitsEmpty is the option omitempty of its tag.
	omitsEmpty bool
}

func (m member) field() *types.Var { return m.path[len(m.path)-1] }

// members returns the fields of s in the order that they have if s is encoded as an array. path has the embedded fields
// that lead to s.
func (d dialect) members(s *types.Struct, path []*types.Var) (list []member) {
	for i := range s.NumFields() {
		f, tag := s.Field(i), d.tag(reflect.StructTag(s.Tag(i)))
		if d.ignores(f, tag) || slices.Contains(path, f) { // a struct may embed a pointer to itself
			continue
		}

		m := member{key: cmp.Or(tag[0], f.Name()), path: append(slices.Clip(path), f), hidden: !f.Exported(),
			omitsEmpty: slices.Contains(tag[1:], "omitempty")}

		// Package codec always inlines the fields. The other libraries do so if no key is taken, or if the tag says
		// inline.
		added := []member{m}
		if d.mayInline(f, tag) {
			inner := d.members(pointee(f.Type()).Underlying().(*types.Struct), m.path)
			isTaken := func(m member) bool { return indexOfKey(list, m.key) >= 0 }
			switch {
			case d.isCodec() || !slices.ContainsFunc(inner, isTaken):
				added = inner
			case slices.Contains(tag[1:], "inline"):
				added = slices.DeleteFunc(inner, isTaken)
			}
		}

		for _, m := range added {
			list = d.addMember(list, m)
		}
	}
	return list
}

func indexOfKey(list []member, key string) int {
	return slices.IndexFunc(list, func(m member) bool { return m.key == key && !m.hidden })
}

// addMember appends m to list. If two members have one key, the libraries differ in which of them gets it.
func (d dialect) addMember(list []member, m member) []member {
	switch i := indexOfKey(list, m.key); {
	case i < 0:
	case !d.isCodec(): // the last
		list[i].hidden = true
	case d.library == newCodec && len(m.path) < len(list[i].path): // the outermost
		list = slices.Delete(list, i, i+1)
	default: // the first
		return list
	}
	return append(list, m)
}

// tag returns the name in a field's tag, which may be "", and then its options.
func (d dialect) tag(all reflect.StructTag) []string {
	text := ""
	for key := range strings.FieldsSeq(d.tags) {
		text = cmp.Or(text, all.Get(key))
	}
	return strings.Split(text, ",")
}

// ignores reports whether the library leaves out a field.
func (d dialect) ignores(f *types.Var, tag []string) bool {
	if tag[0] == "-" && (len(tag) == 1 || !d.isCodec()) {
		return true
	}
	if !f.Exported() {
		return d.library == oldCodec || !f.Embedded() || !gotypes.IsStruct(f.Type())
	}
	return gotypes.Is[*types.Signature](f.Type()) && d.library == newCodec
}

// mayInline reports whether the library puts the fields of f into the outer struct, if their keys are free.
func (d dialect) mayInline(f *types.Var, tag []string) bool {
	switch {
	case !f.Embedded() || !gotypes.IsStruct(pointee(f.Type())):
		return false
	case d.library == oldCodec:
		return tag[0] == "" && len(tag) == 1
	case d.library == newCodec:
		return tag[0] == ""
	}
	return !slices.Contains(tag[1:], "noinline") && d.ownDecoder(pointee(f.Type())) == nil
}
