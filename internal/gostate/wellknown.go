package gostate

import (
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"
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

// isHidden reports whether a type holds nothing of the program's data: all of package sync, except Map.
func isHidden(t *goType) bool {
	isSync := t.pkg == "sync" || t.pkg == "internal/sync"
	return isSync && !t.is("sync", "m", "_") && !t.is("sync", "read", "dirty") || isMessageState(t)
}

// isMessageState reports whether t is the first field of a generated protobuf message.
func isMessageState(t *goType) bool {
	return t.is("google.golang.org/protobuf/internal/impl", "atomicMessageInfo")
}

// isMessageInternal reports whether a field of a protobuf message belongs to the library.
func (s *State) isMessageInternal(name string, field value) bool {
	noUnknownFields := name == "unknownFields" && field.t.kind == reflect.Slice && s.word(field.at+wordSize) == 0
	return name == "sizeCache" || noUnknownFields
}

// opaquePackages have structs whose fields are machinery. Such a value reads as the name of its type.
var opaquePackages = []string{"context", "internal/abi", "log", "log/slog", "os", "reflect", "runtime", "time"}

// wellKnown returns the view of a struct that reads better as something else.
func (s *State) wellKnown(v value) (view, bool) {
	switch t := v.t; {
	case t.pkg == "":
		return view{}, false
	case isHidden(t):
		return view{form: hiddenForm}, true

	case t.is("time", "wall", "ext", "loc"):
		return leaf(s.timeText(v)), true
	case t.is("time", "name", "zone", "tx"):
		return s.direct(s.mustField(v, "name", reflect.String)), true
	case t.is("math/big", "neg", "abs"):
		return leaf(s.bigInt(v)), true
	case t.is("math/big", "a", "b"):
		return leaf(s.bigRat(v)), true

	case t.is("errors", "s"):
		return s.errorView(s.mustField(v, "s", reflect.String)), true
	case t.is("fmt", "msg"):
		return s.errorView(s.mustField(v, "msg", reflect.String)), true
	case t.is("errors", "errs"):
		return s.direct(s.mustField(v, "errs", reflect.Slice)), true

	case t.is("regexp", "expr", "prog"):
		return s.direct(s.mustField(v, "expr", reflect.String)), true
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
		return s.btree(s.mustField(v, "root", reflect.Pointer)), true

	case t.is("sync/atomic", "v") && strings.HasSuffix(t.name, ".Bool"):
		return leaf(s.scalar(value{&goType{kind: reflect.Bool}, s.mustField(v, "v", reflect.Uint32).at})), true
	case slices.Contains(opaquePackages, t.pkg):
		return leaf("<" + t.name + ">"), true
	}
	return view{}, false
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

// timeText formats a time.Time as the instant in UTC. Its location and its monotonic reading are left out.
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
