package gostate

import "reflect"

// form says how a value reads.
type form uint8

const (
	leafForm   form = iota // a short text, such as a number
	stringForm             // a string or bytes of any length
	recordForm             // named fields
	listForm               // elements in order
	tableForm              // entries with keys, in no order
	hiddenForm             // nothing that a user wants to see, such as a lock
)

// view is a value as it reads, after pointers and interfaces have been followed.
type view struct {
	form form
	// typeName is the name of the value's type. boxed is set if only the value tells it, as in an interface.
	typeName string
	boxed    bool
	// identity is the address and type of an object that other values may share, and that may lead back to them.
	identity identity

	// route says how the value was reached.
	route route
	// pointee is the variable behind the last pointer, and storage the contents of a slice, map or channel.
	pointee, storage extent

	// text is a leaf's.
	text string
	// familiar, unless it is "", is shown in the place of the value (see Options.Familiar).
	familiar string
	// state is shown after a value, as in "[] (closed)". detail is shown only if nothing else differs.
	state, detail string
	// zone is that of a time, whose detail names it.
	zone zone
	// unshown has fields that are compared, but not shown.
	unshown []namedValue
	// opaque names a part of the value that cannot be read, and so not compared.
	opaque string
	// closure is the address of a function value.
	closure uint64
	// plain is the type of a value that reads as the language defines it, and nil for a well-known one.
	plain *goType
	// encodes is set for a part of a reply whose type has a method for an encoder.
	encodes bool
	// data and length are a string's address and bytes. isBytes is set if its type does not promise text.
	data, length uint64
	isBytes      bool
	// fields are a record's.
	fields []namedValue
	// derived has the fields that may be layout, if that is ignored. bTree is then the record, if it may be a B-tree.
	derived map[string]formulas
	bTree   value
	// each yields the items of a list or table. In a list, the keys have no type.
	each func(yield func(key, elem value) bool)
	// flat is the element type of a list that lies wholly in the bytes of data and length, or nil.
	flat *goType
	// linked is set for a list whose elements lie in objects of their own, to which a program may keep pointers.
	linked bool
	// isDatabase is set for a table of indexes with rows.
	isDatabase bool
}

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

	// familiar is set if views get familiar texts. It is Options.Familiar, except within plainly.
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

		var w view
		switch inner, isAtomic := vw.types.unwrapAtomic(v); {
		case isAtomic && inner.at != 0:
			if v.t.fields[len(v.t.fields)-1].offset != inner.at-v.at { // an atomic.Pointer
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
			w = vw.direct(v)
			w.encodes = vw.twinViews.rules.comparesReplies() && vw.types.encodesItself(v.t)
			if vw.familiar && !vw.matching { // two values may have one familiar text
				w.familiar = vw.scalars.familiarText(v)
			}
		}

		w.route = taken
		if w.typeName == "" { // an error has a name of its own
			w.typeName, w.boxed = name, boxed
		}
		if w.identity == (identity{}) {
			w.identity = shared
		}
		if v.t != nil && !isLocation(v.t) { // a location never changes, so a copy of it is as good
			w.pointee = pointee
		}
		return w
	}
	fail("its pointers form a cycle")
	return view{}
}

// direct returns the view of a value that is neither a pointer nor an interface.
func (vw *viewer) direct(v value) view {
	vw.mem.check(v.at, 1, v.t.size)
	if vw.twinViews.skipsTelemetry(v.t) {
		return view{form: hiddenForm}
	}
	if w, ok := vw.libraries.wellKnown(v); ok {
		return w
	}
	if vw.twinViews.rules != nil {
		return vw.twinViews.twinView(v)
	}
	w := vw.plainView(v)
	w.plain = v.t
	return w
}

func (vw *viewer) plainView(v value) view {
	switch v.t.kind {
	case reflect.Struct:
		return vw.record(v)
	case reflect.String:
		return vw.containers.stringView(vw.mem.word(v.at), vw.mem.word(v.at+wordSize))
	case reflect.Array:
		return vw.containers.elements(vw.types.elem(v.t), v.at, vw.types.part(v.t, 2))
	case reflect.Slice:
		return vw.containers.slice(v)
	case reflect.Map:
		return vw.containers.mapView(v)
	case reflect.Chan:
		return vw.containers.channel(v)
	case reflect.Func:
		return vw.runtime.function(v)
	case reflect.UnsafePointer:
		if vw.mem.word(v.at) == 0 {
			return leaf("nil")
		}
		return opaqueLeaf("unsafe.Pointer", "the target of its unsafe.Pointer")
	}
	return leaf(vw.scalars.scalar(v))
}

// record returns the view of a struct, without the fields that hold nothing of the user's. Locks are among its
// fields, since they are compared.
func (vw *viewer) record(v value) view {
	vw.mem.spend(uint64(len(v.t.fields)))
	w := view{form: recordForm, fields: make([]namedValue, 0, len(v.t.fields))}
	isMessage := false
	for _, f := range v.t.fields {
		field := value{vw.types.typeAt(f.typeAt), v.at + f.offset}
		isMessage = isMessage || isMessageState(field.t)
		internal := isMessage && vw.isMessageInternal(f.name, field) || vw.isDefaultCost(v.t, f.name, field)
		if f.name != "_" && !isMessageState(field.t) && !internal {
			w.fields = append(w.fields, namedValue{f.name, field})
		}
	}
	return w
}
