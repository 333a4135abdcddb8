package state

import (
	"encoding/binary"
	"reflect"
	"strings"
)

// class is the way in which a value is saved. Its numbers are part of the format.
type class uint8

const (
	asBool class = iota // the bytes of the value, as for the next four
	asInt
	asUint
	asFloat
	asComplex
	asString    // a text
	asArray     // the elements
	asStruct    // the fields
	asPointer   // a reference
	asSlice     // a reference and, unless it is refNil, the length and capacity
	asMap       // 0 for nil, or 1 + the index of a map
	asTime      // Unix seconds in 8 bytes, nanoseconds in 4, and a reference to the location; see also monotonic
	asLock      // a byte: 1 if the lock is in use
	asBinary    // 0 for the zero value, or 1 and a text from MarshalBinary
	asGob       // likewise, from GobEncode
	asText      // likewise, from MarshalText
	asInterface // 0 for nil, or 1 + the index of a shape of class asDynamic, and a value of its elem, if any
	asDynamic   // has no values: it names the type of an interface's value, and has no elem if that cannot be saved
	asOpaque    // 0 for the zero value, or 1 + the index of a preset or marker. In an interface, its shape precedes that
	classes
)

// monotonic stands in place of the nanoseconds of a time with a monotonic reading. The time's first two words then
// stand before and after it.
const monotonic = 1<<32 - 1

func (c class) isScalar() bool    { return c <= asComplex }
func (c class) isMarshaled() bool { return c >= asBinary && c <= asText }

// The values of a reference.
const (
	refNil   = iota
	refEmpty // not nil, but covers no memory
	refUTC   // time.UTC
	refLocal // time.Local
	refSpans // the first span
)

// shape describes how the values of a type are laid out and saved.
type shape struct {
	class     class
	name      string // as reflect prints it, but a struct's has no package and no type arguments
	size      uintptr
	length    int  // of an array
	private   bool // a struct with a library's unexported fields
	key, elem *shape
	fields    []field

	// holders has the state's own fields through which Load has found values of a saved shape of class asDynamic.
	holders []*field
	// interfaces has the new version's interfaces in which Load has refused values of a saved struct.
	interfaces []reflect.Type

	// byName and byFormer find the fields by their names, and by those in their tags. They are nil until they are
	// needed.
	byName, byFormer map[string]*field

	// The rest is not saved, and is set only in the shapes of the running program.
	typ       reflect.Type
	pkg       string       // the path of the package that declares the type, or the struct around an unnamed one
	sliceType reflect.Type // []typ; nil until it is needed
	index     int
	height    int  // of the nesting of structs and arrays: a type is higher than all that it contains
	refers    bool // a value may contain references or maps
	library   bool // the user cannot edit the type, so errors name the field that holds it
	open      bool // an interface that may hold a library's private types
	verified  bool // its marshaler is used only if it keeps each value
	packed    bool // it is the type of slogValue; comparing types for each struct would cost fuel
	skipped   []reflect.StructField
	duration  bool // it is defined as a time.Duration
	unitKnown bool // it is one of the user's integers, of which the build says whether it is

	// order is set for a container whose order can be tested. Save collects samples of it.
	order   orderKind
	samples []orderSample

	// unhooked is the shape that a type with a hook would have without it. Only Load sets it.
	unhooked *shape
	// For a channel or a sync.Map, contents is the shape of its values. marker is the number of its marker, or 0.
	contents    *shape
	marker      int
	channelType reflect.Type // chan typ; nil until it is needed
}

// matching returns the form of s into which the saved shape is loaded. The old version may have had no hook.
func (s *shape) matching(saved *shape) *shape {
	if s.unhooked != nil && !saved.class.isMarshaled() {
		return s.unhooked
	}
	return s
}

type field struct {
	name   string
	offset uintptr
	shape  *shape
	label  string   // TYPE.FIELD; not saved
	former []string // the names in its tag; not saved
	// replaceable is set if the value begins with 1 + the index of a preset, or with 0 if it is saved after all.
	replaceable bool
}

// unit returns the innermost element of an array and their number, or s and 1.
func (s *shape) unit() (*shape, int) {
	n := 1
	for ; s.class == asArray; s = s.elem {
		n *= s.length
	}
	return s, n
}

// maxSearchedFields is the number of fields up to which a search costs less than building an index.
const maxSearchedFields = 16

