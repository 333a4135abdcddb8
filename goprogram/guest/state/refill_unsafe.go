package state

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// A round trip tests only the old version's unmarshaler, and only on small values. So Save also lists the fields that
// hold data inside each hook, and Load refuses those that the new unmarshaler leaves empty in every value.

// These bound a sample: the elements of one slice or map, and the values of one hook.
const (
	sampledElements = 32
	sampledValues   = 10_000
)

// searchedValues bounds the values of one hook in which Load looks for data.
const searchedValues = 2_000_000

// filledFields has the labels of the fields in which Save has found data, inside the values of one saved shape.
type filledFields struct {
	shape  int
	labels []string

	// The rest is set by Load. empty has the fields in which it has not found data yet.
	empty   []member
	hook    string // "" until a value is loaded
	holder  string
	scanner *dataScanner
	// remarshaled counts the saved bytes of the values that refuseShrunk has tested.
	remarshaled int
}

// noteFilled adds the fields of a hook's values to the annex.
func (w *writer) noteFilled(values []*hookedValue) {
	filled := filledFields{shape: values[0].shape.index}
	s := newDataScanner(w.plan.Config, func(label string) {
		if !slices.Contains(filled.labels, label) {
			filled.labels = append(filled.labels, label)
		}
	})

	s.budget = sampledValues
	for _, h := range values {
		if s.budget > 0 {
			s.scan(h.copy.Elem(), sampledElements)
		}
	}
	if filled.labels != nil {
		w.ties.annex.filled = append(w.ties.annex.filled, filled)
	}
}

// noteRefilled looks for the listed fields in the value that the unmarshaler of c has put at the pointer v. As a rule,
// the beginning of the first value has them all. data is the value's saved form.
func (l *loader) noteRefilled(c *conversion, v reflect.Value, data []byte) {
	i := slices.IndexFunc(l.ties.annex.filled, func(f filledFields) bool { return f.shape == c.from.index })
	if i < 0 {
		return
	}
	f := &l.ties.annex.filled[i]
	if f.hook == "" {
		l.expectFilled(f, c)
	}

	for _, elements := range []int{sampledElements, searchedValues} {
		if len(f.empty) > 0 && f.scanner.budget > 0 {
			f.scanner.scan(v.Elem(), elements)
		}
	}
	if l.origin == allocated && c.from.class != asText && f.remarshaled+len(data) <= roundTripBytes {
		l.refuseShrunk(f, c, v, data)
	}
}

// refuseShrunk tests a value that has no counterpart in New, and so has lost its tagged integers. Save has not tested
// it. An unmarshaler that takes one for a capacity evicts data, which a twin with room for all would keep.
func (l *loader) refuseShrunk(f *filledFields, c *conversion, v reflect.Value, data []byte) {
	twin := reflect.New(c.to.typ)
	var zeros []reflect.StructField
	for _, field := range fieldsOf(c.to.typ) {
		if Skipped(field.Tag) && fieldAt(v.Elem(), field).IsZero() && setAbout(fieldAt(twin.Elem(), field), len(data)) {
			zeros = append(zeros, field)
		}
	}
	hook := member{c.to.pkg, f.hook}
	if zeros == nil || l.drops(hook) {
		return
	}

	defer func() { _ = recover() }() // the next Save reports a marshaler that fails
	f.remarshaled += len(data)
	pair := marshalers[c.from.class-asBinary]
	kept, err := pair.marshal(v.Interface())
	if err != nil || len(kept) >= len(data) || pair.unmarshal(twin.Interface(), bytes.Clone(data)) != nil {
		return
	}

	var names []string
	for _, field := range zeros { // the marshaler must see what it saw in v
		fieldAt(twin.Elem(), field).SetZero()
		names = append(names, field.Name)
	}

	// The order of a map can change the size of a compressed form a little.
	if whole, err := pair.marshal(twin.Interface()); err == nil && 8*len(kept) < 7*len(whole) {
		f.remarshaled = roundTripBytes
		l.addReason(reason{drop: l.dropName(hook)}, f.hook, "the result of %s for a value in %s has shrunk from %d "+
			"to %d bytes, since the unmarshaler gets zero for the tagged field %s: let the hook save it", f.holder,
			len(whole), len(kept), strings.Join(names, " or "))
	}
}

// setAbout sets v to n, or to a smaller number that fits. It reports whether v is an integer.
func setAbout(v reflect.Value, n int) bool {
	if !v.CanInt() && !v.CanUint() {
		return false
	}
	v.Set(reflect.ValueOf(min(uint64(n), 1<<(v.Type().Bits()-1)-1)).Convert(v.Type()))
	return true
}

// expectFilled prepares f for the new version's type. A field that this lacks is no loss: a hook may change the
// representation.
func (l *loader) expectFilled(f *filledFields, c *conversion) {
	f.hook = c.hookName()
	f.holder = l.field.label
	f.scanner = newDataScanner(l.config, func(label string) {
		if f.empty = slices.DeleteFunc(f.empty, func(m member) bool { return m.label == label }); len(f.empty) == 0 {
			f.scanner.budget = 0
		}
	})
	f.scanner.budget = searchedValues
	f.scanner.isSought = func(label string) bool {
		return slices.ContainsFunc(f.empty, func(m member) bool { return m.label == label })
	}
	if l.drops(member{c.to.pkg, f.hook}) {
		return
	}

	fields := map[string]member{}
	l.config.addHolders(fields, c.to.typ, map[reflect.Type]bool{})
	for _, label := range f.labels {
		if m, exists := fields[label]; exists && !l.drops(m) {
			f.empty = append(f.empty, m)
		}
	}
}

