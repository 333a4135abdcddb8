package gostate

import (
	"log/slog"
	"reflect"
	"strconv"
	"time"
)

// slogValue returns the view of a slog.Value, which is a tagged union. The dynamic type of its field any says what its
// field num holds: the bits of a scalar, the length of a string or group, or a time in nanoseconds.
func (lv *libraryViewer) slogValue(v value) view {
	num, boxed := lv.types.mustField(v, "num", reflect.Uint64), lv.types.mustField(v, "any", reflect.Interface)
	n := lv.mem.word(num.at)

	tag, tagName := lv.types.dynamic(boxed), ""
	if tag.t != nil && lv.types.packageOf(tag.t) == "log/slog" {
		tagName = tag.t.name
	}

	switch tagName {
	case "slog.Kind":
		return lv.scalars.slogScalar(slog.Kind(lv.mem.word(tag.at)), num)
	case "slog.stringptr":
		return lv.containers.stringView(lv.mem.word(tag.at), n)
	case "slog.groupptr":
		w := lv.containers.elementsView(lv.types.elem(tag.t), lv.mem.word(tag.at), n)
		w.identity = identity{uint32(v.at), uint32(v.t.at)}
		return w
	case "slog.timeLocation":
		location := lv.types.pointee(tag)
		if location.at == 0 {
			return leaf("time.Time{}")
		}
		w := leaf(time.Unix(0, int64(n)).UTC().Format(time.RFC3339Nano))
		w.detail, w.zone = lv.readLocation(location)
		return w
	}

	if n != 0 { // a representation of a later version of Go
		return opaqueLeaf(v.t.name, "the contents of its "+v.t.name)
	}

	// The value is of slog.KindAny or slog.KindLogValuer, and lies in the field any.
	return view{form: recordForm, fields: []namedValue{{"any", boxed}}}
}

// slogScalar returns the view of a slog.Value whose field num has the bits of a scalar of the given kind.
func (sf *scalarFormatter) slogScalar(kind slog.Kind, num value) (w view) {
	switch n := sf.mem.word(num.at); kind {
	case slog.KindBool:
		w = leaf(strconv.FormatBool(n != 0))
	case slog.KindDuration:
		w = leaf(time.Duration(n).String())
	case slog.KindFloat64:
		w = leaf(strconv.FormatFloat(sf.mem.float(num.at, wordSize), 'g', -1, 64))
	case slog.KindInt64:
		w = leaf(strconv.FormatInt(int64(n), 10))
	default:
		w = leaf(strconv.FormatUint(n, 10))
	}
	w.detail = kind.String()
	return w
}
