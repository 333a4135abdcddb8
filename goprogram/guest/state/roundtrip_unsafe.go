package state

import (
	"bytes"
	"reflect"
	"slices"
	"time"
	"unsafe"
)

// This file finds the fields that differ after a round trip through a hook, although they could be saved.

// These bound the round trips of one binary hook, since every upgrade pays for them. A large value is left to the
// cheaper test of refill_unsafe.go. MarshalText is rarely meant as a hook, so all its values are tested.
const (
	roundTripValues = 1024
	roundTripBytes  = 256 << 10
	roundTripFuel   = 100_000_000
)

// omission names the field that the loss with this detail is about.
type omission struct {
	detail string
	field  member
}

// omissions returns a loss for each field that the hook of the values loses. It runs the unmarshaler.
func (w *writer) omissions(values []*hookedValue) (losses []loss) {
	r := &roundTrip{Config: w.plan.Config, isExact: values[0].shape.class == asText, start: usedFuel()}
	tested, size := 0, 0
	for _, h := range values {
		isAffordable := tested < roundTripValues && size+len(h.data) <= roundTripBytes
		if !h.hasData || (!isAffordable && !r.isExact) || h.needsTaggedFields() {
			continue
		}
		if r.isOutOfFuel() {
			break
		}
		tested++
		size += len(h.data)

		known := len(r.lost)
		r.run(h)
		for _, field := range r.lost[known:] {
			lost := w.hookLoss(*h, "which loses the data of "+field.label+": unless that is a cache, read it out of the "+
				"running version, and let the new version's hook keep it")
			w.ties.annex.omissions = append(w.ties.annex.omissions, omission{detail: lost.detail, field: field})
			losses = append(losses, lost)
		}
	}
	return losses
}

// needsTaggedFields reports whether the unmarshaler may need a tagged field, which the twin would lack. It could then
// evict data, or never return. A copy of the field is no remedy: Load passes the value from New, not the present one.
func (h *hookedValue) needsTaggedFields() bool {
	return slices.ContainsFunc(fieldsOf(h.shape.typ), func(f reflect.StructField) bool {
		// A text hook is mostly meant for display, and ignores the field. It is left out only if it could block.
		mayBeUsed := h.shape.class != asText || f.Type.Kind() == reflect.Chan
		return mayBeUsed && Skipped(f.Tag) && !fieldAt(h.copy.Elem(), f).IsZero()
	})
}

// roundTrip compares values with their twins, which the unmarshaler makes of their saved form.
type roundTrip struct {
	*Config
	// isExact is set if a tree or list must keep its form.
	isExact bool
	start   uint64 // the result of usedFuel
	lost    []member

	seen  map[unsafe.Pointer]bool
	depth int
}

// isOutOfFuel reports whether the test must end, even inside a value: a few bytes may stand for a large one.
func (r *roundTrip) isOutOfFuel() bool { return !r.isExact && usedFuel()-r.start > roundTripFuel }

// run tests one value. It finds nothing if the unmarshaler fails: Load reports that.
func (r *roundTrip) run(h *hookedValue) {
	defer func() { _ = recover() }() // the twin lacks the tagged fields that New would give it

	twin := reflect.New(h.shape.typ)
	if marshalers[h.shape.class-asBinary].unmarshal(twin.Interface(), h.data) != nil {
		return
	}
	r.seen = map[unsafe.Pointer]bool{}
	r.compare(h.copy.Elem(), twin.Elem(), member{h.shape.pkg, h.shape.hookName()})
}

func (r *roundTrip) lose(field member) {
	if !slices.Contains(r.lost, field) {
		r.lost = append(r.lost, field)
	}
}

// maxRoundTripDepth keeps the comparison of a long list from exhausting the stack. Its beginning shows what is omitted.
const maxRoundTripDepth = 1000

