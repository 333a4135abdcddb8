package plainjson

import (
	"encoding/base64"
	"math"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unsafe"
)

// Append appends v to b, or returns nil if it declines. v must be an addressable value of the plan's type.
func (p *Plan) Append(b []byte, v reflect.Value) []byte {
	return p.appendValue(b, unsafe.Pointer(v.UnsafeAddr()), 0)
}

func (p *Plan) appendValue(b []byte, at unsafe.Pointer, depth int) []byte {
	if depth > maxDepth {
		return nil
	}
	isNullable := p.kind == bytesKind || p.kind == pointerKind || p.kind == sliceKind
	if isNullable && *(*unsafe.Pointer)(at) == nil {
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
		isNilable := p.elem.kind == pointerKind || p.elem.kind == sliceKind || p.elem.kind == bytesKind
		if isNilable && *(*unsafe.Pointer)(target) == nil { // it would arrive as a nil pointer
			return nil
		}
		return p.elem.appendValue(b, target, depth+1)
	case sliceKind:
		s := (*sliceHeader)(at)
		return p.appendElements(b, s.data, s.len, depth+1)
	case arrayKind:
		return p.appendElements(b, at, p.length, depth+1)
	case structKind:
		return p.appendFields(b, at, depth+1)
	}
	return nil
}

// appendFloat declines negative zero too, so that encoding/json decides whether omitempty omits it.
func appendFloat[F float32 | float64](b []byte, f F) []byte {
	wide, bits := float64(f), int(8*unsafe.Sizeof(f))
	isNegativeZero := f == 0 && math.Signbit(wide)
	if math.IsNaN(wide) || math.IsInf(wide, 0) || isNegativeZero {
		return nil
	}
	if abs := F(math.Abs(wide)); abs == 0 || 1e-6 <= abs && abs < 1e21 {
		return strconv.AppendFloat(b, wide, 'f', -1, bits)
	}

	// The exponent has no leading zero.
	b = strconv.AppendFloat(b, wide, 'e', -1, bits)
	if n := len(b); string(b[n-4:n-1]) == "e-0" {
		return append(b[:n-2], b[n-1])
	}
	return b
}

// appendTime declines an offset with seconds, which RFC 3339 drops: the caller may want to keep the instant.
// The condition must agree with movedTimes in package exactjson.
func appendTime(b []byte, t *time.Time) []byte {
	if _, offset := t.Zone(); offset%60 != 0 {
		return nil
	}
	b, err := t.AppendText(append(b, '"'))
	if err != nil {
		return nil
	}
	return append(b, '"')
}

func (p *Plan) appendElements(b []byte, first unsafe.Pointer, n, depth int) []byte {
	b = append(b, '[')
	for i := range n {
		// append would grow a large buffer by only a quarter each time.
		if cap(b)-len(b) < len(b)/8 {
			b = slices.Grow(b, len(b))
		}

		if i > 0 {
			b = append(b, ',')
		}
		b = p.elem.appendValue(b, p.element(first, i), depth)
		if b == nil {
			return nil
		}
	}
	return append(b, ']')
}

func (p *Plan) appendFields(b []byte, base unsafe.Pointer, depth int) []byte {
	b = append(b, '{')
	start := len(b)
	for i := range p.fields {
		f := &p.fields[i]
		at := unsafe.Add(base, f.offset)
		if f.omitEmpty && f.plan.isEmpty(at) || f.omitZero && f.plan.isZero(at) {
			continue
		}

		if len(b) > start {
			b = append(b, ',')
		}
		b = f.plan.appendValue(append(b, f.label...), at, depth)
		if b == nil {
			return nil
		}
	}
	return append(b, '}')
}

// isEmpty reports whether omitempty omits a value. It returns false for a value that appendValue declines.
func (p *Plan) isEmpty(at unsafe.Pointer) bool {
	switch p.kind {
	case boolKind, intKind, uintKind, floatKind:
		return p.load(at) == 0
	case stringKind:
		return *(*string)(at) == ""
	case bytesKind, sliceKind:
		return (*sliceHeader)(at).len == 0
	case pointerKind:
		return *(*unsafe.Pointer)(at) == nil
	case arrayKind:
		return p.length == 0
	}
	return false
}

// isZero reports whether omitzero omits a value. It returns false if p is declined.
func (p *Plan) isZero(at unsafe.Pointer) bool {
	if p.kind == timeKind {
		return (*time.Time)(at).IsZero()
	}
	return p.kind != declined && p.variable(at).IsZero()
}
