package image

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/library"
)

// layout describes how to walk values of a type. It is computed once per type.
type layout struct {
	stateless bool // the type holds nothing to compare, or only process-local values
	special   func(*walker, reflect.Value) *Image
	fields    []field
	locks     []int
}

type field struct {
	index int
	name  string
}

var layouts sync.Map // caches layoutOf: maps reflect.Type to *layout

func layoutOf(t reflect.Type) *layout {
	if known, ok := layouts.Load(t); ok {
		return known.(*layout)
	}
	how := &layout{special: specialOf(t), stateless: isStateless(t)}
	if t.Kind() == reflect.Struct && !how.stateless {
		for i := range t.NumField() {
			f := t.Field(i)
			switch {
			case isLock(f.Type):
				how.locks = append(how.locks, i)
			case !isSkippedField(f) && !isStateless(f.Type):
				how.fields = append(how.fields, field{i, "." + f.Name})
			}
		}
	}
	layouts.Store(t, how)
	return how
}

// HoldsState reports whether an image of a value of type t can have contents.
func HoldsState(t reflect.Type) bool { return !layoutOf(t).stateless }

func isStateless(t reflect.Type) bool { return !holdsState(t, map[reflect.Type]bool{}) }

// isSkippedField reports whether the walk skips the field f: it is named _, or is bookkeeping in generated code, such
// as protobuf's size cache.
// Encoding a message fills that cache. Generated code lies in any package, so this goes by names, and errs towards a
// pass for a user's field with such a name.
func isSkippedField(f reflect.StructField) bool {
	return f.Name == "_" || f.Name == "sizeCache" || strings.HasSuffix(f.Name, "_sizecache") || strings.HasSuffix(f.Name, "_NoUnkeyedLiteral")
}

// holdsState reports whether a value of type t can hold replicated state.
//
// Functions, channels and addresses cannot be compared between machines, so a type with nothing else holds none. That
// errs towards a pass: the keys of a map of channels, and the length of a slice of functions, are skipped too.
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
	case reflect.Map: // a set (values of type struct{}) holds state in its keys alone
		return t.Elem().Kind() == reflect.Struct && t.Elem().NumField() == 0 || holdsState(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); !isSkippedField(f) && holdsState(f.Type, seen) {
				return true
			}
		}
		return false
	}
	return true
}

// localPackages lists the packages with process-local types, besides the libraries that isLocalPackage finds by their
// kind. "..." matches all subpackages. Prometheus and OpenTelemetry have exporters and plug-ins in many modules, so all
// their packages count, also those with data.
var localPackages = strings.Fields(`
bufio context crypto/tls database/sql/driver html/template internal... io net net/http... os... plugin reflect
runtime... sync... syscall testing... text/template time unique
github.com/prometheus... go.opentelemetry.io...
google.golang.org/protobuf/internal... google.golang.org/protobuf/reflect... google.golang.org/protobuf/runtime...`)

// localRaftTypes lists the hashicorp/raft types that a machine may reference but that are not part of its state.
var localRaftTypes = strings.Fields("Config FileSnapshotStore InmemSnapshotStore InmemStore InmemTransport LogCache NetworkTransport Observer Raft Transport")

// isProcessLocal reports whether t is a process-local type, which the memory walk skips: a struct or interface type
// that is listed in localRaftTypes, comes from a local package, or has a name that ends in "Logger".
//
// The name is the only sign of a user's own logger, whose buffers and counters differ between correct machines. The
// rules err towards a pass, since state in such a type is not compared. So the summary lists what they have skipped.
func isProcessLocal(t reflect.Type) bool {
	if t.PkgPath() == "" || t.Kind() != reflect.Struct && t.Kind() != reflect.Interface {
		return false
	}
	if t.PkgPath() == library.HashicorpRaft {
		return slices.Contains(localRaftTypes, t.Name())
	}
	return strings.HasSuffix(t.Name(), "Logger") || isLocalPackage(t.PkgPath())
}

// isLocalPackage reports whether the types of a package belong to one process. Those of a database do, since only its
// contents matter. A library.Mapper is walked, to reach the database in it.
func isLocalPackage(path string) bool {
	isListed := slices.ContainsFunc(localPackages, func(p string) bool {
		above, tree := strings.CutSuffix(p, "...")
		return path == above || tree && strings.HasPrefix(path, above+"/")
	})
	return isListed || isStore(path) ||
		library.Of(path).Is(library.Logger, library.Metrics, library.Tracer, library.Network, library.Concurrency)
}