// addHolders adds the user's saved fields that the type t leads to, by their labels.
func (c *Config) addHolders(fields map[string]member, t reflect.Type, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true

	class, elem := classOf(t)
	if class == asMap {
		c.addHolders(fields, t.Key(), seen)
	}
	if elem != nil {
		c.addHolders(fields, elem, seen)
	}
	for _, f := range fieldsOf(t) {
		if !Skipped(f.Tag) {
			m := c.holderOf(t, f, member{})
			fields[m.label] = m
			c.addHolders(fields, f.Type, seen)
		}
	}
}

// refuseUnfilled runs when all values are loaded.
func (l *loader) refuseUnfilled() {
	if l.failures > 0 { // the data may be in a value that was not loaded
		return
	}

	for _, f := range l.ties.annex.filled {
		for _, m := range f.empty {
			switch name := l.dropName(m); {
			case l.seen[reasonKey{label: name}]: // the round trip has found it
			case f.scanner.budget <= 0:
				l.warn("%s is too large to test in full, and %s is empty in the tested part: check that %s and its "+
					"unmarshaler keep the field", f.holder, m.label, f.hook)
			default:
				l.addReason(reason{drop: name}, m.label, "%s held data inside %s, and is empty after %s and its "+
					"unmarshaler: let them keep the field", f.holder, f.hook)
			}
		}
	}
}

// dataScanner finds the user's fields that hold a number, string or time other than zero, or a value in a channel.
type dataScanner struct {
	*Config
	found  func(label string)
	budget int // the values that it may still read
	// isSought reports whether data in a field is still of interest. It is nil if all is.
	isSought func(label string) bool

	structs  map[reflect.Type][]scannedField
	elements int
	seen     map[scannedKey]bool
	queue    []scannedValue
}

// scannedField is a field of a struct. Its data counts for label or, if inherits is set, for the field around it.
type scannedField struct {
	reflect.StructField
	label    string
	inherits bool
}

// scannedKey identifies a reference. Data that two fields share counts for both.
type scannedKey struct {
	at    unsafe.Pointer
	typ   reflect.Type
	label string
}

type scannedValue struct {
	reflect.Value
	label string // "" if the value does not count
}

func newDataScanner(c *Config, found func(label string)) *dataScanner {
	return &dataScanner{Config: c, found: found, structs: map[reflect.Type][]scannedField{},
		seen: map[scannedKey]bool{}}
}

// scan reads what v reaches, breadth first, and at most so many elements of each array, slice and map.
func (s *dataScanner) scan(v reflect.Value, elements int) {
	s.elements = elements
	s.value(v, "")
	for ; len(s.queue) > 0 && s.budget > 0; s.queue = s.queue[1:] {
		s.contents(s.queue[0].Value, s.queue[0].label)
	}
	s.queue = nil
	clear(s.seen)
}

func (s *dataScanner) value(v reflect.Value, label string) {
	s.budget--
	holdsData := false
	switch v.Kind() {
	case reflect.Func, reflect.Uintptr, reflect.UnsafePointer:
	case reflect.Chan:
		holdsData = v.Len() > 0
	case reflect.Pointer, reflect.Map, reflect.Slice:
		if key := (scannedKey{v.UnsafePointer(), v.Type(), label}); key.at != nil && !s.seen[key] && !isOpaque(key.typ) {
			s.seen[key] = true
			s.queue = append(s.queue, scannedValue{v, label})
		}
	case reflect.Interface:
		if !v.IsNil() && !s.holdsLibraryValue(v) {
			s.queue = append(s.queue, scannedValue{v, label})
		}
	case reflect.Array:
		s.contents(v, label)
	case reflect.Struct:
		holdsData = s.structure(addressable(v), label)
	default:
		holdsData = !v.IsZero()
	}

	if holdsData && label != "" {
		s.found(label)
	}
}

func (s *dataScanner) contents(v reflect.Value, label string) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		s.value(v.Elem(), label)
	case reflect.Map:
		for i, entry := 0, v.MapRange(); i < s.elements && s.budget > 0 && entry.Next(); i++ {
			s.value(entry.Key(), label)
			s.value(entry.Value(), label)
		}
	default:
		// Many zeros in another field must not use up the budget.
		if c, _ := classOf(v.Type().Elem()); c.isScalar() && s.isSought != nil && !s.isSought(label) {
			return
		}
		for i := 0; i < min(v.Len(), s.elements) && s.budget > 0; i++ {
			s.value(v.Index(i), label)
		}
	}
}

// structure reads the fields of a struct, and reports whether it is a sync.Map that has an entry.
func (s *dataScanner) structure(v reflect.Value, label string) bool {
	if v.Type() == syncMapType && hasEntry((*sync.Map)(v.Addr().UnsafePointer())) {
		return true
	}

	for _, f := range s.fieldsOf(v.Type()) {
		if f.inherits {
			f.label = label
		}
		s.value(fieldAt(v, f.StructField), f.label)
	}
	return false
}

func (s *dataScanner) fieldsOf(t reflect.Type) []scannedField {
	fields, known := s.structs[t]
	if known {
		return fields
	}

	// A library's container or logger has numbers of its own. Only the user's items in it count.
	class, _ := classOf(t)
	isData := !s.isLibraryType(t) || !s.reachesUnsavable(t, map[reflect.Type]bool{})
	for _, f := range fieldsOf(t) {
		if class != asOpaque && class != asLock && !Skipped(f.Tag) {
			label := s.holderOf(t, f, member{}).label
			fields = append(fields, scannedField{StructField: f, label: label, inherits: label == "" && isData})
		}
	}
	s.structs[t] = fields
	return fields
}
