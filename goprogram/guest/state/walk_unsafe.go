package state

import (
	"reflect"
	"sync"
	"unsafe"
)

// loadedValue is a value that Load has written.
type loadedValue struct {
	*conversion
	at unsafe.Pointer
	holder
}

// holder is the user's field through which a value is reached.
type holder struct {
	label string // in the old version
	// trusted is set if a migration has taken charge of the value, which then refuses no upgrade.
	trusted bool
}

func (v loadedValue) value() reflect.Value { return reflect.NewAt(v.to.typ, v.at).Elem() }

func (v loadedValue) part(c *conversion, at unsafe.Pointer) loadedValue {
	return loadedValue{conversion: c, at: at, holder: v.holder}
}

// copyValue returns the address of a copy of v.
func copyValue(v reflect.Value) unsafe.Pointer {
	box := reflect.New(v.Type())
	box.Elem().Set(v)
	return box.UnsafePointer()
}

// walker visits the loaded values that the program can see. It follows conversions and not types, and so leaves out
// the fields that the new version has added. It also leaves out presets, and the spare capacity of slices.
type walker struct {
	inInterface map[reflect.Type]*conversion
	presets     map[presetKey]bool
	visit       func(loadedValue)

	seen  map[loadedRange]bool
	queue []queuedRange
}

type loadedRange struct {
	conversion *conversion
	at         unsafe.Pointer
	count      int
}

type queuedRange struct {
	first loadedValue
	count int
}

// walk calls visit for the values below roots whose conversions are wanted.
func (e *edits) walk(roots []loadedValue, wanted func(*conversion) bool, visit func(loadedValue)) {
	e.markConversions(roots, wanted)
	w := &walker{inInterface: e.inInterface, presets: map[presetKey]bool{}, visit: visit, seen: map[loadedRange]bool{}}
	for _, n := range e.presets {
		if n != nil {
			w.presets[presetKey{n.layout.typ, n.preset.bits}] = true
		}
	}

	for _, root := range roots {
		w.enqueue(root, 1)
		for len(w.queue) > 0 {
			last := len(w.queue) - 1
			next := w.queue[last]
			w.queue = w.queue[:last]
			w.values(next.first, next.count)
		}
	}
}

// markConversions sets isWanted and leadsOn in all conversions that a walk from roots can reach.
func (e *edits) markConversions(roots []loadedValue, wanted func(*conversion) bool) {
	parents := map[*conversion][]*conversion{}
	var found []*conversion
	var reach func(c, parent *conversion)
	reach = func(c, parent *conversion) {
		if c == nil {
			return
		}
		if parents[c] = append(parents[c], parent); len(parents[c]) > 1 {
			return
		}

		c.leadsOn = false
		c.isWanted = wanted(c)
		if c.isWanted {
			found = append(found, c)
		}

		reach(c.key, c)
		reach(c.elem, c)
		for _, f := range c.fields {
			reach(f.convert, c)
		}
		if c.from.class == asInterface || c.to.typ == syncMapType {
			for _, dynamic := range e.inInterface {
				reach(dynamic, c)
			}
		}
	}
	for _, root := range roots {
		reach(root.conversion, nil)
	}

	for ; len(found) > 0; found = found[1:] {
		if c := found[0]; c != nil && !c.leadsOn {
			c.leadsOn = true
			found = append(found, parents[c]...)
		}
	}
}

// isNew reports whether the walk sees the memory for the first time.
func (w *walker) isNew(r loadedRange) bool {
	known := len(w.seen)
	w.seen[r] = true
	return len(w.seen) > known
}

func (w *walker) enqueue(first loadedValue, count int) {
	if first.leadsOn && first.at != nil && w.isNew(loadedRange{first.conversion, first.at, count}) {
		w.queue = append(w.queue, queuedRange{first, count})
	}
}

func (w *walker) values(first loadedValue, count int) {
	for i := 0; i < count && first.to.size > 0; i++ {
		w.value(first.part(first.conversion, unsafe.Add(first.at, uintptr(i)*first.to.size)))
	}
}

func (w *walker) value(v loadedValue) {
	if !v.leadsOn {
		return
	}
	if v.isWanted {
		w.visit(v)
	}

	switch v.from.class {
	case asStruct:
		w.fields(v)
	case asArray:
		w.values(v.part(v.elem, v.at), v.to.length)
	case asPointer:
		w.enqueue(v.part(v.elem, *(*unsafe.Pointer)(v.at)), 1)
	case asSlice:
		w.enqueue(v.part(v.elem, (*sliceHeader)(v.at).at), (*sliceHeader)(v.at).len)
	case asMap:
		w.entries(v)
	case asInterface:
		if !v.to.open || !w.isPreset(v) {
			w.dynamic(v, v.value().Elem())
		}
	case asOpaque:
		if v.to.typ == syncMapType && !w.isPreset(v) {
			for key, value := range (*sync.Map)(v.at).Range {
				w.dynamic(v, reflect.ValueOf(key))
				w.dynamic(v, reflect.ValueOf(value))
			}
		}
	}
}

func (w *walker) isPreset(v loadedValue) bool {
	return w.presets[presetKey{v.to.typ, unsafe.String((*byte)(v.at), v.to.size)}]
}

func (w *walker) fields(v loadedValue) {
	if v.to.packed {
		v.at = slogValue.unpack(v.at)
	}

	for i := range v.fields {
		f := &v.fields[i]
		if f.to == nil || !f.convert.leadsOn || isPlaceholder(v.to, f.to) {
			continue
		}

		part := v.part(f.convert, unsafe.Add(v.at, f.to.offset))
		if !v.to.library {
			part.label = f.from.label
		}
		if !f.from.replaceable || !w.isPreset(part) {
			w.value(part)
		}
	}
}

// isPlaceholder reports whether a library keeps a zero item in the field f, to return it for a missing one.
func isPlaceholder(s *shape, f *field) bool { return f.name == "empty" && s.pkg == tidwallBTree }

// entries queues copies of a map's keys and values, since maps may nest as deeply as a trie does.
func (w *walker) entries(v loadedValue) {
	m := v.value()
	n := m.Len()
	if n == 0 || !w.isNew(loadedRange{conversion: v.conversion, at: m.UnsafePointer()}) {
		return
	}

	queue := func(c *conversion, set func(reflect.Value, *reflect.MapIter)) {
		if !c.leadsOn {
			return
		}
		if c.to.sliceType == nil {
			c.to.sliceType = reflect.SliceOf(c.to.typ)
		}
		copies := reflect.MakeSlice(c.to.sliceType, n, n)
		for i, entry := 0, m.MapRange(); entry.Next(); i++ {
			set(copies.Index(i), entry)
		}
		w.queue = append(w.queue, queuedRange{v.part(c, copies.UnsafePointer()), n})
	}
	queue(v.key, reflect.Value.SetIterKey)
	queue(v.elem, reflect.Value.SetIterValue)
}

// dynamic visits the value of an interface in outer.
func (w *walker) dynamic(outer loadedValue, v reflect.Value) {
	if !v.IsValid() {
		return
	}
	if c := w.inInterface[v.Type()]; c != nil && c.leadsOn {
		w.value(outer.part(c, copyValue(v)))
	}
}

// integer returns a value of the class asInt or asUint.
func (v loadedValue) integer() int64 {
	var n int64
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&n)), 8), unsafe.Slice((*byte)(v.at), v.to.size))
	if unused := 64 - 8*v.to.size; v.to.class == asInt {
		return n << unused >> unused
	}
	return n
}
