package image

import (
	"reflect"
	"slices"
	"strings"
)

// layout describes how to walk values of a type. It is computed once per type.
type layout struct {
	stateless       bool // the type holds nothing to compare, or only process-local values
	special         func(*walker, reflect.Value) *Image
	isHeap, isError bool
	// skipped has the types that the walk misses in a value of this type.
	skipped Survey

	// fields has one entry for each part of a struct's image, and locks the indexes of the struct's mutexes.
	fields []field
	locks  []int
	// owner is the name of a struct's type, without its type arguments. It is "" for a struct without a name.
	owner string
	shape
}

type field struct {
	reflect.StructField
	name string // as a path shows it
	role role
	// isLink is set if the field points to a struct of the type that has it.
	isLink bool
}

func (m *module) layoutOf(t reflect.Type) *layout {
	if known, ok := m.layouts.Load(t); ok {
		return known.(*layout)
	}

	how := &layout{special: specialOf(t), stateless: !HoldsState(t), isHeap: isHeap(t),
		isError: t.Implements(reflect.TypeFor[error]())}
	switch {
	case how.stateless:
		how.skipped.skip(t, map[reflect.Type]bool{})
	case t.Kind() == reflect.Struct && how.special == nil:
		how.special = m.containerOf(t)
		how.describeStruct(t)
	}

	known, _ := m.layouts.LoadOrStore(t, how)
	return known.(*layout)
}

func (how *layout) describeStruct(t reflect.Type) {
	if t.Name() != "" {
		how.owner, _, _ = strings.Cut(t.String(), "[")
	}

	for i := range t.NumField() {
		switch f := t.Field(i); {
		case isLock(f.Type):
			how.locks = append(how.locks, i)
		case !HoldsState(f.Type):
			how.skipped.skip(f.Type, map[reflect.Type]bool{})
		case !isSkippedField(f):
			how.fields = append(how.fields, field{StructField: f, name: "." + f.Name, isLink: pointsTo(f.Type, t)})
		}
	}
	findShape(how, t)
}

// HoldsState reports whether an image of a value of type t can have contents.
func HoldsState(t reflect.Type) bool { return holdsState(t, map[reflect.Type]bool{}) }

// isSkippedField reports whether the walk skips the field f: it is named _, or is bookkeeping in generated code, such as
// protobuf's size cache, which encoding a message fills. Generated code lies in any package, so this goes by names, and
// errs towards a pass for a user's field with such a name.
func isSkippedField(f reflect.StructField) bool {
	return f.Name == "_" || f.Name == "sizeCache" ||
		strings.HasSuffix(f.Name, "_sizecache") || strings.HasSuffix(f.Name, "_NoUnkeyedLiteral")
}

// holdsState reports whether a value of type t can hold replicated state. seen has the types that were entered.
//
// Functions, channels and addresses cannot be compared between machines, so a type with nothing else holds none. That
// errs towards a pass: it skips the length of a slice of functions, and the keys of a map of channels.
func holdsState(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	if specialOf(t) != nil {
		return true
	}
	if isProcessLocal(t) {
		return false
	}

	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
		return false
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return holdsState(t.Elem(), seen)
	case reflect.Map:
		isSet := t.Elem().Kind() == reflect.Struct && t.Elem().NumField() == 0
		return isSet || holdsState(t.Elem(), seen)
	case reflect.Struct:
		return anyField(t, 0, func(f reflect.StructField) bool { return !isSkippedField(f) && holdsState(f.Type, seen) })
	}
	return true
}

// localRaftTypes lists the hashicorp/raft types that a machine may reference but that are not part of its state.
var localRaftTypes = strings.Fields("Config FileSnapshotStore InmemSnapshotStore InmemStore InmemTransport LogCache NetworkTransport Observer Raft Transport")

// isProcessLocal reports whether t is a process-local type, which the memory walk skips: a struct or interface type
// that is listed in localRaftTypes, comes from a local package, or has a name that ends in "Logger".
//
// The name is the only sign of an unknown logger, whose buffers and counters differ between correct machines. The
// rules err towards a pass, since state in such a type is not compared. So the summary lists what they have skipped.
func isProcessLocal(t reflect.Type) bool {
	path := t.PkgPath()
	if path == "" || t.Kind() != reflect.Struct && t.Kind() != reflect.Interface {
		return false
	}
	if path == "github.com/hashicorp/raft" {
		return slices.Contains(localRaftTypes, t.Name())
	}
	return strings.HasSuffix(t.Name(), "Logger") || isLocalPackage(path)
}