// compare notes the fields whose data differs. in holds old and twin, which have the same type. An unmarshaler may fill
// what was nil.
func (r *roundTrip) compare(old, twin reflect.Value, in member) {
	if r.depth == maxRoundTripDepth || r.isOutOfFuel() {
		return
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
		r.compareFields(old, twin, in)
	case c.isScalar() || c == asString:
		isNaN := !old.Equal(old)
		equal = old.Equal(twin) || isNaN
	case c == asPointer || c == asInterface:
		r.compareTargets(old, twin, in)
	case old.Len() == 0 && (c == asArray || old.IsNil()):
	case old.Len() != twin.Len():
		equal = false
	case c == asMap:
		r.compareEntries(old, twin, in)
	default:
		for i := 0; i < old.Len() && !r.isOutOfFuel(); i++ {
			r.compare(old.Index(i), twin.Index(i), in)
		}
	}

	if !equal {
		r.lose(in)
	}
}

func (r *roundTrip) compareTargets(old, twin reflect.Value, in member) {
	if old.IsNil() || r.holdsLibraryValue(old) {
		return
	}
	if old.Kind() == reflect.Pointer {
		if r.seen[old.UnsafePointer()] {
			return
		}
		r.seen[old.UnsafePointer()] = true
	}

	switch {
	case !twin.IsNil() && old.Elem().Type() == twin.Elem().Type():
		r.compare(old.Elem(), twin.Elem(), in)
	case !isOpaque(old.Elem().Type()) && !r.isReplaceable(old.Type()):
		r.lose(in)
	}
}

// holdsLibraryValue reports whether v, which is not nil, is a library's interface that holds a library's value.
func (c *Config) holdsLibraryValue(v reflect.Value) bool {
	if !c.isOpenInterface(v.Type()) {
		return false
	}
	t := v.Elem().Type()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return c.isLibraryType(t)
}

func (r *roundTrip) compareEntries(old, twin reflect.Value, in member) {
	for entry := old.MapRange(); entry.Next() && !r.isOutOfFuel(); {
		kind := entry.Key().Kind()
		mayHaveMoved := kind == reflect.Pointer || kind == reflect.Interface // the key has another address
		if value := twin.MapIndex(entry.Key()); value.IsValid() {
			r.compare(entry.Value(), value, in)
		} else if !mayHaveMoved {
			r.lose(in)
		}
	}
}

func (r *roundTrip) compareFields(old, twin reflect.Value, in member) {
	t := old.Type()
	old, twin = addressable(old), addressable(twin)
	if r.isLibraryType(t) {
		if m, has := marshalerOf(t); has {
			before, _ := marshalers[m-asBinary].marshal(old.Addr().Interface())
			if after, _ := marshalers[m-asBinary].marshal(twin.Addr().Interface()); !bytes.Equal(before, after) {
				r.lose(in)
			}
			return
		}
		if r.reachesUnsavable(t, map[reflect.Type]bool{}) {
			return
		}
	}

	// A tree that is rebuilt may have another form, so its nodes are left to the test of refill_unsafe.go.
	if !r.isExact && r.depth > 1 && linksOf(t) > 1 {
		return
	}

	for _, f := range fieldsOf(t) {
		if !Skipped(f.Tag) {
			r.compare(fieldAt(old, f), fieldAt(twin, f), r.holderOf(t, f, in))
		}
	}
}

// holderOf returns the field f of the struct t if the user can name it, and otherwise outer.
func (c *Config) holderOf(t reflect.Type, f reflect.StructField, outer member) member {
	if t.Name() == "" || c.isLibraryType(t) {
		return outer
	}
	return member{t.PkgPath(), structName(t) + "." + f.Name}
}

// fieldAt returns a field of the addressable struct v, also an unexported one.
func fieldAt(v reflect.Value, f reflect.StructField) reflect.Value {
	return reflect.NewAt(f.Type, unsafe.Add(v.Addr().UnsafePointer(), f.Offset)).Elem()
}

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	return reflect.NewAt(v.Type(), copyValue(v)).Elem()
}
