package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// libraryViewer returns the views of well-known structs of libraries, such as time.Time and sync.Map, whose fields
// would mean nothing to a user.
type libraryViewer struct {
	mem        *reader
	sections   *sections
	runtime    *runtimeReader
	types      *typeReader
	containers *containerReader
	views      *viewer
	scalars    *scalarFormatter
	format     *formatter
}

// A struct of a library is recognized by the package of its unexported fields, and by their names. A type that the user
// defines from it then reads the same, and one that merely has its name does not.

// is reports whether t is a struct of the package that has the given fields, and perhaps others.
func (t *goType) is(pkg string, fields ...string) bool {
	if t.pkg != pkg {
		return false
	}
	for _, name := range fields {
		if !slices.ContainsFunc(t.fields, func(f structField) bool { return f.name == name }) {
			return false
		}
	}
	return true
}

func isTimer(t *goType) bool {
	return t.is("time", "C", "initTimer") || t.is("time", "C", "initTicker")
}

// isHidden reports whether values of t are not shown: the structs of package sync except Map and Once, and the internal
// state of a protobuf message.
func isHidden(t *goType) bool {
	isSync := t.pkg == "sync" || t.pkg == "internal/sync"
	return isSync && !isOnce(t) && !t.is("sync", "m", "_") && !t.is("sync", "read", "dirty") || isMessageState(t)
}

func isOnce(t *goType) bool { return t.is("sync", "done", "m") }

func isLocation(t *goType) bool { return t.is("time", "name", "zone", "tx") }

// isMessageState reports whether t is the first field of a generated protobuf message.
func isMessageState(t *goType) bool {
	return t.is("google.golang.org/protobuf/internal/impl", "atomicMessageInfo")
}

// isMessageInternal reports whether a field of a protobuf message belongs to the library.
func (vw *viewer) isMessageInternal(name string, field value) bool {
	noUnknownFields := name == "unknownFields" && field.t.kind == reflect.Slice && vw.mem.word(field.at+wordSize) == 0
	return name == "sizeCache" || noUnknownFields
}

// isDefaultCost reports whether a field of an item of jellydator/ttlcache holds the function that returns no cost. The
// library makes one for each item, and an upgrade replaces them through package reflect.
//
// It goes by the function's name, so a user's function with such a name is not compared either.
func (vw *viewer) isDefaultCost(item *goType, name string, field value) bool {
	if name != "calculateCost" || item.pkg != "github.com/jellydator/ttlcache/v3" {
		return false
	}
	function := vw.runtime.functionAt(vw.mem.word(field.at))
	return function == "reflect.makeFuncStub" || strings.Contains(strings.ToLower(function), ".newitem")
}

// The fields of these packages' structs mean nothing to a user, so such a struct is shown as the name of its type.
var (
	// comparedPackages has the packages whose fields are still compared.
	comparedPackages = []string{"context", "log", "log/slog", "time"}
	// opaquePackages has the packages whose fields cannot be compared, since the running program decides their meaning.
	// A struct that is not zero is listed in Changes.Opaque.
	opaquePackages = []string{"internal/abi", "os", "reflect", "runtime"}
)

// wellKnownView returns the view of v, and true, if v is a struct of a library that reads better than by its fields.
func (lv *libraryViewer) wellKnownView(v value) (view, bool) {
	switch t := v.t; {
	case t.pkg == "":
		return view{}, false
	case isHidden(t):
		return view{form: hiddenForm, text: lv.scalars.lockText(v)}, true
	case isOnce(t):
		if lv.types.isSet(v, "done") {
			return leaf("<sync.Once, done>"), true
		}
		return leaf("<sync.Once>"), true

	case t.is("time", "wall", "ext", "loc"):
		w := leaf(lv.scalars.timeText(v))
		w.detail, w.zone = lv.readLocation(lv.types.pointee(lv.types.mustField(v, "loc", reflect.Pointer)))
		return w, true
	case isLocation(t):
		text, _ := lv.readLocation(v)
		return leaf(text), true
	case isTimer(t):
		return lv.runtime.timerView(v), true
	case t.is("math/big", "neg", "abs"):
		return leaf(lv.scalars.bigInt(v)), true
	case t.is("math/big", "a", "b"):
		return leaf(lv.scalars.bigRat(v)), true

	case t.is("errors", "s"):
		return lv.views.errorView(lv.types.mustField(v, "s", reflect.String)), true
	case t.is("fmt", "msg"):
		w := lv.views.errorView(lv.types.mustField(v, "msg", reflect.String))
		w.unshown = lv.views.structView(v).fields // the errors that it wraps
		return w, true
	case t.is("errors", "errs"):
		return lv.views.directView(lv.types.mustField(v, "errs", reflect.Slice)), true

	case t.is("log/slog", "num", "any"):
		return lv.slogValue(v), true
	case t.is("regexp", "expr", "prog"):
		w := lv.views.directView(lv.types.mustField(v, "expr", reflect.String))
		w.unshown = []namedValue{{"longest", lv.types.mustField(v, "longest", reflect.Bool)}}
		return w, true
	case t.is("strings", "addr", "buf"):
		return lv.containers.bufferView(lv.types.mustField(v, "buf", reflect.Slice), 0), true
	case t.is("bytes", "buf", "off", "lastRead"):
		buffer := lv.types.mustField(v, "buf", reflect.Slice)
		return lv.containers.bufferView(buffer, lv.mem.word(lv.types.mustField(v, "off", reflect.Int).at)), true

	case t.is("sync", "m", "_"):
		return lv.containers.syncMapView(lv.types.mustField(v, "m", reflect.Struct)), true
	case t.is("container/list", "root", "len"):
		return lv.containers.linkedListView(v), true
	case t.is("container/list", "next", "prev", "list", "Value"): // its neighbours are shown with their list
		held := lv.types.mustField(v, "Value", reflect.Interface)
		return view{form: recordForm, fields: []namedValue{{"Value", held}}}, true
	case t.is("github.com/google/btree", "degree", "length", "root"):
		w := lv.containers.googleBTreeView(lv.types.mustField(v, "root", reflect.Pointer))
		if context := lv.types.pointee(lv.types.mustField(v, "cow", reflect.Pointer)); context.at != 0 {
			if less, found := lv.types.field(context, "less", reflect.Func); found { // since the tree is generic
				w.unshown = []namedValue{{"less", less}}
			}
		}
		return w, true
	case isRadixTree(t):
		return lv.containers.radixTreeView(v), true
	case t.is(library.MemDB, "schema", "root", "primary"):
		return lv.containers.memDBView(v), true

	case t.is("sync/atomic", "v") && strings.HasSuffix(t.name, ".Bool"):
		flag := lv.types.mustField(v, "v", reflect.Uint32)
		return leaf(lv.scalars.scalar(value{&goType{kind: reflect.Bool}, flag.at})), true
	}
	return lv.typeNameView(v)
}

