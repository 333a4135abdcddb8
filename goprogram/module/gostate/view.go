package gostate

import "reflect"

// form is the kind of a view. Every Go value reads as one of these few forms, so Show and Compare need not know Go's
// types.
type form uint8

const (
	leafForm   form = iota // a short text, such as a number
	stringForm             // a string or bytes of any length
	recordForm             // named fields
	listForm               // elements in order
	mapForm                // entries with keys, in no particular order
	hiddenForm             // a value that is not shown, such as a lock
)

// view is a value as it is shown and compared, after pointers and interfaces have been followed. It holds no items
// itself: they are read from the memory on demand. Its form says which of the other fields apply.
type view struct {
	form form
	// typeName is the name of the value's type.
	typeName string
	// boxed is set if the value is in an interface, so that its text must name its type.
	boxed bool
	// identity identifies an object that several paths may share, and that may be a part of a cycle. It is zero for
	// other values.
	identity identity

	// route describes the pointers and interfaces that were followed to the value.
	route route
	// pointee is the variable behind the last pointer, or zero.
	pointee extent
	// storage is the memory with the contents of a slice, map or channel, or zero.
	storage extent

	// text is the text of a leaf.
	text string
	// familiar, unless it is "", is shown in the place of the value (see Options.Familiar).
	familiar string
	// status is shown after the value, as in "[] (closed)".
	status string
	// detail is compared, but is shown only if the values' texts are equal. An example is a channel's capacity.
	detail string
	// zone is the location of a time. detail has its name.
	zone zone
	// unshown has fields that are compared, but not shown.
	unshown []namedValue
	// opaque names a part of the value that cannot be read, and so cannot be compared.
	opaque string
	// closure is the address of a function value, or 0.
	closure uint64
	// plainType is the type of a value that reads as the language defines it. It is nil for a well-known struct of a
	// library.
	plainType *goType
	// hasEncoder is set for a part of a reply whose type has a method such as MarshalJSON.
	hasEncoder bool
	// data is the address of a string's bytes, or of a list's if flatElem is set.
	data uint64
	// length is the number of bytes at data.
	length uint64
	// isBytes is set for a string form that is a slice or array of bytes, and so may not be text.
	isBytes bool
	// fields has the fields of a record.
	fields []namedValue
	// derived has the formulas (derived.go) of each field that may be layout. It is nil unless layout is ignored.
	derived map[string]formulas
	// bTree is the struct itself, if layout is ignored and the struct may be the root of a B-tree.
	bTree value
	// each yields the items of a list or map. In a list, the keys have a nil type.
	each func(yield func(key, elem value) bool)
	// flatElem is the element type of a list without pointers, which can be compared by its bytes. Otherwise it is nil.
	flatElem *goType
	// linked is set for a list whose elements lie in objects of their own, to which a program may keep pointers.
	linked bool
	// isDatabase is set for a database: a map of indexes, each with rows.
	isDatabase bool
}

// identity is the address of an object, and the address of its type. A struct and its first field differ only in the
// type.
type identity struct{ at, typeAt uint32 }

type namedValue struct {
	name string
	value
}

func leaf(text string) view { return view{form: leafForm, text: text} }

// opaqueLeaf returns the view of a value that reads as its name, and has a part that cannot be compared.
func opaqueLeaf(name, part string) view {
	return view{form: leafForm, text: "<" + name + ">", opaque: part}
}

// maxIndirections bounds the pointers and interfaces that lead to one value. They can form a cycle.
const maxIndirections = 64

// viewer returns the view of any value. It follows pointers and interfaces, and reads structs. It leaves containers,
// the types of libraries and the rules for twins to other components.
type viewer struct {
	mem        *reader
	runtime    *runtimeReader
	types      *typeReader
	containers *containerReader
	libraries  *libraryViewer
	twinViews  *twinViewer
	scalars    *scalarFormatter

	// familiar is set if views get familiar texts. It is Options.Familiar, except within withoutFamiliar.
	familiar bool
	// matching is set within formatter.matchText. Views then omit the parts in which corresponding items may differ.
	matching bool
}

// view returns how v reads. An unreadable value is a leaf that says so.
func (vw *viewer) view(v value) (w view) {
	if reason := catchUnreadable(func() { w = vw.follow(v) }); reason != "" {
		return unreadableLeaf(reason)
	}
	return w
}

func unreadableLeaf(reason unreadable) view { return leaf(unreadablePrefix + string(reason) + ">") }

const unreadablePrefix = "<unreadable: "

