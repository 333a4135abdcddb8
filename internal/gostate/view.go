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

	// text is a leaf's.
	text string
	// data and length are a string's address and bytes. isBytes is set if its type does not promise text.
	data, length uint64
	isBytes      bool
	// fields are a record's.
	fields []namedValue
	// each yields the items of a list or table. In a list, the keys have no type.
	each func(yield func(key, elem value) bool)
}

type identity struct{ at, typeAt uint32 }

type namedValue struct {
	name string
	value
}

func leaf(text string) view { return view{form: leafForm, text: text} }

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

	for range maxIndirections {
		s.spend(1)
		var w view
		switch inner, isAtomic := s.unwrapAtomic(v); {
		case isAtomic && inner.at != 0:
			if inner.at != v.at && inner.t.pointers {
				shared = identity{uint32(inner.at), uint32(inner.t.at)}
			}
			v = inner
			continue
		case isAtomic:
			w = leaf("nil")

		case v.t.kind == reflect.Interface:
			if v = s.dynamic(v); v.t != nil {
				name, boxed = v.t.name, true
				continue
			}
			w = leaf("nil")

		case v.t.kind == reflect.Pointer:
			if v = s.pointee(v); v.at != 0 {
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
		}

		if w.typeName == "" { // an error has a name of its own
			w.typeName, w.boxed = name, boxed
		}
		if w.identity == (identity{}) {
			w.identity = shared
		}
		return w
	}
	fail("its pointers form a cycle")
	return view{}
}

// direct returns the view of a value that is neither a pointer nor an interface.
func (s *State) direct(v value) view {
	s.check(v.at, 1, v.t.size)
	switch v.t.kind {
	case reflect.Struct:
		if w, ok := s.wellKnown(v); ok {
			return w
		}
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
	case reflect.Func, reflect.UnsafePointer:
		if s.word(v.at) == 0 {
			return leaf("nil")
		}
		return leaf("<" + v.t.kind.String() + ">")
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

// record returns the view of a struct, without the fields that hold nothing of the user's.
func (s *State) record(v value) view {
	s.spend(uint64(len(v.t.fields)))
	w := view{form: recordForm}
	isMessage := false
	for _, f := range v.t.fields {
		field := value{s.typeAt(f.typeAt), v.at + f.offset}
		isMessage = isMessage || isMessageState(field.t)
		internal := isMessage && s.isMessageInternal(f.name, field)
		if f.name != "_" && !isHidden(field.t) && !internal {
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
	return s.elements(s.elem(v.t), data, s.word(v.at+wordSize))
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

	return view{form: listForm, each: func(yield func(key, elem value) bool) {
		for i := range n {
			if s.spend(1); !yield(value{}, value{elem, data + i*elem.size}) {
				return
			}
		}
	}}
}