// typeNameView returns the view of v, and true, if v is a struct that is shown as the name of its type, such as
// <os.File>. Some of its contents may still be compared.
func (lv *libraryViewer) typeNameView(v value) (view, bool) {
	w := view{form: leafForm}
	switch t := v.t; {
	case t.is("reflect", "t"):
		w.detail = lv.types.typeAt(v.at).name
	case t.is("os", "file"):
		if file := lv.types.pointee(lv.types.mustField(v, "file", reflect.Pointer)); file.at != 0 {
			w.unshown = []namedValue{{"name", lv.types.mustField(file, "name", reflect.String)}}
		}
	case t.is("html/template", "text", "nameSpace"):
		w.detail = lv.templateSources(v)

	// A Replacer is rebuilt on its first use.
	case slices.Contains(opaquePackages, t.pkg), t.is("strings", "once", "oldnew"):
		if !lv.mem.isZero(v) {
			w.opaque = "the contents of its " + t.name
		}
	case slices.Contains(comparedPackages, t.pkg):
		w.unshown = lv.views.structView(v).fields
	default:
		return view{}, false
	}
	w.text = "<" + v.t.name + ">"
	return w, true
}

// templateSources describes the texts from which a set of html/template was parsed. They are compared in place of its
// parse trees, which change when a template first runs.
func (lv *libraryViewer) templateSources(template value) string {
	follow := func(v value, field string) value {
		if v.at == 0 {
			return v
		}
		return lv.types.pointee(lv.types.mustField(v, field, reflect.Pointer))
	}
	space := follow(template, "nameSpace")
	if space.at == 0 {
		return ""
	}

	var sources []string
	set := lv.containers.mapView(lv.types.mustField(space, "set", reflect.Map))
	for name, member := range emptyIfNil(set, view{form: mapForm}).each {
		if tree := follow(follow(lv.types.pointee(member), "text"), "Tree"); tree.at != 0 {
			text := lv.types.mustField(tree, "text", reflect.String)
			sources = append(sources, lv.format.inline(name, changeLimits)+": "+lv.format.inline(text, changeLimits))
		}
	}
	slices.Sort(sources)
	return strings.Join(sources, ", ")
}

// unwrapAtomic returns the variable that a type of package sync/atomic holds or points to. For a nil atomic.Pointer,
// its address is 0.
func (r *typeReader) unwrapAtomic(v value) (inner value, ok bool) {
	if !v.t.is("sync/atomic", "v") || strings.HasSuffix(v.t.name, ".Bool") {
		return value{}, false
	}

	last := v.t.fields[len(v.t.fields)-1]
	inner = value{r.typeAt(last.typeAt), v.at + last.offset}
	if inner.t.kind != reflect.UnsafePointer {
		return inner, true
	}
	// An atomic.Pointer[T] begins with a field of type [0]*T.
	marker := r.typeAt(v.t.fields[0].typeAt)
	return value{r.elem(r.elem(marker)), r.mem.word(inner.at)}, true
}

// errorView returns the view of an error whose text is the string message.
func (vw *viewer) errorView(message value) view {
	w := vw.directView(message)
	w.typeName, w.boxed = "error", true
	return w
}
