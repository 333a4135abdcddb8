package plainjson

import (
	"cmp"
	"encoding/base64"
	"math"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unsafe"

	"github.com/lockstep-raft/lockstep/client/exactjson"
)

// writer writes one value. Its methods append to a buffer, and return nil to decline the whole value.
type writer struct {
	exact exactjson.Parts
	// held has the plans of the types that interfaces have held, which are quicker to search than all plans.
	held []*Plan
	// members is a stack with the entries of the maps that are being written.
	members []member
	// enums has the texts of the small integers with marshaling methods that were written.
	enums []*enumTexts
	// isReadBack is set below a value that its unmarshaler will read, which covers its parts.
	isReadBack bool
	// scratch is a buffer for AppendText and for sorting.
	scratch []byte
}

// Append appends v to b, or returns nil if it declines. v must be an addressable value of the plan's type.
func (p *Plan) Append(b []byte, v reflect.Value) []byte {
	if p.kind == unknownKind {
		return nil
	}
	var w writer
	return w.value(b, p, unsafe.Pointer(v.UnsafeAddr()), 0)
}

func (w *writer) value(b []byte, p *Plan, at unsafe.Pointer, depth int) []byte {
	if depth > maxDepth {
		return nil
	}
	if p.isNil(at) {
		return append(b, "null"...)
	}

	switch p.kind {
	case boolKind:
		return strconv.AppendBool(b, *(*bool)(at))
	case intKind:
		unused := 64 - 8*p.size // the shifts extend the sign
		return strconv.AppendInt(b, int64(p.load(at))<<unused>>unused, 10)
	case uintKind:
		return strconv.AppendUint(b, p.load(at), 10)
	case floatKind:
		if p.size == 4 {
			return appendFloat(b, *(*float32)(at))
		}
		return appendFloat(b, *(*float64)(at))
	case stringKind:
		return appendString(b, *(*string)(at))
	case bytesKind:
		return append(base64.StdEncoding.AppendEncode(append(b, '"'), *(*[]byte)(at)), '"')
	case timeKind:
		return appendTime(b, (*time.Time)(at))
	case pointerKind:
		target := *(*unsafe.Pointer)(at)
		if p.pointsToNilable && *(*unsafe.Pointer)(target) == nil { // it would arrive as a nil pointer
			return nil
		}
		return w.value(b, p.elem, target, depth+1)
	case sliceKind:
		return w.elements(b, p, *(*sliceHeader)(at), depth+1)
	case arrayKind:
		return w.elements(b, p, sliceHeader{data: at, len: p.length}, depth+1)
	case structKind:
		return w.fields(b, p, at, depth+1)
	case mapKind:
		return w.entries(b, p, at, depth+1)
	case interfaceKind:
		if p.hasMethods {
			return w.content(b, p, p.variable(at).Interface(), depth+1)
		}
		return w.content(b, p, *(*any)(at), depth+1)
	case numberKind:
		return appendNumber(b, *(*string)(at))
	case marshalerKind, unmarshalerKind:
		return w.withMethods(b, p, at, depth+1)
	}
	return w.unknown(b, p, at)
}

// isNil reports whether a value is a nil that is written as null.
func (p *Plan) isNil(at unsafe.Pointer) bool {
	const nilable = 1<<bytesKind | 1<<pointerKind | 1<<sliceKind | 1<<mapKind | 1<<interfaceKind
	return nilable>>p.kind&uint(1) != 0 && *(*unsafe.Pointer)(at) == nil
}

// unknown leaves a part to exactjson.
func (w *writer) unknown(b []byte, p *Plan, at unsafe.Pointer) []byte {
	text, err := w.exact.Marshal(p.pointer(at))
	if err != nil {
		return nil
	}
	return append(b, text...)
}

// content writes the content of an interface of p's type.
func (w *writer) content(b []byte, p *Plan, held any, depth int) []byte {
	if f, isFloat := held.(float64); isFloat && exactjson.NeedsExponent(f) {
		return strconv.AppendFloat(b, f, 'e', -1, 64)
	}

	p = w.planOf(held, p.plans)

	// The interface points to values of these kinds. Others may be in the interface itself, or have a marshaler that
	// changes its receiver.
	switch p.kind {
	case boolKind, intKind, uintKind, floatKind, stringKind, bytesKind, timeKind, sliceKind, numberKind:
		return w.value(b, p, dataOf(held), depth)
	case pointerKind: // an interface does not keep the type, so the pointer stands for its target
		if dataOf(held) != nil {
			return w.value(b, p.elem, dataOf(held), depth)
		}
	case marshalerKind, unmarshalerKind:
		if known := w.enumText(b, p, dataOf(held)); known != nil && *known != "" {
			return append(b, *known...)
		}
	}

	v, at := p.borrow()
	v.Set(reflect.ValueOf(held))
	b = w.value(b, p, at, depth)
	p.release(v, at)
	return b
}

