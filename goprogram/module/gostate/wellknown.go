package gostate

import (
	"bytes"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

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

// isHidden reports whether a type holds nothing that a user wants to see: all of package sync, except Map and Once.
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
func (s *State) isMessageInternal(name string, field value) bool {
	noUnknownFields := name == "unknownFields" && field.t.kind == reflect.Slice && s.word(field.at+wordSize) == 0
	return name == "sizeCache" || noUnknownFields
}

// isDefaultCost reports whether a field of an item of jellydator/ttlcache holds the function that returns no cost. The
// library makes one for each item, and an upgrade replaces them through package reflect.
//
// It goes by the function's name, and errs towards equality for a function of the user's with such a name.
func (s *State) isDefaultCost(item *goType, name string, field value) bool {
	if name != "calculateCost" || item.pkg != "github.com/jellydator/ttlcache/v3" {
		return false
	}
	function := s.functionAt(s.word(field.at))
	return function == "reflect.makeFuncStub" || strings.Contains(strings.ToLower(function), ".newitem")
}

// The fields of these packages' structs are machinery. Such a value reads as the name of its type. The fields are
// compared in the first group. In the second, the program decides what they mean.
var (
	machineryPackages = []string{"context", "log", "log/slog", "time"}
	opaquePackages    = []string{"internal/abi", "os", "reflect", "runtime"}
)

// wellKnown returns the view of a struct that reads better as something else.
func (s *State) wellKnown(v value) (view, bool) {
	switch t := v.t; {
	case t.pkg == "":
		return view{}, false
	case isHidden(t):
		return view{form: hiddenForm, text: s.lockText(v)}, true
	case isOnce(t):
		if s.isSet(v, "done") {
			return leaf("<sync.Once, done>"), true
		}
		return leaf("<sync.Once>"), true

	case t.is("time", "wall", "ext", "loc"):
		w := leaf(s.timeText(v))
		w.detail, w.zone = s.readLocation(s.pointee(s.mustField(v, "loc", reflect.Pointer)))
		return w, true
	case isLocation(t):
		text, _ := s.readLocation(v)
		return leaf(text), true
	case isTimer(t):
		return s.timer(v), true
	case t.is("math/big", "neg", "abs"):
		return leaf(s.bigInt(v)), true
	case t.is("math/big", "a", "b"):
		return leaf(s.bigRat(v)), true

	case t.is("errors", "s"):
		return s.errorView(s.mustField(v, "s", reflect.String)), true
	case t.is("fmt", "msg"):
		w := s.errorView(s.mustField(v, "msg", reflect.String))
		w.unshown = s.record(v).fields // the errors that it wraps
		return w, true
	case t.is("errors", "errs"):
		return s.direct(s.mustField(v, "errs", reflect.Slice)), true

	case t.is("log/slog", "num", "any"):
		return s.slogValue(v), true
	case t.is("regexp", "expr", "prog"):
		w := s.direct(s.mustField(v, "expr", reflect.String))
		w.unshown = []namedValue{{"longest", s.mustField(v, "longest", reflect.Bool)}}
		return w, true
	case t.is("strings", "addr", "buf"):
		return s.unread(s.mustField(v, "buf", reflect.Slice), 0), true
	case t.is("bytes", "buf", "off", "lastRead"):
		return s.unread(s.mustField(v, "buf", reflect.Slice), s.word(s.mustField(v, "off", reflect.Int).at)), true

	case t.is("sync", "m", "_"):
		return s.syncMap(s.mustField(v, "m", reflect.Struct)), true
	case t.is("container/list", "root", "len"):
		return s.linkedList(v), true
	case t.is("container/list", "next", "prev", "list", "Value"): // its neighbours are shown with their list
		return view{form: recordForm, fields: []namedValue{{"Value", s.mustField(v, "Value", reflect.Interface)}}}, true
	case t.is("github.com/google/btree", "degree", "length", "root"):
		w := s.btree(s.mustField(v, "root", reflect.Pointer))
		if context := s.pointee(s.mustField(v, "cow", reflect.Pointer)); context.at != 0 {
			if less, found := s.field(context, "less", reflect.Func); found { // since the tree is generic
				w.unshown = []namedValue{{"less", less}}
			}
		}
		return w, true
	case isRadixTree(t):
		return s.radixTree(v), true
	case t.is(library.MemDB, "schema", "root", "primary"):
		return s.memDB(v), true

	case t.is("sync/atomic", "v") && strings.HasSuffix(t.name, ".Bool"):
		return leaf(s.scalar(value{&goType{kind: reflect.Bool}, s.mustField(v, "v", reflect.Uint32).at})), true
	}
	return s.machinery(v)
}

// machinery returns the view of a struct that reads as the name of its type.
func (s *State) machinery(v value) (view, bool) {
	w := view{form: leafForm}
	switch t := v.t; {
	case t.is("reflect", "t"):
		w.detail = s.typeAt(v.at).name
	case t.is("os", "file"):
		if file := s.pointee(s.mustField(v, "file", reflect.Pointer)); file.at != 0 {
			w.unshown = []namedValue{{"name", s.mustField(file, "name", reflect.String)}}
		}
	case t.is("html/template", "text", "nameSpace"):
		w.detail = s.templateSources(v)

	// A Replacer is rebuilt on its first use.
	case slices.Contains(opaquePackages, t.pkg), t.is("strings", "once", "oldnew"):
		if !s.isZero(v) {
			w.opaque = "the contents of its " + t.name
		}
	case slices.Contains(machineryPackages, t.pkg):
		w.unshown = s.record(v).fields
	default:
		return view{}, false
	}
	w.text = "<" + v.t.name + ">"
	return w, true
}

// templateSources describes the texts from which a set of html/template was parsed. Its trees change when it first
// runs.
func (s *State) templateSources(template value) string {
	follow := func(v value, field string) value {
		if v.at == 0 {
			return v
		}
		return s.pointee(s.mustField(v, field, reflect.Pointer))
	}
	space := follow(template, "nameSpace")
	if space.at == 0 {
		return ""
	}

	var sources []string
	set := s.mapView(s.mustField(space, "set", reflect.Map))
	for name, member := range emptyIfNil(set, view{form: tableForm}).each {
		if tree := follow(follow(s.pointee(member), "text"), "Tree"); tree.at != 0 {
			text := s.mustField(tree, "text", reflect.String)
			sources = append(sources, s.inline(name, changeLimits)+": "+s.inline(text, changeLimits))
		}
	}
	slices.Sort(sources)
	return strings.Join(sources, ", ")
}

func (s *State) isZero(v value) bool {
	zero := true
	s.chunks(v.at, v.t.size, func(chunk []byte) { zero = zero && len(bytes.TrimLeft(chunk, "\x00")) == 0 })
	return zero
}

// isSet reports whether a struct has a field of that name that is not zero.
func (s *State) isSet(v value, name string) bool {
	f, _ := s.field(v, name, reflect.Invalid)
	return f.t != nil && !s.isZero(f)
}

// lockText returns "held" for a lock or a sync.WaitGroup that would block, and otherwise "".
func (s *State) lockText(v value) string {
	held := false
	switch t := v.t; {
	case t.is("sync", "mu"):
		held = s.uint(s.mustField(v, "mu", reflect.Struct).at, 4)&1 != 0
	case t.is("sync", "w", "readerCount"):
		held = s.isSet(v, "readerCount")
	case t.is("sync", "state", "sema"): // the upper half is a WaitGroup's counter
		held = s.word(s.mustField(v, "state", reflect.Struct).at)>>32 != 0
	}
	if held {
		return "held"
	}
	return ""
}

// unwrapAtomic returns the variable that a type of package sync/atomic holds or points to. For a nil atomic.Pointer,
// its address is 0.
func (s *State) unwrapAtomic(v value) (inner value, ok bool) {
	if !v.t.is("sync/atomic", "v") || strings.HasSuffix(v.t.name, ".Bool") {
		return value{}, false
	}

	last := v.t.fields[len(v.t.fields)-1]
	inner = value{s.typeAt(last.typeAt), v.at + last.offset}
	if inner.t.kind != reflect.UnsafePointer {
		return inner, true
	}
	// An atomic.Pointer[T] begins with a field of type [0]*T.
	marker := s.typeAt(v.t.fields[0].typeAt)
	return value{s.elem(s.elem(marker)), s.word(inner.at)}, true
}

func (s *State) errorView(message value) view {
	w := s.direct(message)
	w.typeName, w.boxed = "error", true
	return w
}

// unread returns the view of a buffer's bytes from an offset on.
func (s *State) unread(buffer value, offset uint64) view {
	data, length := s.word(buffer.at), s.word(buffer.at+wordSize)
	if offset > length {
		fail("the buffer's offset is beyond its end")
	}
	return s.stringView(data+offset, length-offset)
}

// timeText formats a time.Time as the instant in UTC. Its monotonic reading is left out.
func (s *State) timeText(v value) string {
	const (
		hasMonotonic       = 1 << 63
		nanosecondBits     = 30
		year1885, year1970 = 59453308800, 62135596800 // in seconds since the year 1
	)
	wall := s.word(s.mustField(v, "wall", reflect.Uint64).at)
	seconds := int64(s.word(s.mustField(v, "ext", reflect.Int64).at))
	if wall&hasMonotonic != 0 {
		seconds = year1885 + int64(wall&^hasMonotonic>>nanosecondBits)
	}
	t := time.Unix(seconds-year1970, int64(wall&(1<<nanosecondBits-1))).UTC()

	day := s.options.Day.UTC()
	switch {
	case t.IsZero():
		return "time.Time{}"
	case !day.IsZero() && t.Year() == day.Year() && t.YearDay() == day.YearDay():
		return t.Format("15:04:05.999999999")
	}
	return t.Format(time.RFC3339Nano)
}

// maxDecimalWords bounds the big.Int that is converted to decimal, which takes more than linear time.
const maxDecimalWords = 64

func (s *State) bigInt(v value) string {
	abs := s.mustField(v, "abs", reflect.Slice)
	data, words := s.word(abs.at), s.word(abs.at+wordSize)
	s.check(data, words, wordSize)
	sign := ""
	if s.uint(s.mustField(v, "neg", reflect.Bool).at, 1) != 0 {
		sign = "-"
	}
	if words > maxDecimalWords {
		return sign + "<number of " + s.summary(data, words*wordSize) + ">"
	}

	digits := s.bytes(data, words*wordSize)
	slices.Reverse(digits)
	return sign + new(big.Int).SetBytes(digits).String()
}

func (s *State) bigRat(v value) string {
	numerator := s.bigInt(s.mustField(v, "a", reflect.Struct))
	denominator := s.bigInt(s.mustField(v, "b", reflect.Struct))
	if denominator == "0" { // the zero value means 1
		denominator = "1"
	}
	return numerator + "/" + denominator
}
