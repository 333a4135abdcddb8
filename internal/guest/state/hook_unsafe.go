package state

import (
	"bytes"
	"reflect"
	"sort"
	"time"
	"unsafe"
)

// A hook is the marshaler of one of the user's types. This file finds what hooks would lose, although an upgrade could
// have kept it. The name of such a loss is TYPE.METHOD.

// hookedValue is a value that a hook has saved.
type hookedValue struct {
	shape *shape
	field *field
	place addressRange  // where the value was, which may be a buffer
	copy  reflect.Value // a pointer
	text  []byte        // from MarshalText
}

func (s *shape) hookName() string { return structName(s.typ) + "." + marshalers[s.class-asBinary].name }

// noteHooked notes the value at v, for which the hook has returned data.
func (w *writer) noteHooked(s *shape, v reflect.Value, data []byte) {
	h := hookedValue{shape: s, field: w.field, place: addressRange{v.Addr().UnsafePointer(), s.size},
		copy: reflect.New(s.typ)}
	h.copy.Elem().Set(v)
	if s.class == asText {
		h.text = bytes.Clone(data)
	}
	w.hooked = append(w.hooked, h)
}

// hookLoss returns a loss by the hook of h, and notes the hook's package, which the loss's name lacks.
func (w *writer) hookLoss(h hookedValue, effect string) loss {
	name := h.shape.hookName()
	w.ties.annex.lossyHooks = append(w.ties.annex.lossyHooks, member{h.shape.pkg, name})
	return loss{kind: other, name: name, detail: h.field.label + " is saved by " + name + ", " + effect}
}

// hookLosses returns the losses of all hooks. It runs unmarshalers, so the state must have been written.
func (w *writer) hookLosses(start *Baseline, blocks []span) (losses []loss) {
	if len(w.hooked) == 0 {
		return nil
	}

	if isAlone := w.plan.shapes[0].elem.class.isMarshaled(); !isAlone {
		losses = w.splitObjects(start, blocks)
	}

	lossy := map[*shape]bool{}
	for _, h := range w.hooked {
		if h.shape.class != asText || lossy[h.shape] {
			continue
		}
		if label := w.plan.omittedField(h); label != "" {
			lossy[h.shape] = true
			losses = append(losses, w.hookLoss(h, "which loses the data of "+label))
		}
	}
	return losses
}

// splitObjects returns a loss for each hook that reaches an object that the rest of the state reaches too. The
// unmarshaler would make a second one.
func (w *writer) splitObjects(start *Baseline, blocks []span) (losses []loss) {
	probe := newProbe(start, w.plan.byFields)
	variables := indexOf(w.graph.nodes, (*node).existedBeforeNew)
	reported := map[*shape]bool{}

	for _, h := range w.hooked {
		if reported[h.shape] {
			continue
		}
		report := func(at unsafe.Pointer, beside *field) {
			if reported[h.shape] || variables.containing(uintptr(at)) != nil || w.plan.isStatic(at) {
				return // an unmarshaler can refer to a variable again
			}
			reported[h.shape] = true
			losses = append(losses,
				w.hookLoss(h, "and shares an object with "+beside.label+": an upgrade would make two objects of it"))
		}

		// The probe keeps the spans of the earlier hooks.
		earlier := len(probe.spans.list)
		probe.visitSpan = func(s *span, index int) {
			isData := hasIdentity(s.unit) && !(s.unit.size == 1 && s.count > 1) // bytes are shared to save copying
			i := sort.Search(len(blocks), func(i int) bool { return blocks[i].end() > s.start() })
			switch {
			case !isData:
			case s.start() >= uintptr(h.place.at) && s.end() <= uintptr(h.place.at)+h.place.size: // as in a list.List
			case i < len(blocks) && blocks[i].start() < s.end():
				report(s.at, blocks[i].field)
			case index < earlier && s.unit.class == asStruct && !s.unit.library: // a library may share its nodes
				report(s.at, probe.spans.list[index].field)
			}
		}

		maps := len(probe.maps)
		probe.field = h.field
		probe.scan(probe.plan.add(h.shape.typ, h.field.label), h.copy.UnsafePointer(), 1)
		probe.walkOn()
		for _, m := range probe.maps[maps:] {
			if i := w.mapIndex[m.at]; i > 0 {
				report(m.at, w.maps[i-1].field)
			}
		}
	}
	return losses
}

