package state

import (
	"hash/maphash"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// Skipped reports whether a field with this tag is left out of the saved state.
func Skipped(tag reflect.StructTag) bool { return tag.Get("lockstep") == "-" }

// Inert reports whether a library's type, given as PATH.NAME, holds no data of the program although it may change.
func Inert(name string) bool {
	switch name {
	case "sync.Mutex", "sync.RWMutex", "sync.WaitGroup", "sync.Cond", "sync.Pool", "strings.Replacer",
		"html/template.Template", "os.File", "reflect.rtype", "internal/abi.Type", messageState:
		return true
	}
	return false
}

// messageState is the type of the first field of a protobuf message. It caches a pointer to the message's description.
const messageState = "google.golang.org/protobuf/internal/impl.MessageState"

var (
	locationType = reflect.TypeFor[time.Location]()
	syncMapType  = reflect.TypeFor[sync.Map]()
	seedType     = reflect.TypeFor[maphash.Seed]()
	timerType    = reflect.TypeFor[time.Timer]()
	errorType    = reflect.TypeFor[error]()
)

func fullName(t reflect.Type) string { return t.PkgPath() + "." + t.Name() }

// memoized returns f with a cache. Reflection is slow, and the same types are examined many times.
func memoized[V any](f func(reflect.Type) V) func(reflect.Type) V {
	cache := map[reflect.Type]V{}
	return func(t reflect.Type) V {
		v, known := cache[t]
		if !known {
			v = f(t)
			cache[t] = v
		}
		return v
	}
}

// fieldsOf returns the fields of a struct that can hold data, and nil for another type.
var fieldsOf = memoized(listFields)

func listFields(t reflect.Type) (fields []reflect.StructField) {
	if t.Kind() != reflect.Struct {
		return nil
	}
	for i := range t.NumField() {
		if f := t.Field(i); f.Name != "_" && !isCache(t, f) {
			f.Type = realType(t, f)
			fields = append(fields, f)
		}
	}
	return fields
}

// isCache reports whether f is a field of a library's struct t that the library rebuilds if it is zero.
func isCache(t reflect.Type, f reflect.StructField) bool {
	switch t {
	case reflect.TypeFor[sync.Pool]():
		return f.Name != "New"
	case reflect.TypeFor[sync.Cond]():
		return f.Name != "L"
	}
	return (f.Name == "state" || f.Name == "sizeCache") && isMessage(t)
}

// isMessage reports whether t is a protobuf message.
var isMessage = memoized(func(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() > 0 && fullName(t.Field(0).Type) == messageState
})

// isOpaque reports whether a copy of a value of type t would be meaningless in another instance of the module. Such a
// value can be kept only as a preset.
func isOpaque(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.Uintptr, reflect.UnsafePointer:
		return true
	case reflect.Pointer:
		// The runtime's data lies beyond the end of these structs, or knows their addresses.
		switch fullName(t.Elem()) {
		case "os.File", "time.Timer", "time.Ticker", "reflect.rtype", "internal/abi.Type":
			return true
		}
	case reflect.Struct:
		// A unique.Handle is compared by address. Hashes depend on a key that each instance generates anew.
		return t.PkgPath() == "unique" || t == seedType || t == syncMapType
	}
	return false
}

// classOf returns the class of t regardless of its methods, and the type of its elements, if any.
func classOf(t reflect.Type) (c class, elem reflect.Type) {
	switch k := t.Kind(); {
	case isOpaque(t):
		return asOpaque, nil
	case k == reflect.Bool:
		return asBool, nil
	case k >= reflect.Int && k <= reflect.Int64:
		return asInt, nil
	case k >= reflect.Uint && k <= reflect.Uint64:
		return asUint, nil
	case k == reflect.Float32 || k == reflect.Float64:
		return asFloat, nil
	case k == reflect.Complex64 || k == reflect.Complex128:
		return asComplex, nil
	case k == reflect.String:
		return asString, nil
	case k == reflect.Array:
		return asArray, t.Elem()
	case k == reflect.Pointer:
		return asPointer, t.Elem()
	case k == reflect.Slice:
		return asSlice, t.Elem()
	case k == reflect.Map:
		return asMap, t.Elem()
	case k == reflect.Interface:
		return asInterface, nil
	case t.ConvertibleTo(reflect.TypeFor[time.Time]()):
		return asTime, reflect.TypeFor[*time.Location]()
	case t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() ||
		t == reflect.TypeFor[sync.WaitGroup]():
		return asLock, nil
	case t.PkgPath() == "sync/atomic" && strings.HasPrefix(t.Name(), "Pointer["):
		// It is laid out as a *T, and its first field has the type [0]*T.
		return asPointer, t.Field(0).Type.Elem().Elem()
	}
	return asStruct, nil
}

// isLibraryType reports whether the user cannot edit the named type t: a library declares it, or protoc generates it.
func (c *Config) isLibraryType(t reflect.Type) bool {
	return t.PkgPath() != "" && !slices.Contains(c.Packages, t.PkgPath()) || isMessage(t)
}

// isOpenInterface reports whether t is an interface that may hold a library's private types.
func (c *Config) isOpenInterface(t reflect.Type) bool {
	if t.Kind() != reflect.Interface || t.NumMethod() == 0 || slices.Contains(c.Packages, t.PkgPath()) {
		return false
	}
	// A protobuf oneof is named isMessage_Field. A call of t.Method would make the linker keep all methods of all types.
	isOneof := t.NumMethod() == 1 && strings.HasPrefix(t.Name(), "is") && strings.Contains(t.Name(), "_")
	return !isOneof
}

// isReplaceable reports whether t is a pointer, slice or map that is taken from New as a whole while it is unchanged,
// if one of the user's structs holds it. That is so if it may reach a value that cannot be saved. The user's own
// structs are saved field by field instead.
func (c *Config) isReplaceable(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer:
		if isOpaque(t) || t.Elem().Kind() == reflect.Struct && !c.isLibraryType(t.Elem()) {
			return false
		}
	case reflect.Slice, reflect.Map:
	default:
		return false
	}

	// If nothing is found, that holds for each type on the way too.
	seen := map[reflect.Type]bool{}
	if c.reachesUnsavable(t, seen) {
		return true
	}
	maps.Copy(c.savable, seen)
	return false
}

func (c *Config) reachesUnsavable(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || c.savable[t] {
		return false
	}
	seen[t] = true

	class, elem := classOf(t)
	if class.isScalar() || class == asString || class == asTime || class == asLock || isMessage(t) {
		return false
	}
	if _, marshaled := marshalerOf(t); marshaled {
		return false
	}

	switch {
	case class == asOpaque || c.isOpenInterface(t):
		return true
	case class == asMap && c.reachesUnsavable(t.Key(), seen):
		return true
	case elem != nil:
		return c.reachesUnsavable(elem, seen)
	}
	return slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
		return !Skipped(f.Tag) && c.reachesUnsavable(f.Type, seen)
	})
}

// structName returns the name of a struct type in labels: without its package and its type arguments.
func structName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	return name
}
