package gostate

import (
	"math"
	"reflect"
	"strconv"
	"time"
)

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

// view returns how v reads. An unreadable value is a leaf that says so.
func (s *State) view(v value) (w view) {
	if reason := catchUnreadable(func() { w = s.follow(v) }); reason != "" {
		return unreadableLeaf(reason)
	}
	return w
}

func unreadableLeaf(reason unreadable) view { return leaf(unreadablePrefix + string(reason) + ">") }

const unreadablePrefix = "<unreadable: "

// follow goes through pointers, interfaces and atomic variables, and returns the view of what they lead to.
func (s *State) follow(v value) view {
	name, boxed := v.t.name, false
	var shared identity
	var pointee extent
	var taken route

	for range maxIndirections {
		s.spend(1)
		if w, ok := s.replacedView(v); ok {
			return w
		}

		var w view
		switch inner, isAtomic := s.unwrapAtomic(v); {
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
			if v = s.dynamic(v); v.t != nil {
				name, boxed = v.t.name, true
				taken.dynamicType = uint32(v.t.at)
				continue
			}
			w = leaf("nil")

		case v.t.kind == reflect.Pointer:
			if v = s.pointee(v); v.at != 0 {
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
			w = s.direct(v)
			w.encodes = s.comparesReplies() && s.encodesItself(v.t)
			if s.options.Familiar && !s.matching { // two values may have one familiar text
				w.familiar = s.familiarText(v)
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
func (s *State) direct(v value) view {
	s.check(v.at, 1, v.t.size)
	if s.skipsTelemetry(v.t) {
		return view{form: hiddenForm}
	}
	if w, ok := s.wellKnown(v); ok {
		return w
	}
	if s.twins != nil {
		return s.twinView(v)
	}
	w := s.plainView(v)
	w.plain = v.t
	return w
}

func (s *State) plainView(v value) view {
	switch v.t.kind {
	case reflect.Struct:
		return s.record(v)
	case reflect.String:
		return s.stringView(s.word(v.at), s.word(v.at+wordSize))
	case reflect.Array:
		return s.elements(s.elem(v.t), v.at, s.part(v.t, 2))
	case reflect.Slice:
		return s.slice(v)
	case reflect.Map:
		return s.mapView(v)
	case reflect.Chan:
		return s.channel(v)
	case reflect.Func:
		return s.function(v)
	case reflect.UnsafePointer:
		if s.word(v.at) == 0 {
			return leaf("nil")
		}
		return opaqueLeaf("unsafe.Pointer", "the target of its unsafe.Pointer")
	}
	return leaf(s.scalar(v))
}

func (s *State) scalar(v value) string {
	size := v.t.size
	switch kind := v.t.kind; {
	case kind == reflect.Bool:
		return strconv.FormatBool(s.uint(v.at, 1) != 0)
	case v.t.name == "time.Duration" && s.packageOf(v.t) == "time":
		return time.Duration(s.word(v.at)).String()
	case kind <= reflect.Int64:
		unused := 64 - 8*size
		return strconv.FormatInt(int64(s.uint(v.at, size)<<unused)>>unused, 10)
	case kind <= reflect.Uintptr:
		return strconv.FormatUint(s.uint(v.at, size), 10)
	case kind <= reflect.Float64:
		return strconv.FormatFloat(s.float(v.at, size), 'g', -1, int(8*size))
	}
	half := size / 2
	return strconv.FormatComplex(complex(s.float(v.at, half), s.float(v.at+half, half)), 'g', -1, int(8*size))
}

func (s *State) float(at, size uint64) float64 {
	if size == 4 {
		return float64(math.Float32frombits(uint32(s.uint(at, 4))))
	}
	return math.Float64frombits(s.word(at))
}

func (s *State) stringView(data, length uint64) view {
	s.check(data, length, 1)
	return view{form: stringForm, data: data, length: length}
}

// record returns the view of a struct, without the fields that hold nothing of the user's. Locks are among its
// fields, since they are compared.
func (s *State) record(v value) view {
	s.spend(uint64(len(v.t.fields)))
	w := view{form: recordForm, fields: make([]namedValue, 0, len(v.t.fields))}
	isMessage := false
	for _, f := range v.t.fields {
		field := value{s.typeAt(f.typeAt), v.at + f.offset}
		isMessage = isMessage || isMessageState(field.t)
		internal := isMessage && s.isMessageInternal(f.name, field) || s.isDefaultCost(v.t, f.name, field)
		if f.name != "_" && !isMessageState(field.t) && !internal {
			w.fields = append(w.fields, namedValue{f.name, field})
		}
	}
	return w
}

func (s *State) slice(v value) view {
	data := s.word(v.at)
	if data == 0 {
		return leaf("nil")
	}
	elem, length := s.elem(v.t), s.word(v.at+wordSize)
	w := s.elements(elem, data, length)
	w.storage = extentOf(v.t, data, length*elem.size)
	return w
}

// elements returns the view of n consecutive values.
func (s *State) elements(elem *goType, data, n uint64) view {
	s.check(data, n, elem.size)
	switch {
	case elem.name == "uint8":
		w := s.stringView(data, n)
		w.isBytes = true
		return w
	case elem.size == 0 && n > 0: // there can be any number of them
		return leaf("[" + strconv.FormatUint(n, 10) + " empty values]")
	}

	w := view{form: listForm, each: func(yield func(key, elem value) bool) {
		for i := range n {
			if s.spend(1); !yield(value{}, value{elem, data + i*elem.size}) {
				return
			}
		}
	}}
	if !elem.pointers {
		w.flat, w.data, w.length = elem, data, n*elem.size
	}
	return w
}
