package infer

import (
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

const (
	// maxShapes is roughly the largest number of shapes in one form.
	maxShapes = 2000
	// maxNesting limits how many levels of a recursive type a form has.
	maxNesting = 2
)

// shapeBuilder derives the shapes of one kind of command, from Go types and from the facts of its walk. A shape
// (command.Shape) tells a generator how a value is encoded, and which of its parts are fixed.
//
// Its methods return nil for a type that the format cannot carry. They take the builder by value, so a change of its
// fields holds only for the values within the current one.
type shapeBuilder struct {
	*analysis
	*kindCase
	// format is the encoding around the current value, or "" outside of any.
	format command.Format
	// dialect is set if that format is MessagePack.
	dialect dialect
	// readsAll is set within a value of which every field may be read.
	readsAll bool
	// isMixed is set within a list whose elements have several kinds, and so must have one type on the wire.
	isMixed bool
	// outer has the named types around the current one.
	outer []types.Type
	// budget counts down from maxShapes. All copies of the builder share it.
	budget *int
}

// argumentShape returns the shape of a parameter, or of a part of one that is not within an encoding.
func (b shapeBuilder) argumentShape(p *inputPath) *command.Shape { return b.argumentShapeOf(p.typ, p) }

// argumentShapeOf is like argumentShape, for the type t. A part that holds no command keeps its declared type.
func (b shapeBuilder) argumentShapeOf(t types.Type, p *inputPath) *command.Shape {
	if !p.needsShape || b.IsJSONValue(t) {
		return &command.Shape{Kind: command.Declared}
	}
	if isBytes(t) || gotypes.IsBasicWith(t, types.IsInteger) {
		return b.scalarShape(t, p, nil)
	}

	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return &command.Shape{Kind: command.Pointer, Required: true, Elem: b.argumentShapeOf(u.Elem(), p)}
	case *types.Struct:
		s := &command.Shape{Kind: command.Struct, Name: typeName(t)}
		for _, f := range gotypes.SentFields(u) {
			s.Fields = append(s.Fields,
				command.Field{Name: f.Name(), Wire: codec.SnakeCase(f.Name()), Shape: b.argumentShape(p.field(f))})
		}
		return s
	}

	item := p.elem(elemOf(t))
	return &command.Shape{Kind: command.List, Elem: b.elementShape(item, shapeBuilder.argumentShape)}
}

// elementShape returns the shape of a list's elements at p. They may be commands of several kinds, as in a batch, so it
// splits them, and calls shape for each kind.
func (b shapeBuilder) elementShape(p *inputPath, shape func(shapeBuilder, *inputPath) *command.Shape) *command.Shape {
	start := &kindCase{bindings: b.bindings, facts: b.facts}
	cases := slices.DeleteFunc(b.split(start, p), func(c *kindCase) bool { return c.other })
	if len(cases) == 0 || cases[0] == start {
		return shape(b, p)
	}

	// On the wire, all elements have one type, so each kind keeps all fields.
	either := &command.Shape{Kind: command.Either}
	b.isMixed = true
	for _, c := range cases {
		b.kindCase = c
		b.readsAll = true
		if s := shape(b, p); s != nil {
			either.Fields = append(either.Fields, command.Field{Name: strings.Join(c.names, "_"), Shape: s})
		}
	}
	if either.Fields == nil {
		return nil
	}
	return either
}

// shapeAt returns the shape of the decoded value at p.
func (b shapeBuilder) shapeAt(p *inputPath) *command.Shape { return b.shapeOf(p.typ, p, nil) }

// shapeOf returns the shape for the type t at p. field is the struct's field that has it, or nil.
func (b shapeBuilder) shapeOf(t types.Type, p *inputPath, field *types.Var) *command.Shape {
	t = types.Unalias(t)
	b.readsAll = b.readsAll || b.facts.escaped[p]
	*b.budget--

	if !b.descend(t) {
		return nil
	}
	if s, isSpecial := b.customShape(t, p); isSpecial {
		return s
	}
	if b.format == command.JSON && p.needsShape && isUntyped(t) {
		return b.untypedShape(t, p)
	}
	return b.structuralShape(t, p, field)
}

// structuralShape is like shapeOf, but follows only the declaration of t.
func (b shapeBuilder) structuralShape(t types.Type, p *inputPath, field *types.Var) *command.Shape {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return b.pointerShape(b.shapeOf(pointee(t), p, field), p)
	case *types.Map:
		return b.mapShape(u, p)
	case *types.Struct:
		return b.structShape(t, p)
	case *types.Interface:
		return b.interfaceShape(t, p)
	}
	if elem := elemOf(t); elem != nil && !isByte(elem) {
		return b.listShape(t, p.elem(elem))
	}
	return b.scalarShape(t, p, field)
}

