package state

import (
	"reflect"
	"slices"
	"unsafe"
)

// A value in an interface has no address, so it is saved in place. maxNesting bounds the recursion that this needs. A
// pointer in an interface ends the nesting.
const maxNesting = 100

// unbox returns the dynamic type of the interface at p and the address of a copy of its value, or nil.
func (w *writer) unbox(s *shape, p unsafe.Pointer) (*shape, unsafe.Pointer) {
	v := reflect.NewAt(s.typ, p).Elem().Elem()
	switch {
	case !v.IsValid():
		return nil, nil
	case w.nesting == maxNesting:
		return w.plan.tooDeep(), nil
	}
	box := reflect.New(v.Type())
	box.Elem().Set(v)
	return w.plan.dynamicShape(v.Type()), box.UnsafePointer()
}

// needsPreset reports whether the value in the interface at p is not saved part by part.
func (w *writer) needsPreset(s *shape, p unsafe.Pointer) bool {
	if !s.open {
		return false
	}
	v := reflect.NewAt(s.typ, p).Elem().Elem()
	return v.IsValid() && (w.isIntact(s.typ, p) || !w.plan.isPortable(v.Type()))
}

// sentinelIn returns the error in the interface at p, if that has another type than error, and only a preset can
// stand for its value. Otherwise it returns nil.
func (w *writer) sentinelIn(s *shape, p unsafe.Pointer) *error {
	if s.typ != anyType {
		return nil
	}
	err, isError := (*(*any)(p)).(error)
	if !isError || w.plan.typeNamed(w.plan.nameOf(reflect.TypeOf(err))) != nil {
		return nil
	}

	sentinel := new(error)
	*sentinel = err
	if !w.isIntact(errorType, unsafe.Pointer(sentinel)) {
		return nil
	}
	return sentinel
}

func (w *writer) scanInterface(s *shape, p unsafe.Pointer) {
	if w.needsPreset(s, p) || w.sentinelIn(s, p) != nil {
		return
	}
	if d, box := w.unbox(s, p); d != nil && d.elem != nil && d.elem.refers {
		w.nesting++
		w.scan(d.elem, box, 1)
		w.nesting--
	}
}

func (w *writer) interfaceValue(s *shape, p unsafe.Pointer) {
	if w.needsPreset(s, p) {
		w.presetInInterface(s.typ, p)
		return
	}
	if sentinel := w.sentinelIn(s, p); sentinel != nil {
		w.presetInInterface(errorType, unsafe.Pointer(sentinel))
		return
	}

	d, box := w.unbox(s, p)
	if d == nil {
		w.out = append(w.out, 0)
		return
	}
	if w.out = appendNumber(w.out, d.index+1); d.elem != nil {
		w.nesting++
		w.value(d.elem, box)
		w.nesting--
	}
}

func (w *writer) presetInInterface(t reflect.Type, p unsafe.Pointer) {
	w.out = appendNumber(appendNumber(w.out, w.plan.presetMark().index+1), w.presetNumber(t, p))
}

// dynamicType reads the type of an interface's value, which is nil if there is none.
func (l *loader) dynamicType() *shape {
	i := l.below(len(l.saved) + 1)
	if i == 0 {
		return nil
	}
	d := &l.saved[i-1]
	check(d.class == asOpaque || d.class == asDynamic && (d.elem == nil || l.nesting < maxNesting))
	return d
}

// convertDynamicTypes derives the conversions of the saved dynamic types that the running program has too.
func (l *loader) convertDynamicTypes() {
	for i := range l.saved {
		if d := &l.saved[i]; d.class == asDynamic && d.elem != nil {
			if t := l.plan.savedType(d.name); t != nil {
				if to := l.plan.dynamicShape(t).elem; to != nil && compatible(d.elem, to, map[shapePair]bool{}) {
					l.dynamic[d] = l.convert(d.elem, to)
				}
			}
		}
	}
}

func (l *loader) interfaceValue(to *shape, p unsafe.Pointer) {
	v, d := reflect.NewAt(to.typ, p).Elem(), l.dynamicType()
	c := l.dynamic[d]
	switch {
	case d == nil:
		v.SetZero()
		return
	case d.class == asOpaque:
		l.opaque(to.typ, p)
		return
	case c == nil && l.isApart && l.library != nil && to.open && d.elem != nil: // see standInFor
		l.standIns.omitted++
		l.skipDynamic(d)
		v.SetZero()
		return
	case c == nil || !c.to.typ.Implements(to.typ):
		l.refuseDynamic(d, to)
		v.SetZero()
		return
	}

	l.noteHolder(d)

	box := reflect.New(c.to.typ)
	if l.origin != allocated && !v.IsNil() && v.Elem().Type() == c.to.typ {
		box.Elem().Set(v.Elem()) // New's objects may be reused
	}
	before := l.stepCount()
	l.nesting++
	l.value(c, box.UnsafePointer())
	l.nesting--
	v.Set(box.Elem())

	if l.nested != nil {
		l.checkIndexedRow(c)
	}
	if l.stepCount() > before { // the interface has a copy
		l.nested.addStep(func() { v.Set(box.Elem()) })
	}
}

// refuseDynamic skips a value of the dynamic type d, which the interface to cannot hold.
func (l *loader) refuseDynamic(d, to *shape) {
	label := l.field.label
	if d.elem == nil || d.elem.class == asOpaque {
		l.refuse(label, "%s holds a %s, which cannot be saved: remove the value first, or rename the field and drop "+
			"the old one to discard its data", d)
	} else {
		c := l.dynamic[d]
		if c == nil { // otherwise a migration would lack the same methods
			l.needsMigration()
			l.noteHolder(d)
		}

		switch key := (reasonKey{label, d.name}); {
		case l.seen[key]:
		case c != nil:
			l.refuse(label, "%s holds a %s, which does not implement %v in the new version: give %v the methods of "+
				"that interface", d, to.typ, c.to.typ)
		case l.plan.savedType(d.name) == nil:
			l.outdate(d.elem, to)
			l.adviseAliases(d.name)
			l.refuse(label, "%s holds a %s, which the new version does not declare, by its name or an alias, at package "+
				"level", d)
		default:
			l.outdate(d.elem, to)
			l.refuse(label, "%s holds a %s, which the new version defines differently", d)
		}
		l.seen[reasonKey{label, d.name}] = true
	}
	l.skipDynamic(d)
}

// skipDynamic skips a value of the dynamic type d.
func (l *loader) skipDynamic(d *shape) {
	if d.elem != nil {
		l.nesting++
		l.skip(d.elem)
		l.nesting--
	}
}

// noteHolder notes that the state's own field that is being read leads to a value of the dynamic type d.
func (l *loader) noteHolder(d *shape) {
	if !slices.Contains(d.holders, l.top) {
		d.holders = append(d.holders, l.top)
	}
}

// outdate notes that the new version lacks the saved type s in the interface to, or the struct that s points to.
func (l *loader) outdate(s, to *shape) {
	if s.class == asPointer {
		s = s.elem
	}
	l.outdated[s] = true

	isEmbeddable := to.typ.Name() != "" && to.typ.NumMethod() > 0
	if isEmbeddable && !slices.Contains(s.interfaces, to.typ) {
		s.interfaces = append(s.interfaces, to.typ)
	}
}

func (l *loader) skipInterface() (holds bool) {
	d := l.dynamicType()
	if d != nil && d.class == asOpaque {
		return l.skipPreset(l.presetNumber())
	}
	if d != nil {
		l.skipDynamic(d)
	}
	return d != nil
}
