package image

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// typeInfo describes how to walk the values of a type. It is computed once for each type and rule.
type typeInfo struct {
	// stateless is set if the type holds nothing to compare, or only process-local values.
	stateless bool
	// customRead, unless it is nil, builds the image in place of the ordinary walk, as for time.Time or a database.
	customRead func(*walker, reflect.Value) *Image
	// mark is the entry of Rule.Local that names the type or the type that it points to, or "".
	mark string
	// isHeap is set if the type implements heap.Interface.
	isHeap bool
	// isError is set if the type implements error.
	isError bool
	// skipped lists the types that the walk does not enter in a value of this type, or is nil.
	skipped *Survey
	// hasTransactions is set if a value may lead to a database's transaction.
	hasTransactions bool
	// transactions has the indexes of the fields that the image omits, but that may lead to a transaction.
	transactions []int

	// fields has one entry for each part of a struct's image.
	fields []field
	// marked has the fields that the user has declared local, by a directive or the tag lockstep:"-".
	marked []field
	// locks has the fields that are mutexes.
	locks []*lockField
	// owner and traits are copied to each image of the struct.
	owner  string
	traits traits
	shape
}

// field is a field of a struct, with the facts that the walk needs.
type field struct {
	reflect.StructField
	name string // as a path shows it
	mark string // the entry of Rule.Local that names the field, or ""
	role role
	// isLink is set if the field points to a struct of the type that has it.
	isLink bool
}

// infoOf returns the typeInfo of t, which it caches.
func (r *compiledRule) infoOf(t reflect.Type) *typeInfo {
	if known, ok := r.infos.Load(t); ok {
		return known.(*typeInfo)
	}

	info := &typeInfo{customRead: customReaderOf(t), stateless: r.isStateless(t), mark: r.markOf(t), isHeap: isHeap(t),
		isError: t.Implements(reflect.TypeFor[error]())}
	info.hasTransactions = r.leadsToTransaction(t, map[reflect.Type]bool{})
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if isLock(t.Field(i).Type) {
			info.locks = append(info.locks, &lockField{index: i})
		}
	}

	var skipped Survey
	switch {
	case info.stateless:
		r.surveySkipped(&skipped, t, map[reflect.Type]bool{})
	case t.Kind() == reflect.Struct && info.customRead == nil:
		r.describeStruct(info, t, &skipped)
	}
	if !reflect.ValueOf(skipped).IsZero() {
		info.skipped = &skipped
	}

	// Concurrent walks must agree on one typeInfo, since images compare it by address.
	known, _ := r.infos.LoadOrStore(t, info)
	return known.(*typeInfo)
}

// describeStruct fills in info for the struct t, and adds the types of the fields that it omits to skipped.
func (r *compiledRule) describeStruct(info *typeInfo, t reflect.Type, skipped *Survey) {
	if info.customRead = r.containerOf(t); info.customRead != nil {
		info.customRead = recovering(info.customRead)
		return
	}
	if r.readsAsBolt(t) {
		info.customRead = recovering(boltImage)
		return
	}
	info.owner = r.nameOf(t)
	info.traits = r.traitsOf(t)

	// Only the last case puts a field into the image.
	for i := range t.NumField() {
		f := field{StructField: t.Field(i)}
		f.name = "." + f.Name
		f.isLink = pointsTo(f.Type, t)
		f.mark = r.markOfField(t, f.StructField)

		switch {
		case isLock(f.Type):
		case f.mark != "", f.Tag.Get("lockstep") == "-" && !r.withLayout:
			info.marked = append(info.marked, f)
		case isMapperInternal(t, f.StructField):
		case r.isStateless(f.Type), r.isScratch(t, f.StructField):
			if r.leadsToTransaction(f.Type, map[reflect.Type]bool{}) {
				info.transactions = append(info.transactions, i)
			}
			r.surveySkipped(skipped, f.Type, map[reflect.Type]bool{})
			if isGenerator(f.Type) {
				skipped.Layouts = append(skipped.Layouts,
					"the state of a random number generator in "+info.owner+f.name)
			}
		case !isSkippedField(t, f.StructField):
			info.fields = append(info.fields, f)
		}
	}
	r.findShape(info, t)

	// Values of these types may be transactions, although their fields lead to state.
	switch {
	case isOfGorm(t, "DB"):
		info.customRead = gormImage
	case isOfGorm(t, "PreparedStmtTX"):
		info.customRead = onlyTransactions
	case r.storeOfTransaction(t) == library.GoMemDB:
		info.customRead = memDBTxnImage
	}
}

// traitsOf returns the traits of the images of the struct t.
func (r *compiledRule) traitsOf(t reflect.Type) traits {
	switch {
	case t.Name() == "" && r.holdsOnlyScalars(t):
		// A directive can name only the field that holds an unnamed struct, and must not hide other data in it.
		return standalone
	case !r.isOwn(t.PkgPath()):
		return 0
	case anyField(t, 0, func(f reflect.StructField) bool { return pointsTo(f.Type, t) }):
		return ownType
	}
	return ownType | standalone
}

