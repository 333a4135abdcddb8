package gostate

import (
	"encoding/binary"
	"reflect"
	"strings"
)

// typeReader decodes Go's type descriptors, and uses them to step from a value to its fields and to the values that it
// points to.
type typeReader struct {
	mem      *reader
	sections *sections
	// mapWords is the number of words that the descriptor of a map has after its abi.Type. It varies with Go's version.
	mapWords uint64

	// cache has the descriptors that were read, by address.
	cache map[uint64]*goType
	// staticCache, unless it is nil, replaces cache for the descriptors outside the heap. Reopened states share it.
	staticCache map[uint64]*goType
}

// goType is a type descriptor, without the types that it refers to. Those are read when they are needed, so that a
// recursive type takes no recursion.
type goType struct {
	// at is the descriptor's address. It is 0 for a synthetic type, which this package has made up.
	at   uint64
	kind reflect.Kind
	// size is the size of a value, in bytes.
	size uint64
	// name is the name as reflect.Type.String returns it.
	name string
	// direct is set if an interface holds the value itself, and not its address.
	direct bool
	// pointers is set if a value contains pointers.
	pointers bool

	// pkg is the import path that qualifies a struct's unexported field names, or "" if it has none.
	pkg string
	// fields has the fields of a struct.
	fields []structField

	// These fields cache the results of methods, and are nil until the first call.
	pointerFields []value             // of typeReader.pointerFields
	shape         *shape              // of shapeClassifier.shapeOf
	hasEncoder    *bool               // of typeReader.encodesItself
	formerNames   map[string][]string // of typeReader.formerNames
}

type structField struct {
	name   string
	typeAt uint64 // the address of the field's type descriptor
	offset uint64 // in bytes, from the start of the struct
}

// The offsets of fields in an abi.Type, in bytes. The words that depend on the kind begin at typeEnd.
const (
	typePointerBytes = 8
	typeFlags        = 20
	typeKind         = 23
	typeName         = 40
	typeEnd          = 48
)

const (
	flagExtraStar = 1 << 1 // the name begins with a * that is not part of it
	flagDirect    = 1 << 5 // in the kind before Go 1.26, and in the flags since; the other of the two bits is unused
	kindMask      = 1<<5 - 1
)

// Limits that no real program reaches.
const (
	maxNameBytes = 4096
	maxFields    = 1 << 14
)

// scalarSizes has the size of each kind of bool or number, in bytes.
var scalarSizes = map[reflect.Kind]uint64{
	reflect.Bool: 1, reflect.Int8: 1, reflect.Uint8: 1, reflect.Int16: 2, reflect.Uint16: 2,
	reflect.Int32: 4, reflect.Uint32: 4, reflect.Float32: 4,
	reflect.Int: 8, reflect.Uint: 8, reflect.Int64: 8, reflect.Uint64: 8, reflect.Uintptr: 8, reflect.Float64: 8,
	reflect.Complex64: 8, reflect.Complex128: 16,
}

// anyType stands for the empty interface where no descriptor of it is at hand.
var anyType = &goType{kind: reflect.Interface, size: 2 * wordSize, name: "any", pointers: true}

// typeAt returns the descriptor at an address.
func (r *typeReader) typeAt(at uint64) *goType {
	cache := r.cache
	if r.staticCache != nil && at < r.sections.staticEnd {
		cache = r.staticCache
	}
	if t := cache[at]; t != nil {
		return t
	}

	r.mem.spend(pageSteps) // each stays in the cache
	flags, kind := r.mem.uint(at+typeFlags, 1), r.mem.uint(at+typeKind, 1)
	t := &goType{
		at:       at,
		kind:     reflect.Kind(kind & kindMask),
		size:     r.mem.word(at),
		direct:   (flags|kind)&flagDirect != 0,
		pointers: r.mem.word(at+typePointerBytes) != 0,
	}

	// The address may be a guess or corrupt, so the descriptor must be plausible.
	size, isScalar := scalarSizes[t.kind]
	validKind := t.kind > reflect.Invalid && t.kind <= reflect.UnsafePointer
	if at == 0 || !validKind || isScalar && t.size != size || t.size > 1<<32 {
		fail("no type at %#x", at)
	}

	// A type that package reflect has made at run time has a negative offset, which only the runtime can resolve.
	t.name = t.kind.String()
	if offset := int32(r.mem.uint(at+typeName, 4)); offset >= 0 {
		t.name = r.readName(r.sections.typesBase + uint64(offset))
		if flags&flagExtraStar != 0 {
			t.name = strings.Replace(t.name, "*", "", 1)
		}
	}

	if t.kind == reflect.Struct {
		r.readFields(t)
	}
	cache[at] = t
	return t
}

