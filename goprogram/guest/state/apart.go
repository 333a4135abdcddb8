package state

import (
	"reflect"
	"slices"
)

// A container with functions is a preset while it is unchanged, and the next version takes it from its own New. But a
// migration needs the old one. So the data of such presets is also saved apart: as a saved state of its own, in which
// only the functions are presets. In place of the root it has a shape and a reference for each preset of the state.

// saveApart returns the data of the presets in that form, or nil if there is none. A zero element of values is left out.
func saveApart(start *Baseline, byFields []string, values []reflect.Value) (data []byte) {
	// Only a migration would miss the data, and that then refuses. No upgrade may fail here, not even by a panic.
	defer func() {
		if recover() != nil {
			data = nil
		}
	}()

	var w *writer
	var roots []byte
	for _, v := range values {
		if !v.IsValid() {
			roots = append(roots, 0)
			continue
		}
		if w == nil {
			w = newWriter(start, byFields)
			w.whole = true
		}

		s := w.plan.add(v.Type(), rootField.label)
		roots = appendNumber(appendNumber(roots, s.index+1), w.refer(s, v.Addr().UnsafePointer(), 1))
	}
	if w == nil {
		return nil
	}

	w.writeObjects(Header{})
	if len(w.lossy) > 0 {
		return saveApart(start, append(byFields, w.lossy...), values)
	}
	w.out = appendLosses(appendNumber(w.out, 0), nil)
	w.writeTies()
	return slices.Concat(append(w.take(), roots)...)
}

// canSaveApart reports whether the preset n holds data, and shares none with the saved state.
func (g *graph) canSaveApart(n *node) bool {
	return n.layout.kind != reflect.Func && g.isInState(n) && !g.reachesSavedState(n)
}

// reachesSavedState reports whether n refers to an object of the saved state other than through a closure.
func (g *graph) reachesSavedState(n *node) bool {
	for part := range g.reach(n, func(part *node) bool { return part.kind == untypedNode }) {
		if g.isSavedState(part) {
			return true
		}
	}
	return false
}

// isInState reports whether the path to n begins at the state, and not at a package variable.
func (g *graph) isInState(n *node) bool {
	for n.parent != g.top {
		n = n.parent
	}
	return n == g.root
}

// apart is the result of saveApart.
type apart struct {
	data   []byte
	loader *loader // nil until it is needed
	roots  []apartRoot
}

type apartRoot struct {
	shape     *shape // nil if the preset is left out
	reference int
}

// saveNewApart saves the data of the new version's presets, for the saved presets that lack their own. It must run
// before Load writes to memory.
func (l *loader) saveNewApart() {
	g := l.start.graph
	values := make([]reflect.Value, len(l.presets))
	for i, n := range l.presets {
		if n == nil {
			continue
		}
		n.preset.sum = g.looseSumOf(n)
		if l.ownApart.data == nil && n.preset.sum.typed == l.ties.presets[i].sum.typed && g.canSaveApart(n) {
			values[i] = reflect.NewAt(n.layout.typ, n.at).Elem()
		}
	}
	l.newApart.data = saveApart(l.start, nil, values)
}

// loadApart returns the data of the preset with the given index as a t, or the zero Value if it cannot.
func (l *loader) loadApart(a *apart, index int, t reflect.Type) (v reflect.Value) {
	if a.data == nil {
		return v
	}

	var err error
	defer func() {
		if err != nil { // the blocks may be partly filled
			a.loader = nil
		}
	}()
	defer catch(&err)

	if a.loader == nil {
		l.openApart(a)
	}
	from, to := a.roots[index].shape, l.plan.add(t, l.field.label)
	if from == nil || !compatible(from, to, map[shapePair]bool{}) {
		return v
	}

	inner := a.loader
	inner.field = l.field
	if inner.nested != nil {
		inner.nested.begin(inner.nested.newTask())
	}
	p := inner.resolve(a.roots[index].reference, inner.convert(from, to), 1, 1)
	inner.fill()
	inner.loadNestedOld()
	check(p != nil && len(inner.reasons) == 0)

	inner.migrateNested() // the data shares nothing with the rest of the state
	return reflect.NewAt(t, p).Elem()
}

func (l *loader) openApart(a *apart) {
	inner := newLoader(a.data, l.budget)
	inner.isApart = true
	inner.readPrelude()
	inner.start, inner.plan, inner.config, inner.standIns = l.start, l.plan, l.config, l.standIns
	inner.renames = l.renames
	if l.nested != nil {
		inner.useNested(l.migrations)
	}
	inner.findDropScopes()
	inner.resetConversions()
	for i := range inner.ties.presets {
		saved := &inner.ties.presets[i]
		saved.label = l.field.label
		saved.path = 1 // it is untouched, as all that is saved apart
	}

	a.loader = inner
	a.roots = nil
	for range l.ties.presets {
		var root apartRoot
		if i := inner.below(len(inner.saved) + 1); i > 0 {
			root = apartRoot{shape: &inner.saved[i-1], reference: inner.reference()}
		}
		a.roots = append(a.roots, root)
	}
}