// holdsOnlyScalars reports whether a value of t has no other state than numbers, bools and times.
func (r *compiledRule) holdsOnlyScalars(t reflect.Type) bool {
	if isNumber(t) || t == reflect.TypeFor[time.Time]() || r.isStateless(t) {
		return true
	}
	isOther := func(f reflect.StructField) bool { return !r.holdsOnlyScalars(f.Type) }
	return t.Kind() == reflect.Struct && !anyField(t, 0, isOther)
}

func (r *compiledRule) isStateless(t reflect.Type) bool {
	return !r.holdsState(t, map[reflect.Type]bool{})
}

// isSkippedField reports whether the walk skips the field f of t: it is named _, or is bookkeeping in generated code,
// such as protobuf's size cache.
// Encoding a message fills that cache. Generated code lies in any package, so this goes by names, and also skips a
// user's field with such a name.
func isSkippedField(t reflect.Type, f reflect.StructField) bool {
	if f.Name == "sizeCache" {
		return isMessage(reflect.PointerTo(t))
	}
	return f.Name == "_" || strings.HasSuffix(f.Name, "_sizecache") || strings.HasSuffix(f.Name, "_NoUnkeyedLiteral")
}

// isMessage reports whether t is a message of protobuf, or an interface for those.
func isMessage(t reflect.Type) bool {
	_, isNew := t.MethodByName("ProtoReflect")
	_, isOld := t.MethodByName("ProtoMessage")
	return isNew || isOld
}

// holdsState reports whether a value of type t can hold replicated state. seen has the types that were entered.
//
// Functions, channels and addresses cannot be compared between machines, so a type with nothing else holds none. A
// difference in the length of a slice of functions is therefore missed.
func (r *compiledRule) holdsState(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return true // the links of a trie may be all its data
	}
	seen[t] = true
	defer delete(seen, t)
	if customReaderOf(t) != nil {
		return true
	}
	if r.isProcessLocal(t) {
		return false
	}

	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
		return false
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return !(t.Kind() == reflect.Pointer && isOfC(t.Elem())) && r.holdsState(t.Elem(), seen)
	case reflect.Map:
		isSet := t.Elem().Kind() == reflect.Struct && t.Elem().NumField() == 0
		return isSet || r.holdsState(t.Elem(), seen) || r.holdsState(t.Key(), seen)
	case reflect.Struct:
		return anyField(t, 0, func(f reflect.StructField) bool {
			isSkipped := isSkippedField(t, f) || isMapperInternal(t, f)
			return !isSkipped && r.holdsState(f.Type, seen)
		})
	}
	return true
}

// isOfC reports whether cgo has declared t. The memory behind a pointer to it may have been freed.
func isOfC(t reflect.Type) bool { return strings.HasPrefix(t.Name(), "_Ctype_") }

// isGenerator reports whether t is a generator of random numbers, or points to one.
func isGenerator(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() != "hash/maphash" && library.Of(t.PkgPath()).Kind == library.Random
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
// The name is the only sign of an unknown logger, whose buffers and counters differ between correct machines. State
// in a skipped type is not compared, so the summary lists those types.
//
// Only a directive or Rule.SkipOwnLoggers makes a type of the user's local, and libraries are classified as
// for twins under WebAssembly.
func (r *compiledRule) isProcessLocal(t reflect.Type) bool {
	path := t.PkgPath()
	if path == "" || t.Kind() != reflect.Struct && t.Kind() != reflect.Interface {
		return false
	}
	if path == library.HashicorpRaft {
		return slices.Contains(localRaftTypes, t.Name())
	}

	switch l := library.Of(path); {
	case isStore(path):
		return path != "database/sql" || !strings.HasPrefix(t.Name(), "Null")
	case isOfC(t), l.Store != library.GoMemDB && r.storeOfTransaction(t) != "":
		return true
	case r.isOwn(path) && r.SkipOwnLoggers && strings.HasSuffix(t.Name(), "Logger"):
		return true
	case r.isOwn(path), t.Kind() == reflect.Interface && isMessage(t):
		return false
	case r.withLayout && (l.Kind == library.Random || path == "internal/chacha8rand"): // the state of rand.ChaCha8
		return false
	case l.IsLocal(t.Name()), l.Kind == library.Random:
		return true
	case l.Is(library.Logger, library.Metrics, library.Tracer): // a plain value, such as a slog.Attr
		return false
	}
	return strings.HasSuffix(t.Name(), "Logger") || isLocalPackage(path)
}

// isLocalPackage reports whether the types of a package belong to one process. A database's types do, since only its
// contents matter. A library.Mapper is walked, to reach the database in it.
func isLocalPackage(path string) bool {
	isListed := slices.ContainsFunc(localPackages, func(p string) bool {
		above, tree := strings.CutSuffix(p, "...")
		return path == above || tree && strings.HasPrefix(path, above+"/")
	})
	return isListed || isStore(path) ||
		library.Of(path).Is(library.Logger, library.Metrics, library.Tracer, library.Network, library.Concurrency)
}