func (w *writer) planOf(held any, plans *Plans) *Plan {
	t := reflect.TypeOf(held)
	for _, p := range w.held {
		if dataOf(p.typ) == dataOf(t) { // unlike ==, this calls no function
			return p
		}
	}

	p := plans.Of(t)
	w.held = append(w.held, p)
	return p
}

// appendNumber appends a json.Number.
func appendNumber(b []byte, number string) []byte {
	r := reader{text: cmp.Or(number, "0")}
	if r.number() != r.text {
		return nil
	}
	return append(b, r.text...)
}

func appendFloat[F float32 | float64](b []byte, f F) []byte {
	wide, bits := float64(f), int(8*unsafe.Sizeof(f))
	if math.IsNaN(wide) || math.IsInf(wide, 0) {
		return nil
	}

	// Both types hold such integers exactly, so these digits are the shortest.
	abs := F(math.Abs(wide))
	if isSmallInteger := abs < 1e7 && wide == math.Trunc(wide); isSmallInteger && math.Float64bits(wide) != 1<<63 {
		return strconv.AppendInt(b, int64(wide), 10)
	}
	if abs == 0 || (1e-6 <= abs && abs < 1e21) {
		return strconv.AppendFloat(b, wide, 'f', -1, bits)
	}

	// The exponent has no leading zero.
	b = strconv.AppendFloat(b, wide, 'e', -1, bits)
	if n := len(b); string(b[n-4:n-1]) == "e-0" {
		return append(b[:n-2], b[n-1])
	}
	return b
}

func appendTime(b []byte, t *time.Time) []byte {
	start := len(b)
	b, err := t.AppendText(append(b, '"'))
	if err != nil {
		return nil
	}

	if _, offset := t.Zone(); offset%60 != 0 { // RFC 3339 has dropped the seconds
		b = t.UTC().AppendFormat(b[:start+1], time.RFC3339Nano)
	}
	return append(b, '"')
}

// isAlmostFull reports whether b should grow before the next item. append would add only a quarter each time.
func isAlmostFull(b []byte) bool { return cap(b)-len(b) < len(b)/8 }

// withRoom grows b for the items that are left, by the size of those since start. Each new page costs a fault and a
// rollback, so that is cheaper than to double it several times.
func withRoom(b []byte, start, written, left int) []byte {
	expected := uint64(len(b)-start) / uint64(max(written, 1)) * uint64(max(left, 0)) // a marshaler may change a map

	// A few items say little about the others.
	trusted := uint64(len(b)) * uint64(min(1+written/8, 16))
	room := min(expected+expected/4, trusted) + uint64(len(b)/2)
	return slices.Grow(b, int(room))
}

func (w *writer) elements(b []byte, p *Plan, list sliceHeader, depth int) []byte {
	b = append(b, '[')
	start := len(b)
	for i := range list.len {
		if isAlmostFull(b) {
			b = withRoom(b, start, i, list.len-i)
		}
		if i > 0 {
			b = append(b, ',')
		}
		b = w.value(b, p.elem, p.element(list.data, i), depth)
		if b == nil {
			return nil
		}
	}
	return append(b, ']')
}

func (w *writer) fields(b []byte, p *Plan, base unsafe.Pointer, depth int) []byte {
	b = append(b, '{')
	start := len(b)
	for i := range p.fields {
		f := &p.fields[i]
		at := unsafe.Add(base, f.offset)
		if (f.omitEmpty && f.plan.isEmpty(at)) || (f.omitZero && exactjson.IsZero(f.plan.pointer(at))) {
			continue
		}

		if len(b) > start {
			b = append(b, ',')
		}
		b = append(b, f.label...)

		// Most fields are strings, and a call costs much in WebAssembly.
		if f.plan.kind == stringKind {
			b = appendString(b, *(*string)(at))
		} else {
			b = w.value(b, f.plan, at, depth)
		}
		if b == nil {
			return nil
		}
	}
	return append(b, '}')
}

// isEmpty is exactjson.IsEmpty, without reflection for the commonest kinds.
func (p *Plan) isEmpty(at unsafe.Pointer) bool {
	switch p.kind {
	case boolKind, intKind, uintKind:
		return p.load(at) == 0
	case stringKind:
		return *(*string)(at) == ""
	}
	return p.isNil(at) || exactjson.IsEmpty(p.variable(at))
}