// follow goes through pointers, interfaces and atomic variables, and returns the view of what they lead to.
func (vw *viewer) follow(v value) view {
	name, boxed := v.t.name, false
	var shared identity
	var pointee extent
	var taken route

	for range maxIndirections {
		vw.mem.spend(1)
		if w, ok := vw.twinViews.replacedView(v); ok {
			return w
		}

		// Each case either steps to an inner value and continues, or sets w.
		var w view
		switch inner, isAtomic := vw.types.unwrapAtomic(v); {
		case isAtomic && inner.at != 0:
			if v.t.fields[len(v.t.fields)-1].offset != inner.at-v.at { // not its field: an atomic.Pointer
				taken.pointers++
				pointee = extentOf(inner.t, inner.at, inner.t.size)
				if inner.t.pointers {
					shared = identity{uint32(inner.at), uint32(inner.t.at)}
				}
			}
			v = inner
			continue
		case isAtomic:
			w = leaf("nil")

		case v.t.kind == reflect.Interface:
			if v = vw.types.dynamic(v); v.t != nil {
				name, boxed = v.t.name, true
				taken.dynamicType = uint32(v.t.at)
				continue
			}
			w = leaf("nil")

		case v.t.kind == reflect.Pointer:
			if v = vw.types.pointee(v); v.at != 0 {
				taken.pointers++
				pointee = extentOf(v.t, v.at, v.t.size)
				if v.t.pointers {
					shared = identity{uint32(v.at), uint32(v.t.at)}
				}
				continue
			}
			if w = leaf("nil"); isHidden(v.t) {
				w.form = hiddenForm
			}

		default:
			w = vw.directView(v)
			w.hasEncoder = vw.twinViews.rules.comparesReplies() && vw.types.encodesItself(v.t)
			if vw.familiar && !vw.matching { // two values may have one familiar text
				w.familiar = vw.scalars.familiarText(v)
			}
		}

		// The view also records how it was reached, for the checks of types, cycles and sharing.
		w.route = taken
		if w.typeName == "" { // an error has a name of its own
			w.typeName, w.boxed = name, boxed
		}
		if w.identity == (identity{}) {
			w.identity = shared
		}
		if v.t != nil && !isLocation(v.t) { // a time.Location never changes, so its sharing is irrelevant
			w.pointee = pointee
		}
		return w
	}
	fail("its pointers form a cycle")
	return view{}
}

// directView returns the view of a value that is neither a pointer nor an interface.
func (vw *viewer) directView(v value) view {
	vw.mem.check(v.at, 1, v.t.size)
	if vw.twinViews.skipsTelemetry(v.t) {
		return view{form: hiddenForm}
	}
	if w, ok := vw.libraries.wellKnownView(v); ok {
		return w
	}
	if vw.twinViews.rules != nil {
		return vw.twinViews.twinView(v)
	}
	w := vw.plainView(v)
	w.plainType = v.t
	return w
}

// plainView returns the view of a value by its kind alone, without the rules for libraries and for twins.
func (vw *viewer) plainView(v value) view {
	switch v.t.kind {
	case reflect.Struct:
		return vw.structView(v)
	case reflect.String:
		return vw.containers.stringView(vw.mem.word(v.at), vw.mem.word(v.at+wordSize))
	case reflect.Array:
		return vw.containers.elementsView(vw.types.elem(v.t), v.at, vw.types.kindWord(v.t, 2))
	case reflect.Slice:
		return vw.containers.sliceView(v)
	case reflect.Map:
		return vw.containers.mapView(v)
	case reflect.Chan:
		return vw.containers.channelView(v)
	case reflect.Func:
		return vw.runtime.funcView(v)
	case reflect.UnsafePointer:
		if vw.mem.word(v.at) == 0 {
			return leaf("nil")
		}
		return opaqueLeaf("unsafe.Pointer", "the target of its unsafe.Pointer")
	}
	return leaf(vw.scalars.scalar(v))
}

// structView returns the view of a struct, without blank fields and the internals of protobuf and ttlcache. Locks are
// among its fields, since they are compared.
func (vw *viewer) structView(v value) view {
	vw.mem.spend(uint64(len(v.t.fields)))
	w := view{form: recordForm, fields: make([]namedValue, 0, len(v.t.fields))}
	isMessage := false
	for _, f := range v.t.fields {
		field := value{vw.types.typeAt(f.typeAt), v.at + f.offset}
		isMessage = isMessage || isMessageState(field.t)
		internal := (isMessage && vw.isMessageInternal(f.name, field)) || vw.isDefaultCost(v.t, f.name, field)
		if f.name != "_" && !isMessageState(field.t) && !internal {
			w.fields = append(w.fields, namedValue{f.name, field})
		}
	}
	return w
}