// field returns the field with a name, or nil.
func (s *shape) field(name string) *field {
	if len(s.fields) > maxSearchedFields {
		s.indexFields()
		return s.byName[name]
	}

	for i := range s.fields {
		if s.fields[i].name == name {
			return &s.fields[i]
		}
	}
	return nil
}

// formerField returns the field whose tag lists a name, or nil. The build refuses a name that two fields list.
func (s *shape) formerField(name string) *field {
	s.indexFields()
	return s.byFormer[name]
}

func (s *shape) indexFields() {
	if s.byName != nil {
		return
	}

	s.byName = make(map[string]*field, len(s.fields))
	s.byFormer = map[string]*field{}
	for i := range s.fields {
		f := &s.fields[i]
		s.byName[f.name] = f
		for _, name := range f.former {
			s.byFormer[name] = f
		}
	}
}

// ownQualifiers removes the dots that nameOf leaves before the names of the program's types. ^ marks the start.
var ownQualifiers = strings.NewReplacer("^.", "^", "*.", "*", "[.", "[", "].", "]", ",.", ",")

func (s *shape) String() string {
	if s.class.isMarshaled() {
		return s.name + " (saved by " + marshalers[s.class-asBinary].name + ")"
	}
	if s.class == asDynamic {
		return ownQualifiers.Replace("^" + s.name)[1:]
	}
	return s.name
}

func appendNumber(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendText(b []byte, text string) []byte { return append(appendNumber(b, len(text)), text...) }

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendShapes(b []byte, shapes []*shape) []byte {
	b = appendNumber(b, len(shapes))
	for _, s := range shapes {
		b = appendText(append(b, byte(s.class)), s.name)
		b = appendBool(appendNumber(appendNumber(b, int(s.size)), s.length), s.private)
		for _, part := range []*shape{s.key, s.elem} {
			if part == nil {
				b = append(b, 0)
			} else {
				b = appendNumber(b, part.index+1)
			}
		}
		b = appendNumber(b, len(s.fields))
		for _, f := range s.fields {
			b = appendNumber(appendNumber(appendText(b, f.name), int(f.offset)), f.shape.index)
			b = appendBool(b, f.replaceable)
		}
	}
	return b
}

// shapes reads and validates the list of shapes.
func (r *reader) shapes() []shape {
	shapes := make([]shape, r.count())
	optional := func() *shape {
		if i := r.below(len(shapes) + 1); i > 0 {
			return &shapes[i-1]
		}
		return nil
	}
	for i := range shapes {
		s := &shapes[i]
		s.index = i
		s.class, s.name, s.size = class(r.below(int(classes))), string(r.text()), uintptr(r.below(maxTypeSize))
		s.length, s.private, s.key, s.elem = r.below(maxTypeSize), r.bool(), optional(), optional()
		s.fields = make([]field, r.count())
		for j := range s.fields {
			name := string(r.text())
			s.fields[j] = field{name: name, label: s.name + "." + name, offset: uintptr(r.below(int(s.size) + 1)),
				shape: &shapes[r.below(len(shapes))], replaceable: r.version > 1 && r.bool()}
		}
	}
	done := map[*shape]bool{}
	for i := range shapes {
		shapes[i].validate(done)
	}
	check(len(shapes) > 0 && shapes[0].class == asPointer)
	return shapes
}

// validate checks that a saved shape is complete, and does not contain itself. done is false for the shapes that
// contain s.
func (s *shape) validate(done map[*shape]bool) {
	if finished, seen := done[s]; seen {
		check(finished)
		return
	}
	done[s] = false
	check((s.key != nil) == (s.class == asMap))
	check(s.class == asDynamic || (s.elem != nil) == (s.class == asArray || s.class >= asPointer && s.class <= asTime))
	switch {
	case s.class.isScalar():
		check(s.size > 0 && s.size <= 16)
	case s.class == asArray:
		s.elem.validate(done)
		check(s.elem.size == 0 || uintptr(s.length) <= maxTypeSize/s.elem.size) // or the product overflows
		check(s.size == s.elem.size*uintptr(s.length))
	case s.class == asStruct:
		end := uintptr(0)
		for _, f := range s.fields {
			f.shape.validate(done)
			check(f.offset >= end && f.offset+f.shape.size <= s.size)
			end = f.offset + f.shape.size
		}
	case s.class == asTime:
		check(s.elem.class == asPointer)
	case s.class == asDynamic:
		check(s.size == 0 && len(s.name) < 1<<16)
	}
	done[s] = true
}
