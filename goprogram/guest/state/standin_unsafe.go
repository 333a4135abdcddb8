package state

import (
	"reflect"
	"slices"
	"unsafe"
)

// The old state that a migration receives has no presets: the new New made its values for the new types. A stand-in
// takes the place of each. It has the preset's data, and functions that panic.

// standIns has the stand-ins of a migration.
type standIns struct {
	values  map[standInKey]reflect.Value
	made    map[unsafe.Pointer]bool // the functions and channels that do not work
	omitted int                     // the interfaces in libraries' structs that are left nil
}

type standInKey struct {
	preset *savedPreset
	typ    reflect.Type
}

// loadStandIn stores a value for a preset of the old state at p. It refuses the upgrade if the preset's data is lost.
func (l *loader) loadStandIn(number int, t reflect.Type, p unsafe.Pointer) {
	key := standInKey{&l.ties.presets[number-1], t}
	v, known := l.standIns.values[key]
	if !known {
		v = l.standInFor(number, t)
		l.standIns.values[key] = v
	}

	saved, holder := key.preset, l.beingRead(key.preset.label)
	switch {
	case v.IsValid():
		if t.Kind() == reflect.Interface && v.IsNil() {
			l.standIns.omitted++
		}
		reflect.NewAt(t, p).Elem().Set(v)
		return
	case l.drops(holder):
	case saved.isUntouched():
		l.refuseLost(holder, "%s holds %s that is as New made it, so the old version has not saved its data",
			withArticle(saved.typ))
	default:
		l.refuseLost(holder, "%s holds %s, whose data the old version has not saved", withArticle(saved.typ))
	}
	reflect.NewAt(t, p).Elem().SetZero()
}

// isUntouched reports whether New has made the preset, and its data is still as it was then.
func (p *savedPreset) isUntouched() bool { return p.path > 0 && !p.isSuspect }

// standInFor returns the stand-in for a preset, or the zero Value if its data is lost.
func (l *loader) standInFor(number int, t reflect.Type) reflect.Value {
	saved := &l.ties.presets[number-1]
	if t.Kind() == reflect.Func {
		return l.standIns.add(reflect.MakeFunc(t, func([]reflect.Value) []reflect.Value {
			panic("the migration has called a function in the old " + saved.label + ", and functions are not saved: " +
				"walk an old container in its order, without searching or changing it")
		}))
	}

	untouched := saved.isUntouched()
	if untouched && !l.isApart {
		if v := l.untouchedValue(number, t); v.IsValid() {
			return v
		}
	}

	// What else New gave to a library is its configuration. The library is only asked to list its data.
	isSignal := t.Kind() == reflect.Chan && (untouched || l.library != nil) && (t.Elem().Size() == 0 || l.holdsSignals())
	switch {
	case isSignal:
		return l.standIns.add(reflect.MakeChan(reflect.ChanOf(reflect.BothDir, t.Elem()), 1).Convert(t))
	case untouched && l.library != nil && t.Kind() == reflect.Interface:
		return reflect.Zero(t)
	}
	return reflect.Value{}
}

func (s *standIns) add(v reflect.Value) reflect.Value {
	box := reflect.New(v.Type())
	box.Elem().Set(v)
	s.made[*(*unsafe.Pointer)(box.UnsafePointer())] = true
	return box.Elem()
}

// holdsSignals reports whether the channels of the struct being read carry no data of the program.
func (l *loader) holdsSignals() bool {
	return l.library != nil && len(l.library.fields) > 0 && signalsOnly(fieldsOf(l.library.typ)[0].PkgPath)
}

// untouchedValue returns the value of a preset that no method has changed, or the zero Value if it is unknown.
func (l *loader) untouchedValue(number int, t reflect.Type) reflect.Value {
	saved, n := &l.ties.presets[number-1], l.presets[number-1]
	isEqual := n != nil && saved.sum.typed == n.preset.sum.typed
	isIdentical := isEqual && saved.obstacle == "" && n.valueAs(t).IsValid()

	// A sentinel must stay equal to its variable.
	if isIdentical && (t.Kind() == reflect.Interface || !l.start.graph.isInState(n)) {
		return n.valueAs(t)
	}

	// An earlier release has saved nothing apart. But the new New may have made the same data in the same place.
	omitted := l.standIns.omitted
	v := l.loadApart(&l.ownApart, number-1, t)
	if !v.IsValid() && isEqual {
		v = l.loadApart(&l.newApart, number-1, t)
	}

	// A logger is of no use without its writer.
	if isIdentical && (!v.IsValid() || l.standIns.omitted > omitted) {
		return n.valueAs(t)
	}
	return v
}

// refuseStandIns refuses the stand-ins that do not work, if a migration has left them in the new state.
func (l *loader) refuseStandIns() {
	if len(l.standIns.made) == 0 {
		return
	}

	w := newProbe(l.start, nil)
	w.whole = true
	w.plan.prunePlainData()
	w.visitOpaque = func(s *shape, p unsafe.Pointer) {
		if k := s.typ.Kind(); (k == reflect.Func || k == reflect.Chan) && l.standIns.made[*(*unsafe.Pointer)(p)] {
			l.refuse(w.field.label, "the migration has left a %[2]v of the old state in %[1]s, where it would not work: "+
				"copy the data into a container of the new New", s.typ)
		}
	}
	w.walk(l.start.root)
}

// prunePlainData keeps a walk from following the references that lead to no opaque value and no interface.
func (p *plan) prunePlainData() {
	leads := map[*shape]bool{}
	for grown := true; grown; {
		grown = false
		for _, s := range p.shapes {
			viaField := slices.ContainsFunc(s.fields, func(f field) bool { return leads[f.shape] })
			isEnd := s.class == asOpaque || s.class == asInterface
			if !leads[s] && (isEnd || viaField || leads[s.key] || leads[s.elem]) {
				leads[s] = true
				grown = true
			}
		}
	}

	for _, s := range p.shapes {
		s.refers = s.refers && leads[s]
	}
}
