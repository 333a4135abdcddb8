package infer

import (
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// A form has about maxShapes shapes at most, and a recursive type occurs maxNesting times within itself.
const maxShapes, maxNesting = 2000, 2

// builder derives the shapes of one case. Its methods return nil for a type that a format cannot carry.
type builder struct {
	*analysis
	*kindCase
	format  command.Format
	dialect dialect
	// whole is set within a value of which every field may be read.
	whole bool
	// isMixed is set within a list whose elements have several kinds, and so must have one type on the wire.
	isMixed bool
	// outer has the named types around the current one.
	outer []types.Type
	room  *int
}

// argument returns the shape of a parameter, or of a part of one that is not within an encoding.
func (b builder) argument(p *place) *command.Shape { return b.argumentAs(p.typ, p) }

func (b builder) argumentAs(t types.Type, p *place) *command.Shape {
	if !p.shaped || b.IsJSONValue(t) {
		return &command.Shape{Kind: command.Declared}
	}
	if isBytes(t) || gotypes.IsBasicWith(t, types.IsInteger) {
		return b.scalar(t, p, nil)
	}

	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return &command.Shape{Kind: command.Pointer, Required: true, Elem: b.argumentAs(u.Elem(), p)}
	case *types.Struct:
		s := &command.Shape{Kind: command.Struct, Name: typeName(t)}
		for _, f := range gotypes.SentFields(u) {
			s.Fields = append(s.Fields,
				command.Field{Name: f.Name(), Wire: codec.SnakeCase(f.Name()), Shape: b.argument(p.field(f))})
		}
		return s
	}

	item := p.elem(elemOf(t))
	return &command.Shape{Kind: command.List, Elem: b.element(item, builder.argument)}
}

// element returns the shape of a list's elements, which may be commands of several kinds.
func (b builder) element(p *place, shape func(builder, *place) *command.Shape) *command.Shape {
	start := &kindCase{bindings: b.bindings, facts: b.facts}
	cases := slices.DeleteFunc(b.split(start, p), func(c *kindCase) bool { return c.other })
	if len(cases) == 0 || cases[0] == start {
		return shape(b, p)
	}

	// On the wire, all elements have one type.
	either := &command.Shape{Kind: command.Either}
	b.isMixed = true
	for _, c := range cases {
		b.kindCase, b.whole = c, true
		if s := shape(b, p); s != nil {
			either.Fields = append(either.Fields, command.Field{Name: strings.Join(c.names, "_"), Shape: s})
		}
	}
	if either.Fields == nil {
		return nil
	}
	return either
}

// value returns the shape of a decoded value.
func (b builder) value(p *place) *command.Shape { return b.valueAs(p.typ, p, nil) }

// valueAs returns the shape for the type t at p. field is the struct's field that has it, or nil.
func (b builder) valueAs(t types.Type, p *place, field *types.Var) *command.Shape {
	t = types.Unalias(t)
	b.whole = b.whole || b.facts.whole[p]
	*b.room--

	if !b.descend(t) {
		return nil
	}
	if s, isSpecial := b.special(t, p); isSpecial {
		return s
	}
	if b.format == command.JSON && p.shaped && isUntyped(t) {
		return b.payload(t, p)
	}
	return b.structure(t, p, field)
}

// structure is like valueAs, but follows only the declaration of t.
func (b builder) structure(t types.Type, p *place, field *types.Var) *command.Shape {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return b.pointer(b.valueAs(pointee(t), p, field), p)
	case *types.Map:
		return b.mapShape(u, p)
	case *types.Struct:
		return b.structShape(t, p)
	case *types.Interface:
		return b.interfaceShape(t, p)
	}
	if elem := elemOf(t); elem != nil && !isByte(elem) {
		return b.list(t, p.elem(elem))
	}
	return b.scalar(t, p, field)
}

// descend adds t to the types around the current one. It reports false where a recursive or large type is cut off.
func (b *builder) descend(t types.Type) bool {
	if _, isNamed := t.(*types.Named); !isNamed {
		return true
	}

	same := func(outer types.Type) bool { return types.Identical(outer, t) }
	nesting := len(b.outer) - len(slices.DeleteFunc(slices.Clone(b.outer), same))
	if nesting >= maxNesting || nesting > 0 && *b.room < maxShapes/2 || *b.room < 0 {
		return false
	}
	b.outer = append(slices.Clip(b.outer), t)
	return true
}

func (b builder) pointer(elem *command.Shape, p *place) *command.Shape {
	if elem == nil || elem.Kind == command.Pointer { // a payload may be optional itself
		return elem
	}

	// A kind needs its selector, and the struct that only it reads.
	isPayload := len(b.kindCase.names) > 0 && elem.Kind == command.Struct && !b.whole && b.isOnlyPointer(p)
	required := elem.Fixed != nil || elem.Kind == command.Encoded || b.bindings[p].present || b.fixesWithin(p)
	return &command.Shape{Kind: command.Pointer, Elem: elem, Required: required || isPayload}
}

// isOnlyPointer reports whether p is the only pointer that is read in an envelope: a command whose kind is fixed.
func (b builder) isOnlyPointer(p *place) bool {
	if p.parent == nil || !b.fixesWithin(p.parent) {
		return false
	}
	for _, sibling := range p.parent.children {
		if sibling != p && b.facts.touched[sibling] && pointsToStruct(sibling.typ) {
			return false
		}
	}
	return true
}