// kindWord returns the i-th word after the abi.Type, whose meaning depends on the kind. For example, an array has its
// element type in word 0 and its length in word 2. A map has the types of its key, element and group in words 0 to 2. A
// struct has its package in word 0, and the slice of its fields from word 1 on.
func (r *typeReader) kindWord(t *goType, i uint64) uint64 {
	return r.mem.word(t.at + typeEnd + i*wordSize)
}

// elem returns the element type of a pointer, array, slice or channel.
func (r *typeReader) elem(t *goType) *goType { return r.typeAt(r.kindWord(t, 0)) }

// fieldBytes is the size of an abi.StructField: its name, type and offset.
const fieldBytes = 3 * wordSize

// readFields fills in the package and the fields of the struct t.
func (r *typeReader) readFields(t *goType) {
	if pkg := r.kindWord(t, 0); pkg != 0 {
		t.pkg = r.readName(pkg)
	}

	first, count := r.kindWord(t, 1), r.kindWord(t, 2)
	if count > maxFields {
		fail("a struct has %d fields", count)
	}
	for i := range count {
		at := first + i*fieldBytes
		f := structField{name: r.readName(r.mem.word(at)), typeAt: r.mem.word(at + wordSize),
			offset: r.mem.word(at + 2*wordSize)}
		if f.offset > t.size {
			fail("field %s is outside its struct", f.name)
		}
		t.fields = append(t.fields, f)
	}
}

// readName reads an abi.Name: a byte of flags, a length and the text.
func (r *typeReader) readName(at uint64) string {
	n, width := binary.Uvarint(r.mem.bytes(at+1, 3))
	if width <= 0 {
		fail("no name at %#x", at)
	}
	r.mem.spend(min(n, maxNameBytes))
	return printable(string(r.mem.bytes(at+1+uint64(width), min(n, maxNameBytes))))
}

// uncommon returns the address of a type's abi.UncommonType, or 0 if it has neither a name nor methods.
func (r *typeReader) uncommon(t *goType) uint64 {
	const flagUncommon = 1
	if r.mem.uint(t.at+typeFlags, 1)&flagUncommon == 0 {
		return 0
	}

	// An abi.UncommonType follows the words of the kind.
	words := map[reflect.Kind]uint64{reflect.Struct: 4, reflect.Pointer: 1, reflect.Func: 1, reflect.Slice: 1,
		reflect.Array: 3, reflect.Chan: 2, reflect.Map: r.mapWords, reflect.Interface: 4}[t.kind]
	return t.at + typeEnd + words*wordSize
}

// packageOf returns the import path of a named type's package, or "".
func (r *typeReader) packageOf(t *goType) string {
	uncommon := r.uncommon(t)
	if uncommon == 0 {
		return ""
	}
	offset := int32(r.mem.uint(uncommon, 4))
	if offset <= 0 {
		return ""
	}
	return r.readName(r.sections.typesBase + uint64(offset))
}

// importPath undoes the linker's escaping of the dots in the last element of a package's path.
func importPath(pkg string) string { return strings.ReplaceAll(pkg, "%2e", ".") }

// value is a variable in the program's memory: its type and its address.
type value struct {
	t  *goType
	at uint64
}

// field returns a field of a struct. ok is false if there is none of that name and kind.
func (r *typeReader) field(v value, name string, kind reflect.Kind) (f value, ok bool) {
	for _, f := range v.t.fields {
		if f.name == name {
			t := r.typeAt(f.typeAt)
			return value{t, v.at + f.offset}, t.kind == kind
		}
	}
	return value{}, false
}

// mustField is like field for a type whose layout is known.
func (r *typeReader) mustField(v value, name string, kind reflect.Kind) value {
	f, ok := r.field(v, name, kind)
	if !ok {
		fail("%s has no field %s of kind %v", v.t.name, name, kind)
	}
	return f
}

// pointee returns the variable that a pointer refers to. Its address is 0 for nil.
func (r *typeReader) pointee(pointer value) value {
	return value{r.elem(pointer.t), r.mem.word(pointer.at)}
}

// dynamic returns the value in an interface. Its type is nil for a nil interface.
func (r *typeReader) dynamic(v value) value {
	typeAt := r.mem.word(v.at)
	if typeAt == 0 {
		return value{}
	}

	if hasMethods := v.t != anyType && r.kindWord(v.t, 2) > 0; hasMethods {
		typeAt = r.mem.word(typeAt + wordSize) // the word is an itab
	}
	t := r.typeAt(typeAt)
	if t.direct {
		return value{t, v.at + wordSize}
	}
	return value{t, r.mem.word(v.at + wordSize)}
}

// isSet reports whether a struct has a field of that name that is not zero.
func (r *typeReader) isSet(v value, name string) bool {
	f, _ := r.field(v, name, reflect.Invalid)
	return f.t != nil && !r.mem.isZero(f)
}
