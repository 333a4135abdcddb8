package state

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// plan has the shapes of the running program's state.
type plan struct {
	*Config
	shapes []*shape
	byType map[reflect.Type]*shape
	skips  bool // some field is skipped
	// byFields has the names of the libraries' types whose marshalers lose data, and are not used.
	byFields []string
	purpose  purpose
	// oldTypes has the pairs of Migration.OldTypes that apply to the current pass.
	oldTypes map[string]any
	// enclosing is the package of the struct whose fields are being added, or "".
	enclosing string

	portable map[reflect.Type]bool   // caches isPortable
	named    map[string]reflect.Type // by nameOf
	dynamic  map[reflect.Type]*shape // of class asDynamic
}

// purpose is what a plan is made for.
type purpose uint8

const (
	saving purpose = iota
	loading
	// probing looks at the state without writing it. It looks into the values that have a hook.
	probing
	// counting is like probing, but finds each of the user's structs, and leaves out the spare capacity of slices.
	counting
)

func (p purpose) isProbe() bool { return p >= probing }

// newPlan returns the plan for the state of a program. The pointer to the state has the first shape.
func newPlan(start *Baseline, byFields []string, use purpose) *plan {
	p := &plan{Config: start.config, byFields: byFields, purpose: use, byType: map[reflect.Type]*shape{},
		portable: map[reflect.Type]bool{}, named: map[string]reflect.Type{}, dynamic: map[reflect.Type]*shape{}}
	p.add(reflect.TypeOf(start.root), rootField.label)
	p.nameTypes(start.graph.dynamicTypes)
	return p
}

// add is like shapeOf, but also completes the new shapes.
func (p *plan) add(t reflect.Type, label string) *shape {
	known := len(p.shapes)
	added := p.shapeOf(t, label)
	for _, s := range p.shapes[known:] {
		s.height, s.refers = heightOf(s.typ), p.hasReferences(s)
	}
	return added
}

// shapeOf returns the shape of t, which is part of the type of the field label.
func (p *plan) shapeOf(t reflect.Type, label string) *shape {
	if s := p.byType[t]; s != nil {
		return s
	}
	c, elem := classOf(t)
	s := &shape{class: c, name: t.String(), size: t.Size(), typ: t, index: len(p.shapes), library: p.isLibraryType(t),
		open: p.isOpenInterface(t), duration: c == asInt && slices.Contains(p.Durations, t.String()),
		unitKnown: c == asInt && slices.Contains(p.Packages, t.PkgPath()), pkg: cmp.Or(t.PkgPath(), p.enclosing)}
	s.packed = t == slogValue.typ
	p.shapes = append(p.shapes, s)
	p.byType[t] = s

	// A protobuf message's fields are its public schema, which may change as the user's structs do.
	s.private = c == asStruct && !isMessage(t) && slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
		return !f.IsExported() && !slices.Contains(p.Packages, f.PkgPath)
	})

	// A marshaler may omit data, and loses sharing. So the user's own is used only where the fields do not suffice.
	m, has := marshalerOf(t)
	isHook := has && !s.library && !s.private
	if has && !slices.Contains(p.byFields, p.nameOf(t)) && !(isHook && p.purpose.isProbe()) {
		if plain := isPlain(t, map[reflect.Type]bool{}); s.private || !plain {
			unhooked := *s
			s.class = m
			s.verified = plain && !isStandard(t)
			if isHook && p.purpose == loading {
				s.unhooked = &unhooked
				p.addParts(s.unhooked, elem, label)
			}
			return s
		}
	}

	p.addParts(s, elem, label)
	return s
}

// addParts gives s the shapes of its elements, keys and fields.
func (p *plan) addParts(s *shape, elem reflect.Type, label string) {
	t := s.typ
	s.order = p.orderOf(t)
	if elem != nil {
		s.elem = p.shapeOf(elem, label)
	}
	switch s.class {
	case asArray:
		s.length = t.Len()
	case asMap:
		s.key = p.shapeOf(t.Key(), label)
	case asStruct:
		if s.name = structName(t); s.name == "" {
			s.name = label
			s.library = s.private
		}
		p.addFields(s)
	}
}

func (p *plan) addFields(s *shape) {
	outer := p.enclosing
	p.enclosing = s.pkg
	defer func() { p.enclosing = outer }()

	for _, f := range fieldsOf(s.typ) {
		if Skipped(f.Tag) {
			p.skips = true
			s.skipped = append(s.skipped, f)
			continue
		}
		label := s.name + "." + f.Name
		s.fields = append(s.fields, field{name: f.Name, offset: f.Offset, shape: p.shapeOf(f.Type, label), label: label,
			former: rename.Former(f.Tag), replaceable: !s.library && p.isReplaceable(f.Type) || isSchema(s.typ, f)})
	}
}

func heightOf(t reflect.Type) (height int) {
	if t.Kind() == reflect.Array {
		return heightOf(t.Elem()) + 1
	}
	for _, f := range fieldsOf(t) {
		height = max(height, heightOf(f.Type)+1)
	}
	return height
}

func (p *plan) hasReferences(s *shape) bool {
	switch {
	case s.class == asArray:
		return p.hasReferences(s.elem)
	case s.class == asOpaque:
		return p.purpose.isProbe() || isContainer(s.typ)
	case s.class == asStruct && p.purpose == counting && !s.library:
		return true
	case s.unhooked != nil:
		s.unhooked.refers = p.hasReferences(s.unhooked)
		return s.unhooked.refers
	}
	return s.elem != nil || s.class == asInterface ||
		slices.ContainsFunc(s.fields, func(f field) bool { return p.hasReferences(f.shape) })
}
