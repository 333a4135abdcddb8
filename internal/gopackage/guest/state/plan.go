package state

import (
	"reflect"
	"slices"
)

// plan has the shapes of the running program's state.
type plan struct {
	*Config
	shapes []*shape
	byType map[reflect.Type]*shape
	skips  bool // some field is skipped
	// byFields has the names of the libraries' types whose marshalers lose data, and are not used.
	byFields []string

	named   map[string]reflect.Type // by nameOf
	dynamic map[reflect.Type]*shape // of class asDynamic
}

// newPlan returns the plan for the state of a program. The pointer to the state has the first shape.
func newPlan(start *Baseline, byFields []string) *plan {
	p := &plan{Config: start.config, byFields: byFields, byType: map[reflect.Type]*shape{},
		named: map[string]reflect.Type{}, dynamic: map[reflect.Type]*shape{}}
	p.add(reflect.TypeOf(start.root), rootField.label)
	p.nameTypes(start.graph.dynamicTypes)
	return p
}

// add is like shapeOf, but also completes the new shapes.
func (p *plan) add(t reflect.Type, label string) *shape {
	known := len(p.shapes)
	added := p.shapeOf(t, label)
	for _, s := range p.shapes[known:] {
		s.height, s.refers = heightOf(s.typ), s.hasReferences()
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
		open: p.isOpenInterface(t)}
	p.shapes = append(p.shapes, s)
	p.byType[t] = s

	// A protobuf message's fields are its public schema, which may change as the user's structs do.
	s.private = c == asStruct && !isMessage(t) && slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
		return !f.IsExported() && !slices.Contains(p.Packages, f.PkgPath)
	})

	// A marshaler may omit data, and loses sharing. So the user's own is used only where the fields do not suffice.
	if m, has := marshalerOf(t); has && !slices.Contains(p.byFields, p.nameOf(t)) {
		if plain := isPlain(t, map[reflect.Type]bool{}); s.private || !plain {
			s.class = m
			s.verified = plain && !isStandard(t)
			return s
		}
	}

	if elem != nil {
		s.elem = p.shapeOf(elem, label)
	}
	switch c {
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
	return s
}

func (p *plan) addFields(s *shape) {
	for _, f := range fieldsOf(s.typ) {
		if Skipped(f.Tag) {
			p.skips = true
			s.skipped = append(s.skipped, f)
			continue
		}
		label := s.name + "." + f.Name
		s.fields = append(s.fields, field{name: f.Name, offset: f.Offset, shape: p.shapeOf(f.Type, label), label: label,
			replaceable: !s.library && p.isReplaceable(f.Type)})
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

func (s *shape) hasReferences() bool {
	if s.class == asArray {
		return s.elem.hasReferences()
	}
	return s.elem != nil || s.class == asInterface ||
		slices.ContainsFunc(s.fields, func(f field) bool { return f.shape.hasReferences() })
}
