package plainjson

import (
	"encoding/base64"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// Reader returns a function that sets v to the value with which a text begins, and returns the rest of that text. v must
// be an addressable value of the plan's type, and zero before each call. If the function declines, it may have set v.
func (p *Plan) Reader(v reflect.Value) func(text []byte) (rest []byte, ok bool) {
	runsCode := p.reachesCode(new([]*Plan))
	return func(text []byte) (rest []byte, ok bool) {
		r := reader{text: asString(text)}
		switch {
		case p.kind == unknownKind:
		case runsCode:
			ok = r.apart(p, v)
		default:
			ok = r.value(p, unsafe.Pointer(v.UnsafeAddr()), 0)
		}
		return text[r.next:], ok
	}
}

// apart reads a value whose unmarshalers may keep their receivers and their texts. So they get a new variable, and a
// copy of the text.
func (r *reader) apart(p *Plan, v reflect.Value) bool {
	defer func() { _ = recover() }() // exactjson would first have checked the syntax of the whole text

	r.text = strings.Clone(r.text)
	own := reflect.New(p.typ)
	ok := r.value(p, own.UnsafePointer(), 0)
	v.Set(own.Elem())
	return ok
}

func (r *reader) value(p *Plan, at unsafe.Pointer, depth int) bool {
	switch next := r.peek(); {
	case depth > maxDepth:
		return false
	case p.kind >= marshalerKind:
		return r.withMethods(p, at)
	case p.isReadByLibrary:
		return r.unknown(p, at)
	case next == 'n':
		return r.literal("null") // leaves any variable zero
	}

	switch p.kind {
	case boolKind:
		*(*bool)(at) = r.literal("true")
		return *(*bool)(at) || r.literal("false")
	case intKind, uintKind:
		return r.integer(p, at)
	case floatKind:
		f, ok := r.float(int(8 * p.size))
		if p.size == 4 {
			*(*float32)(at) = float32(f)
		} else {
			*(*float64)(at) = f
		}
		return ok
	case stringKind:
		return r.string((*string)(at))
	case bytesKind:
		return r.bytes((*[]byte)(at))
	case timeKind:
		return r.time((*time.Time)(at))
	case pointerKind:
		elem := reflect.New(p.elem.typ).UnsafePointer()
		*(*unsafe.Pointer)(at) = elem
		return r.value(p.elem, elem, depth+1)
	case sliceKind:
		return r.take('[') && r.slice(p, at, depth+1)
	case mapKind:
		return r.take('{') && r.entries(p, at, depth+1)
	case arrayKind:
		return r.take('[') && r.array(p, at, depth+1)
	case interfaceKind:
		return r.content(p, at, depth)
	case numberKind:
		if r.peek() == '"' {
			return r.unknown(p, at)
		}
		*(*string)(at) = strings.Clone(r.number())
		return *(*string)(at) != ""
	}
	return r.take('{') && r.object(p, at, depth+1)
}

func (r *reader) integer(p *Plan, at unsafe.Pointer) bool {
	limit := uint64(math.MaxUint64) >> (64 - 8*p.size)
	if p.kind == intKind {
		limit /= 2
		if r.skip('-') {
			n, ok := r.magnitude()
			p.store(at, -n)
			return ok && n <= limit+1
		}
	}

	n, ok := r.magnitude()
	p.store(at, n)
	return ok && n <= limit
}

func (r *reader) float(bits int) (f float64, ok bool) {
	f, err := strconv.ParseFloat(r.number(), bits)
	return f, err == nil
}

func (r *reader) bytes(to *[]byte) bool {
	text, ok := r.unescaped()
	if !ok {
		return false
	}

	data := make([]byte, base64.StdEncoding.DecodedLen(len(text)))
	n, err := base64.StdEncoding.Decode(data, asBytes(text))
	*to = data[:n]
	return err == nil
}

func (r *reader) time(to *time.Time) bool {
	text, ok := r.unescaped()
	return ok && to.UnmarshalText(asBytes(text)) == nil
}

// slice, array, entries and object begin after the opening bracket.
func (r *reader) slice(p *Plan, at unsafe.Pointer, depth int) bool {
	if r.take(']') {
		*(*[]struct{})(at) = []struct{}{} // empty slices of all types are alike
		return true
	}

	for s := (*sliceHeader)(at); s.len == 0 || r.take(','); {
		if s.len == s.cap {
			p.variable(at).Grow(1)
		}
		s.len++
		if !r.value(p.elem, p.element(s.data, s.len-1), depth) {
			return false
		}
	}
	return r.take(']')
}

func (r *reader) array(p *Plan, at unsafe.Pointer, depth int) bool {
	for i := range p.length {
		if i > 0 && !r.take(',') {
			return false
		}
		if !r.value(p.elem, p.element(at, i), depth) {
			return false
		}
	}
	return r.take(']')
}

func (r *reader) entries(p *Plan, at unsafe.Pointer, depth int) bool {
	m := reflect.MakeMap(p.typ)
	*(*unsafe.Pointer)(at) = m.UnsafePointer()
	if r.take('}') {
		return true
	}

	key, keyAt := p.key.borrow()
	item, itemAt := p.elem.borrow()
	ok, calls := true, r.calls
	for n := 0; ok && (n == 0 || r.take(',')); n++ {
		item.SetZero()
		if ok = r.key(p.key, keyAt) && r.take(':') && r.value(p.elem, itemAt, depth); ok {
			m.SetMapIndex(key, item)
			ok = m.Len() == n+1 // or the key is repeated
		}
	}

	p.key.release(key, keyAt)
	if r.calls == calls { // or an unmarshaler may have kept the variable
		p.elem.release(item, itemAt)
	}
	return ok && r.take('}')
}

func (r *reader) key(p *Plan, at unsafe.Pointer) bool {
	r.peek()
	if p.kind == stringKind {
		return r.string((*string)(at))
	}
	return r.skip('"') && r.integer(p, at) && r.skip('"')
}

func (r *reader) object(p *Plan, at unsafe.Pointer, depth int) bool {
	if r.take('}') {
		return true
	}

	// encoding/json merges the values of a repeated field.
	var seen [maxFields / 64]uint64
	for i := -1; i < 0 || r.take(','); {
		i = r.label(p, i+1)
		if i < 0 || seen[i/64]&(1<<(i%64)) != 0 {
			return false
		}
		seen[i/64] |= 1 << (i % 64)

		if f := &p.fields[i]; !r.value(f.plan, unsafe.Add(at, f.offset), depth) {
			return false
		}
	}
	return r.take('}')
}

// label reads a name and a colon, and returns the index of the field, or -1. Most clients send fields in order, so it
// tries the likely one first.
func (r *reader) label(p *Plan, likely int) int {
	r.peek()
	if likely < len(p.fields) && r.literal(p.fields[likely].label) {
		return likely
	}

	name, ok := r.unescaped()
	if !ok || !r.take(':') {
		return -1
	}
	return p.fieldIndex(name)
}
