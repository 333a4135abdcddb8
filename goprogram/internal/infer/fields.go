package infer

import (
	"cmp"
	"go/types"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// These methods of shapeBuilder (shape.go) describe a decoded struct: which of its fields one kind of command needs,
// and their names or numbers in JSON, gob and protobuf.

// structShape returns the shape of a struct, with the fields that this kind of command reads.
func (b shapeBuilder) structShape(t types.Type, p *inputPath) *command.Shape {
	u := t.Underlying().(*types.Struct)

	// If no field seems to be read, the walk has probably lost the value. A type's own decoder may read any field.
	isRead := func(f *types.Var) bool { return b.facts.accessed[p.field(f)] }
	hasDecoder := gotypes.Method(t, "UnmarshalJSON") != nil
	b.readsAll = b.readsAll || b.facts.incomplete || hasDecoder || !slices.ContainsFunc(slices.Collect(u.Fields()),
		isRead)

	s := &command.Shape{Kind: command.Struct, Name: typeName(t)}
	if b.format == command.MessagePack {
		s.Fields = b.msgpackFields(u, p)
		return s
	}

	var promoted []command.Field
	for i := range u.NumFields() {
		f, tag := u.Field(i), reflect.StructTag(u.Tag(i))
		at := p.field(f)
		if !b.readsAll && (!isRead(f) || b.bindings[at].absent) {
			continue
		}

		if b.isPromoting(f, tag) {
			if inner := b.shapeOf(pointee(f.Type()), at, f); inner != nil {
				promoted = append(promoted, inner.Fields...)
			}
		} else if field, ok := b.field(f, tag, at); ok {
			s.Fields = append(s.Fields, field)
		}
	}

	// An outer field hides one of an embedded struct.
	for _, f := range slices.Backward(promoted) {
		if !slices.ContainsFunc(s.Fields, func(outer command.Field) bool { return outer.Wire == f.Wire }) {
			s.Fields = slices.Insert(s.Fields, 0, f)
		}
	}
	return s
}

// isPromoting reports whether JSON has the fields of the embedded struct f in the outer object.
func (b shapeBuilder) isPromoting(f *types.Var, tag reflect.StructTag) bool {
	name, _, _ := strings.Cut(tag.Get("json"), ",")
	return b.format == command.JSON && f.Embedded() && gotypes.IsStruct(pointee(f.Type())) && name == ""
}

// field returns a field of a struct, and reports whether the format has it.
func (b shapeBuilder) field(f *types.Var, tag reflect.StructTag, at *inputPath) (_ command.Field, ok bool) {
	if !f.Exported() || b.bindings[at].absent {
		return command.Field{}, false
	}
	if b.format == command.Protobuf {
		return b.protobufField(f, tag, at)
	}

	field := command.Field{Name: f.Name(), Wire: f.Name(), Shape: b.shapeOf(f.Type(), at, f)}
	omitsEmpty := b.format == command.Gob && elemOf(f.Type()) != nil // but it sends an empty map
	if b.format == command.JSON {
		options := strings.Split(tag.Get("json"), ",")
		omitsEmpty = slices.Contains(options[1:], "omitempty")
		field.Wire = cmp.Or(options[0], f.Name())
		field.Quoted = slices.Contains(options[1:], "string") && gotypes.IsBasicWith(pointee(f.Type()), ^0)
	}
	if !isAny(f.Type()) { // an assertion fails for null
		field.Shape = nilable(field.Shape, omitsEmpty)
	}
	return field, field.Shape != nil && (b.format != command.JSON || tag.Get("json") != "-")
}

// nilable returns the shape of a field whose type has the shape s, which may be nil. A program can tell an empty slice
// or map from an absent one, so such a field becomes a Pointer, which may be absent. With omitsEmpty it does not, since
// the server's encoder never sends an empty one.
func nilable(s *command.Shape, omitsEmpty bool) *command.Shape {
	if s == nil || omitsEmpty {
		return s
	}
	if s.Kind == command.Map || s.Kind == command.List && s.Len == 0 {
		return &command.Shape{Kind: command.Pointer, Elem: s}
	}
	return s
}

// protobufField returns a field of a protobuf message, and reports whether its tags describe a supported encoding.
func (b shapeBuilder) protobufField(f *types.Var, tag reflect.StructTag, at *inputPath) (field command.Field, ok bool) {
	if tag.Get("protobuf_oneof") != "" {
		choice := b.oneof(f.Type(), at)
		return command.Field{Name: f.Name(), Shape: choice}, choice.Fields != nil
	}

	field = command.Field{Name: f.Name(), Shape: b.shapeOf(f.Type(), at, f)}
	if field.Shape == nil || !readTag(&field, tag.Get("protobuf")) {
		return field, false
	}
	if field.Shape.Kind == command.Map {
		entry := field.Shape.Elem.Fields
		return field, readTag(&entry[0], tag.Get("protobuf_key")) && readTag(&entry[1], tag.Get("protobuf_val"))
	}
	return field, true
}

// readTag sets a field's encoding and number from a tag such as "varint,1,opt,name=id", and reports whether it could.
func readTag(f *command.Field, tag string) bool {
	options := strings.Split(tag, ",")
	if len(options) < 2 || options[0] == "group" {
		return false
	}

	number, err := strconv.Atoi(options[1])
	f.Encoding, f.Number = options[0], number
	return err == nil
}

// oneof returns the Choice for the protobuf oneof of the type t. Each case is a wrapper struct with one field.
func (b shapeBuilder) oneof(t types.Type, at *inputPath) *command.Shape {
	b.readsAll = true
	choice := &command.Shape{Kind: command.Choice}
	for _, wrapper := range b.OneofCases(t) {
		s := wrapper.Underlying().(*types.Struct)

		// caseShape may call the function once for each kind of command in the case. The fields differ only in their
		// shapes, so the last one supplies the name and the number.
		var field command.Field
		shape := b.caseShape(at.caseOf(wrapper), func(b shapeBuilder, p *inputPath) *command.Shape {
			kind, ok := b.protobufField(s.Field(0), reflect.StructTag(s.Tag(0)), p.field(s.Field(0)))
			if !ok {
				return nil
			}
			field = kind
			field.Shape.Required = field.Shape.Kind == command.Pointer
			return field.Shape
		})

		if shape != nil {
			field.Shape = shape
			choice.Fields = append(choice.Fields, field)
		}
	}
	return choice
}

// isOneof reports whether t is named like the generated interface of a oneof, such as isCommand_Op.
func isOneof(t types.Type) bool { return types.IsInterface(t) && strings.HasPrefix(typeName(t), "is") }