// omittedField returns the label of a field that differs after a round trip through MarshalText and UnmarshalText,
// although it could be saved. It returns "" if there is none, or if the unmarshaler fails: Load reports that.
func (c *Config) omittedField(h hookedValue) (label string) {
	defer func() { _ = recover() }() // the twin lacks the tagged fields that New would give it

	twin := reflect.New(h.shape.typ)
	if marshalers[asText-asBinary].unmarshal(twin.Interface(), h.text) != nil {
		return ""
	}
	r := &roundTrip{Config: c, seen: map[unsafe.Pointer]bool{}}
	return r.difference(h.copy.Elem(), twin.Elem(), structName(h.shape.typ))
}

// roundTrip compares a value with its twin.
type roundTrip struct {
	*Config
	seen  map[unsafe.Pointer]bool
	depth int
}

// maxRoundTripDepth keeps the comparison of a long list from exhausting the stack. Its beginning shows what is omitted.
const maxRoundTripDepth = 1000

// difference returns the label of a field whose data differs, or "". label is that of old and twin, which have the same
// type. An unmarshaler may fill what was nil.
func (r *roundTrip) difference(old, twin reflect.Value, label string) string {
	if r.depth == maxRoundTripDepth {
		return ""
	}
	r.depth++
	defer func() { r.depth-- }()

	equal := true
	switch c, _ := classOf(old.Type()); {
	case c == asOpaque || c == asLock:
	case c == asTime:
		timeType := reflect.TypeFor[time.Time]()
		equal = old.Convert(timeType).Interface().(time.Time).Equal(twin.Convert(timeType).Interface().(time.Time))
	case old.Kind() == reflect.Struct:
		return r.fieldDifference(old, twin, label)
	case c.isScalar() || c == asString:
		isNaN := !old.Equal(old)
		equal = old.Equal(twin) || isNaN
	case c == asPointer || c == asInterface:
		return r.targetDifference(old, twin, label)
	case old.Len() == 0 && (c == asArray || old.IsNil()):
	case old.Len() != twin.Len():
		equal = false
	case c == asMap:
		return r.entryDifference(old, twin, label)
	default:
		for i := range old.Len() {
			if found := r.difference(old.Index(i), twin.Index(i), label); found != "" {
				return found
			}
		}
	}

	if equal {
		return ""
	}
	return label
}

func (r *roundTrip) targetDifference(old, twin reflect.Value, label string) string {
	if old.IsNil() || r.isOpenInterface(old.Type()) && r.isLibraryType(reflect.Indirect(old.Elem()).Type()) {
		return ""
	}
	if old.Kind() == reflect.Pointer {
		if r.seen[old.UnsafePointer()] {
			return ""
		}
		r.seen[old.UnsafePointer()] = true
	}

	if twin.IsNil() || old.Elem().Type() != twin.Elem().Type() {
		if isOpaque(old.Elem().Type()) || r.isReplaceable(old.Type()) {
			return ""
		}
		return label
	}
	return r.difference(old.Elem(), twin.Elem(), label)
}

func (r *roundTrip) entryDifference(old, twin reflect.Value, label string) string {
	for entry := old.MapRange(); entry.Next(); {
		value := twin.MapIndex(entry.Key())
		if kind := entry.Key().Kind(); !value.IsValid() && kind != reflect.Pointer && kind != reflect.Interface {
			return label
		}
		if !value.IsValid() { // the key has another address
			continue
		}
		if found := r.difference(entry.Value(), value, label); found != "" {
			return found
		}
	}
	return ""
}

func (r *roundTrip) fieldDifference(old, twin reflect.Value, label string) string {
	t := old.Type()
	old, twin = addressable(old), addressable(twin)
	if r.isLibraryType(t) {
		if m, has := marshalerOf(t); has {
			before, _ := marshalers[m-asBinary].marshal(old.Addr().Interface())
			if after, _ := marshalers[m-asBinary].marshal(twin.Addr().Interface()); !bytes.Equal(before, after) {
				return label
			}
			return ""
		}
		if r.reachesUnsavable(t, map[reflect.Type]bool{}) {
			return "" // a tree that is rebuilt may have another form
		}
	}

	for _, f := range fieldsOf(t) {
		if Skipped(f.Tag) {
			continue
		}
		if !r.isLibraryType(t) {
			label = structName(t) + "." + f.Name
		}
		field := func(v reflect.Value) reflect.Value { // also if it is unexported
			return reflect.NewAt(f.Type, unsafe.Add(v.Addr().UnsafePointer(), f.Offset)).Elem()
		}
		if found := r.difference(field(old), field(twin), label); found != "" {
			return found
		}
	}
	return ""
}

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	box := reflect.New(v.Type()).Elem()
	box.Set(v)
	return box
}
