package plainjson

import (
	"reflect"
	"unsafe"
)

// sliceHeader is the layout of every slice.
type sliceHeader struct {
	data     unsafe.Pointer
	len, cap int
}

// variable is reflect.NewAt(p.typ, at).Elem(), without the search for the pointer type.
func (p *Plan) variable(at unsafe.Pointer) reflect.Value {
	pointer := p.nilPointer
	(*[2]unsafe.Pointer)(unsafe.Pointer(&pointer))[1] = at
	return reflect.ValueOf(pointer).Elem()
}

// element returns the address of an element of a slice or array.
func (p *Plan) element(first unsafe.Pointer, i int) unsafe.Pointer {
	return unsafe.Add(first, uintptr(i)*p.elem.size)
}

// load returns the bits of a bool or a number.
func (p *Plan) load(at unsafe.Pointer) uint64 {
	switch p.size {
	case 8:
		return *(*uint64)(at)
	case 4:
		return uint64(*(*uint32)(at))
	case 2:
		return uint64(*(*uint16)(at))
	}
	return uint64(*(*uint8)(at))
}

// store is the inverse of load.
func (p *Plan) store(at unsafe.Pointer, bits uint64) {
	switch p.size {
	case 8:
		*(*uint64)(at) = bits
	case 4:
		*(*uint32)(at) = uint32(bits)
	case 2:
		*(*uint16)(at) = uint16(bits)
	default:
		*(*uint8)(at) = uint8(bits)
	}
}

// wordAt returns the eight bytes from s[i] on, which must exist.
func wordAt(s string, i int) uint64 {
	return *(*uint64)(unsafe.Add(unsafe.Pointer(unsafe.StringData(s)), i))
}

// asString and asBytes convert without a copy.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
func asBytes(s string) []byte  { return unsafe.Slice(unsafe.StringData(s), len(s)) }