// fixesWithin reports whether the case binds a place below p to a constant.
func (b builder) fixesWithin(p *place) bool {
	for bound, to := range b.bindings {
		for above := bound.parent; above != nil && !to.other && !to.absent; above = above.parent {
			if above == p {
				return true
			}
		}
	}
	return false
}

func (b builder) list(t types.Type, item *place) *command.Shape {
	s := &command.Shape{Kind: command.List, Len: arrayLength(t), Elem: b.element(item, builder.value)}
	if s.Elem == nil || s.Len < 0 {
		return nil
	}

	// Neither gob nor protobuf has nil elements.
	s.Elem.Required = s.Elem.Kind == command.Pointer
	return s
}

// arrayLength returns 0 for a slice, and -1 for an array that a command cannot have.
func arrayLength(t types.Type) int {
	array, ok := t.Underlying().(*types.Array)
	switch {
	case !ok:
		return 0
	case array.Len() == 0 || array.Len() > command.MaxArray:
		return -1
	}
	return int(array.Len())
}

func (b builder) mapShape(m *types.Map, p *place) *command.Shape {
	b.whole = true
	key, elem := b.value(p.child("key", m.Key())), b.value(p.child("value", m.Elem()))
	if key == nil || elem == nil {
		return nil
	}

	elem.Required = elem.Kind == command.Pointer
	entry := &command.Shape{Kind: command.Struct, Fields: []command.Field{{Name: "Key", Shape: key},
		{Name: "Value", Shape: elem}}}
	return &command.Shape{Kind: command.Map, Elem: entry}
}

// interfaceShape returns the shape of an interface other than a oneof.
func (b builder) interfaceShape(t types.Type, p *place) *command.Shape {
	methods := t.Underlying().(*types.Interface)
	if b.format == command.JSON && methods.NumMethods() == 0 {
		return &command.Shape{Kind: command.String}
	}
	if b.format != command.Gob {
		return nil
	}

	b.whole = true
	choice := &command.Shape{Kind: command.Choice}
	for _, r := range b.registered {
		if !types.Implements(r.typ, methods) {
			continue
		}
		if s := b.caseShape(p.caseOf(r.typ), builder.value); s != nil {
			choice.Fields = append(choice.Fields, command.Field{Name: typeName(r.typ), Wire: r.name, Shape: s})
		}
	}

	switch {
	case choice.Fields != nil:
		return choice
	case methods.NumMethods() == 0: // gob registers the basic types itself
		choice.Fields = []command.Field{{Name: "string", Wire: "string", Shape: &command.Shape{Kind: command.String}}}
		return choice
	}
	return nil
}

var basicShapes = map[types.BasicKind]command.Shape{
	types.Bool: {Kind: command.Bool}, types.String: {Kind: command.String},
	types.Float32: {Kind: command.Float, Bits: 32}, types.Float64: {Kind: command.Float, Bits: 64},
	types.Int: {Kind: command.Int, Bits: 64}, types.Uint: {Kind: command.Uint, Bits: 64},
	types.Int8: {Kind: command.Int, Bits: 8}, types.Uint8: {Kind: command.Uint, Bits: 8},
	types.Int16: {Kind: command.Int, Bits: 16}, types.Uint16: {Kind: command.Uint, Bits: 16},
	types.Int32: {Kind: command.Int, Bits: 32}, types.Uint32: {Kind: command.Uint, Bits: 32},
	types.Int64: {Kind: command.Int, Bits: 64}, types.Uint64: {Kind: command.Uint, Bits: 64},
}

// scalar returns the shape of a basic type, or of bytes.
func (b builder) scalar(t types.Type, p *place, field *types.Var) *command.Shape {
	var s command.Shape
	if basic, ok := t.Underlying().(*types.Basic); ok {
		s = basicShapes[basic.Kind()]
	} else if elemOf(t) != nil && arrayLength(t) >= 0 {
		s = command.Shape{Kind: command.Bytes, Len: arrayLength(t)}
	}
	if s.Kind == "" {
		return nil
	}

	if encoded := b.encoded(p, s.Kind); encoded != nil && isBytes(t) {
		return encoded
	}
	s.Samples = b.facts.samples[p]
	if to, isBound := b.bindings[p]; isBound && to.constant.value != nil && !to.other {
		s.Fixed = &command.Constant{Name: to.constant.name, Value: to.constant.text()}
	} else if s.Kind == command.String || s.Kind == command.Int || s.Kind == command.Uint {
		for _, c := range b.usualValues(t, p, field) {
			s.Constants = append(s.Constants, command.Constant{Name: c.name, Value: c.text()})
		}
	}
	return &s
}

// usualValues returns the constants of an enumeration, or else those that the program compares a value with, and those
// of the enumeration that it converts the value to.
func (b builder) usualValues(t types.Type, p *place, field *types.Var) []constant {
	if declared := enumeration(t); declared != nil {
		return declared
	}

	var all, converted *comparison
	if to := b.conversions[field]; to != nil {
		converted = &comparison{constants: enumeration(to), dispatches: true}
	}
	for _, c := range []*comparison{b.facts.compared[p], b.compared[field], converted} {
		for i := 0; c != nil && i < len(c.constants); i++ {
			if k := c.constants[i]; k.text() != "" && fits(k, t) {
				all = all.with(k, c.dispatches)
			}
		}
	}

	// A number that is only tested with == is mostly an amount or an ID.
	if all == nil || !all.dispatches && !gotypes.IsBasicWith(t, types.IsString) {
		return nil
	}
	return all.constants
}