// descend adds t to the types around the current one. It reports false where a recursive or large type is cut off.
// Recursion ends when half of the budget is spent, which leaves the rest for other types.
func (b *shapeBuilder) descend(t types.Type) bool {
	if _, isNamed := t.(*types.Named); !isNamed {
		return true
	}

	same := func(outer types.Type) bool { return types.Identical(outer, t) }
	nesting := len(b.outer) - len(slices.DeleteFunc(slices.Clone(b.outer), same))
	if nesting >= maxNesting || (nesting > 0 && *b.budget < maxShapes/2) || *b.budget < 0 {
		return false
	}
	b.outer = append(slices.Clip(b.outer), t)
	return true
}

// pointerShape returns the shape of the pointer at p, whose target has the shape elem.
func (b shapeBuilder) pointerShape(elem *command.Shape, p *inputPath) *command.Shape {
	if elem == nil || elem.Kind == command.Pointer { // a payload may be optional itself
		return elem
	}

	// The pointer must not be nil if it leads to the value that selects the kind, or to an encoding. Nor must the only
	// struct that this kind reads.
	isPayload := len(b.kindCase.names) > 0 && elem.Kind == command.Struct && !b.readsAll && b.isOnlyPointer(p)
	required := elem.Fixed != nil || elem.Kind == command.Encoded || b.bindings[p].present || b.bindsBelow(p)
	return &command.Shape{Kind: command.Pointer, Elem: elem, Required: required || isPayload}
}

// isOnlyPointer reports whether p is the only pointer to a struct that is read in an envelope, which is a struct whose
// kind is bound.
func (b shapeBuilder) isOnlyPointer(p *inputPath) bool {
	if p.parent == nil || !b.bindsBelow(p.parent) {
		return false
	}
	for _, sibling := range p.parent.children {
		if sibling != p && b.facts.accessed[sibling] && pointsToStruct(sibling.typ) {
			return false
		}
	}
	return true
}

// bindsBelow reports whether this kind of command binds a path below p to a constant, or to a pointer that is present.
func (b shapeBuilder) bindsBelow(p *inputPath) bool {
	for bound, to := range b.bindings {
		for above := bound.parent; above != nil && !to.other && !to.absent; above = above.parent {
			if above == p {
				return true
			}
		}
	}
	return false
}

func (b shapeBuilder) listShape(t types.Type, item *inputPath) *command.Shape {
	s := &command.Shape{Kind: command.List, Len: arrayLength(t), Elem: b.elementShape(item, shapeBuilder.shapeAt)}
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

// mapShape returns the shape of a map. A walk does not follow its keys and values, so all their fields count as read.
func (b shapeBuilder) mapShape(m *types.Map, p *inputPath) *command.Shape {
	b.readsAll = true
	key, elem := b.shapeAt(p.child("key", m.Key())), b.shapeAt(p.child("value", m.Elem()))
	if key == nil || elem == nil {
		return nil
	}

	elem.Required = elem.Kind == command.Pointer
	entry := &command.Shape{Kind: command.Struct, Fields: []command.Field{{Name: "Key", Shape: key},
		{Name: "Value", Shape: elem}}}
	return &command.Shape{Kind: command.Map, Elem: entry}
}

// interfaceShape returns the shape of an interface other than a oneof. In JSON an empty interface gets a string, and in
// gob an interface is a choice among the registered types.
func (b shapeBuilder) interfaceShape(t types.Type, p *inputPath) *command.Shape {
	methods := t.Underlying().(*types.Interface)
	if b.format == command.JSON && methods.NumMethods() == 0 {
		return &command.Shape{Kind: command.String}
	}
	if b.format != command.Gob {
		return nil
	}

	b.readsAll = true
	choice := &command.Shape{Kind: command.Choice}
	for _, r := range b.registered {
		if !types.Implements(r.typ, methods) {
			continue
		}
		if s := b.caseShape(p.caseOf(r.typ), shapeBuilder.shapeAt); s != nil {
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

// scalarShape returns the shape of a basic type, or of bytes.
func (b shapeBuilder) scalarShape(t types.Type, p *inputPath, field *types.Var) *command.Shape {
	var s command.Shape
	if basic, ok := t.Underlying().(*types.Basic); ok {
		s = basicShapes[basic.Kind()]
	} else if elemOf(t) != nil && arrayLength(t) >= 0 {
		s = command.Shape{Kind: command.Bytes, Len: arrayLength(t)}
	}
	if s.Kind == "" {
		return nil
	}

	if encoded := b.encodedShape(p, s.Kind); encoded != nil && isBytes(t) {
		return encoded
	}

	// A value that selects the kind is fixed. Any other gets hints for the generator.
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

// usualValues returns the constants that a generator should prefer for the value at p. If t is an enumeration, those
// are its constants. Otherwise they are the constants that the program compares the value with, and those of an
// enumeration that it converts the value to.
func (b shapeBuilder) usualValues(t types.Type, p *inputPath, field *types.Var) []constant {
	if declared := enumeration(t); declared != nil {
		return declared
	}

	var all, converted *comparison
	if to := b.conversions[field]; to != nil {
		converted = &comparison{constants: enumeration(to), dispatches: true}
	}
	for _, c := range []*comparison{b.facts.compared[p], b.fieldComparisons[field], converted} {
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
