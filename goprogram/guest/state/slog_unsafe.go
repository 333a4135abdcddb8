package state

import (
	"bytes"
	"log/slog"
	"reflect"
	"slices"
	"time"
	"unsafe"
)

// A slog.Value keeps a string or a group as a length and a pointer to the first element, so its fields do not show all
// of its data. It is saved with a string or slice in place of that pointer. A module that lacks this file does not know
// the types below, and refuses such a state.

// These have no names, since a name would include the path of this package, which depends on the program's.
type (
	slogString = struct{ slogString string }
	slogGroup  = struct{ slogGroup []slog.Attr }
)

// slogWords is the layout of a slog.Value.
type slogWords struct {
	num uint64
	any any
}

func wordsOf(v slog.Value) slogWords { return *(*slogWords)(unsafe.Pointer(&v)) }

// The private types of those pointers.
var slogStringPointer, slogGroupPointer reflect.Type

// The builder leaves this file out of a program that does not import package slog.
func init() {
	t := reflect.TypeFor[slog.Value]()
	if f, _ := t.FieldByName("any"); f.Type != anyType || f.Offset != 8 || t.Size() != unsafe.Sizeof(slogWords{}) {
		return // a later Go has another layout, whose private types are refused
	}
	slogValue = packing{typ: t, unpack: unpackSlogValue, detach: detachSlogGroup, pack: packSlogValue}
	slogStringPointer = reflect.TypeOf(wordsOf(slog.StringValue("")).any)
	slogGroupPointer = reflect.TypeOf(wordsOf(slog.GroupValue()).any)

	commonTypes = append(commonTypes, (*slogString)(nil), (*slogGroup)(nil), (*slog.Value)(nil), (*slog.Attr)(nil),
		(*slog.Kind)(nil), (*slog.Level)(nil))
	beyondNanoseconds := time.Unix(1<<40, 0).UTC()
	for _, v := range []slog.Value{slog.StringValue(""), slog.GroupValue(), slog.TimeValue(time.Time{}),
		slog.TimeValue(beyondNanoseconds), slog.AnyValue(slog.KindAny)} { // one of each private type
		commonTypes = append(commonTypes, reflect.New(reflect.TypeOf(wordsOf(v).any)).Interface())
	}
}

func unpackSlogValue(p unsafe.Pointer) unsafe.Pointer {
	switch v := (*slog.Value)(p); v.Kind() {
	case slog.KindString:
		return unsafe.Pointer(&slogWords{any: slogString{v.String()}})
	case slog.KindGroup:
		return unsafe.Pointer(&slogWords{any: slogGroup{v.Group()}})
	}
	return p
}

// detachSlogGroup replaces a group with a copy. The baseline knows only the first element of a group that New or an
// initializer has made, so it would take the whole for another object that overlaps it. Groups must not be changed, so
// a copy is as good.
func detachSlogGroup(w *writer, p unsafe.Pointer) {
	words := (*slogWords)(p)
	group, _ := words.any.(slogGroup)
	if len(group.slogGroup) == 0 {
		return
	}

	// Each pass of the writer must find the same copy.
	key := addressRange{unsafe.Pointer(&group.slogGroup[0]), uintptr(len(group.slogGroup)) * unsafe.Sizeof(slog.Attr{})}
	if w.detached[key] == nil {
		w.detached[key] = slogGroup{slices.Clip(slices.Clone(group.slogGroup))}
	}
	words.any = w.detached[key]
}

func packSlogValue(l *loader, p unsafe.Pointer, start int) {
	words := (*slogWords)(p)
	switch v := words.any.(type) {
	case slogString:
		*(*slog.Value)(p) = slog.StringValue(v.slogString)
	case slogGroup: // slog.GroupValue would read the elements, which are loaded later
		first := reflect.ValueOf(unsafe.SliceData(v.slogGroup)).Convert(slogGroupPointer)
		*words = slogWords{num: uint64(len(v.slogGroup)), any: first.Interface()}
	default:
		if t := reflect.TypeOf(v); t == slogStringPointer || t == slogGroupPointer {
			l.refuseCutSlogValue(words.num, start)
		}
	}
}

// refuseCutSlogValue checks a value of n elements that a module of release 0.7.0 or earlier has saved, from the
// position start on. That has saved only the first element. The others exist if the state or New has them too.
//
// The saved state cannot show whether New's elements have changed while their number has not, so that only warns.
func (l *loader) refuseCutSlogValue(n uint64, start int) {
	end := l.at
	l.at = start + int(unsafe.Sizeof(n))
	saved := l.dynamicType()
	check(saved != nil && saved.elem != nil && saved.elem.class == asPointer)
	ref := l.reference()
	l.at = end
	if ref < refSpans {
		return
	}

	i, offset := l.block(ref)
	b := &l.blocks[i]
	isOfNew := b.origin != allocated && b.counterpart != nil
	isSameNew := l.ties.initializer == l.config.Initializer && bytes.Equal(l.argument, l.start.argument)

	const cut = "%s holds a slog.Value, of which the old module has saved only a part"
	switch room := uintptr(b.count)*b.unit.size - offset; {
	case uintptr(n)*saved.elem.elem.size <= room:
	case !isOfNew:
		l.refuse(l.field.label, cut+": remove the value first, or rename the field and drop the old one to discard "+
			"its data")
	case !l.start.graph.slogLengths[slogLength{first: b.counterpart.node, n: n}]:
		l.refuse(l.field.label, cut+", and the new version initializes it differently: first upgrade to a new build "+
			"of the old source")
	case !isSameNew:
		l.warn(cut+". It gets the rest from the new version's initialization, which is right only if that gives it "+
			"the same value", l.field.label)
	}
}
