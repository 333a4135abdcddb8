package infer

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// These methods of shapeBuilder (shape.go) describe an untyped JSON payload, such as a field of the type any or
// map[string]any. They derive its shape from the uses that a walk has recorded (payload.go).

// maxStoredKeys limits the keys that an object gets only because the program asserts them elsewhere.
const maxStoredKeys = 16

// untypedShape returns the shape of the JSON value at p, whose type t isUntyped. The shape is a Pointer if this kind of
// command also works without the value.
func (b shapeBuilder) untypedShape(t types.Type, p *inputPath) *command.Shape {
	isMixed := b.isMixed
	b.isMixed = false

	s, isOptional := b.shapeFromUses(t, p)
	switch {
	case s == nil:
		return nil
	case isMixed: // all kinds in the list need one type: raw JSON, which the kinds that do not use it leave out
		isUsed := b.facts.accessed[p] && s.Kind != command.Map && s.Kind != command.List
		return &command.Shape{Kind: command.Pointer, Elem: rawJSON(s), Required: isUsed && !isOptional}
	case isOptional && !p.isView && p.decoding == nil:
		return &command.Shape{Kind: command.Pointer, Elem: s}
	}
	return s
}

// shapeFromUses returns the shape that satisfies the uses of the JSON value at p, and whether the value may be absent.
// Uses as an object are merged, and other uses become alternatives.
func (b shapeBuilder) shapeFromUses(t types.Type, p *inputPath) (_ *command.Shape, isOptional bool) {
	var uses []*command.Shape
	add := func(s *command.Shape) {
		isObject := func(s *command.Shape) bool { return s.Kind == command.Struct }
		switch i := slices.IndexFunc(uses, isObject); {
		case s == nil:
		case i >= 0 && isObject(s):
			b.mergeObjects(uses[i], s)
		default:
			uses = append(uses, s)
		}
	}

	if b.facts.keys[p] != nil {
		add(b.objectShape(p))
	}
	for _, view := range b.facts.asserted[p] {
		add(b.shapeAt(view))
	}
	decoded := b.facts.decodedFrom(p.reencoded())
	for _, d := range decoded {
		add(b.shapeAt(d))
	}
	if uses == nil {
		return b.structuralShape(t, p, nil), false
	}

	// The value is needed if it is decoded again, if an assertion would panic without it, or if it holds the kind.
	isNeeded := len(decoded) > 0 || b.facts.mayPanic[p] || b.bindsBelow(p)
	isOptional = b.isPresenceTested(p) || (!isNeeded && !slices.ContainsFunc(uses, hasRequiredMember))

	// A program that tests for some types may keep a value of any other.
	hasString := slices.ContainsFunc(b.facts.asserted[p], func(view *inputPath) bool { return isBytes(view.typ) })
	if !isNeeded && isAny(t) && !hasString && b.facts.mayEscape(p) {
		uses = append(uses, &command.Shape{Kind: command.String})
	}
	if len(uses) == 1 {
		return uses[0], isOptional
	}

	either := &command.Shape{Kind: command.Either}
	for _, s := range uses {
		either.Fields = append(either.Fields, command.Field{Name: string(s.Kind), Shape: rawJSON(s)})
	}
	return either, isOptional
}

// isPresenceTested reports whether the program tests if the value at p is present, and the kind of command does not
// depend on a part of that value.
func (b shapeBuilder) isPresenceTested(p *inputPath) bool {
	return (b.facts.presenceTested[p] || slices.Contains(b.facts.nilTested, p)) && !b.bindsBelow(p)
}

// hasRequiredMember reports whether s is an object that cannot be empty.
func hasRequiredMember(s *command.Shape) bool {
	return s.Kind == command.Struct && slices.ContainsFunc(s.Fields, func(f command.Field) bool {
		return !f.Inline && (f.Shape.Kind != command.Pointer || f.Shape.Required)
	})
}

// objectShape returns the shape of a map that the program reads by constant keys: a struct with a field for each key.
func (b shapeBuilder) objectShape(p *inputPath) *command.Shape {
	mayKeep := b.facts.mayEscape(p)
	b.readsAll = b.readsAll || mayKeep

	s := &command.Shape{Kind: command.Struct}
	for _, key := range b.facts.keys[p] {
		at := p.member(key)
		shape := b.shapeAt(at)
		if shape == nil {
			continue
		}

		// A map that the program stores, such as one of labels, has a few keys with a meaning, and may lack them.
		isLabel := mayKeep && !at.needsShape
		if shape.Fixed == nil && (b.isPresenceTested(at) || isLabel) {
			shape = b.pointerShape(shape, at)
		}
		s.Fields = append(s.Fields, command.Field{Name: key, Wire: key, Shape: shape})
	}

	// An object that escapes gets further keys, unless it is decoded again: that decoder may refuse unknown fields.
	isDecoded := p.reencoded().isDecoded() || p.isView && p.parent.reencoded().isDecoded()
	if !mayKeep || isDecoded {
		return s
	}
	if isAny(mapElem(pointee(p.typ))) {
		b.addStoredKeys(s, p)
	}
	if rest := b.mapShape(pointee(p.typ).Underlying().(*types.Map), p); rest != nil {
		s.Fields = append(s.Fields, command.Field{Inline: true, Shape: rest})
	}
	return s
}

// addStoredKeys gives the object s at p the keys that the program asserts in code to which no walk follows the input.
// If the program stores the object, a later command or Restore may rely on those keys, since its server always sends
// them.
func (b shapeBuilder) addStoredKeys(s *command.Shape, p *inputPath) {
	var added []string
	for _, a := range b.keyAssertions {
		if b.followedAssertions[a.expr] || slices.Contains(added, a.key) || len(added) == maxStoredKeys {
			continue
		}
		added = append(added, a.key)

		// If this kind of command asserts the key too, its own assertion gives the type, and the key only becomes
		// required.
		field := command.Field{Name: a.key, Wire: a.key, Shape: b.shapeAt(p.child("stored "+a.key, a.typ))}
		switch i := slices.IndexFunc(s.Fields, func(f command.Field) bool { return f.Wire == a.key }); {
		case i < 0:
			s.Fields = append(s.Fields, field)
		case !p.member(a.key).needsShape:
			s.Fields[i] = field
		case s.Fields[i].Shape.Kind == command.Pointer:
			s.Fields[i].Shape.Required = true
		}
	}
}
