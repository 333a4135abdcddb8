package infer

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// maxStoredKeys limits the keys that an object gets only because the program asserts them elsewhere.
const maxStoredKeys = 16

// payload returns the shape of the JSON value at p, whose type t isUntyped. It is a Pointer if the case has a way to go
// on without the value.
func (b builder) payload(t types.Type, p *place) *command.Shape {
	isMixed := b.isMixed
	b.isMixed = false

	s, isOptional := b.usedAs(t, p)
	switch {
	case s == nil:
		return nil
	case isMixed: // kinds that do not use the payload leave it out
		isUsed := b.facts.touched[p] && s.Kind != command.Map && s.Kind != command.List
		return &command.Shape{Kind: command.Pointer, Elem: rawJSON(s), Required: isUsed && !isOptional}
	case isOptional && !p.isView && p.decoding == nil:
		return &command.Shape{Kind: command.Pointer, Elem: s}
	}
	return s
}

// usedAs returns the shape that satisfies the case's uses of the JSON value at p, and whether it may be absent.
func (b builder) usedAs(t types.Type, p *place) (_ *command.Shape, isOptional bool) {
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
		add(b.object(p))
	}
	for _, view := range b.facts.asserted[p] {
		add(b.value(view))
	}
	decoded := b.facts.decodedFrom(p.reencoded())
	for _, d := range decoded {
		add(b.value(d))
	}
	if uses == nil {
		return b.structure(t, p, nil), false
	}

	isNeeded := len(decoded) > 0 || b.facts.unchecked[p] || b.fixesWithin(p)
	isOptional = b.isTested(p) || !isNeeded && !slices.ContainsFunc(uses, hasRequiredMember)

	// A program that tests for some types may keep a value of any other.
	hasString := slices.ContainsFunc(b.facts.asserted[p], func(view *place) bool { return isBytes(view.typ) })
	if !isNeeded && isAny(t) && !hasString && b.facts.mayKeep(p) {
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

// isTested reports whether the case tests for the presence of the value at p, and has its kind without it.
func (b builder) isTested(p *place) bool {
	return (b.facts.looked[p] || slices.Contains(b.facts.nilTested, p)) && !b.fixesWithin(p)
}

// hasRequiredMember reports whether s is an object that cannot be empty.
func hasRequiredMember(s *command.Shape) bool {
	return s.Kind == command.Struct && slices.ContainsFunc(s.Fields, func(f command.Field) bool {
		return !f.Inline && (f.Shape.Kind != command.Pointer || f.Shape.Required)
	})
}

// object returns the shape of a map that the case reads by constant keys.
func (b builder) object(p *place) *command.Shape {
	mayKeep := b.facts.mayKeep(p)
	b.whole = b.whole || mayKeep

	s := &command.Shape{Kind: command.Struct}
	for _, key := range b.facts.keys[p] {
		at := p.member(key)
		shape := b.value(at)
		if shape == nil {
			continue
		}

		// A map such as that of labels has a few keys with a meaning, and may lack them.
		isLabel := mayKeep && !at.shaped
		if shape.Fixed == nil && (b.isTested(at) || isLabel) {
			shape = b.pointer(shape, at)
		}
		s.Fields = append(s.Fields, command.Field{Name: key, Wire: key, Shape: shape})
	}

	// A decoder may refuse unknown fields.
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

// addStoredKeys gives the object s at p the keys that the program asserts where no walk follows the input. If it keeps
// the object, a later command or Restore may rely on them, since its server always sends them.
func (b builder) addStoredKeys(s *command.Shape, p *place) {
	var added []string
	for _, a := range b.keyAssertions {
		if b.followed[a.expr] || slices.Contains(added, a.key) || len(added) == maxStoredKeys {
			continue
		}
		added = append(added, a.key)

		// The case's own assertions know the type better.
		field := command.Field{Name: a.key, Wire: a.key, Shape: b.value(p.child("stored "+a.key, a.typ))}
		switch i := slices.IndexFunc(s.Fields, func(f command.Field) bool { return f.Wire == a.key }); {
		case i < 0:
			s.Fields = append(s.Fields, field)
		case !p.member(a.key).shaped:
			s.Fields[i] = field
		case s.Fields[i].Shape.Kind == command.Pointer:
			s.Fields[i].Shape.Required = true
		}
	}
}
