package plainjson

import (
	"reflect"
	"unsafe"
)

// address is that of a variable.
type address = unsafe.Pointer

// sliceHeader is the layout of every slice.
type sliceHeader struct {
	data     unsafe.Pointer
	len, cap int
}

// pointer is reflect.NewAt(p.typ, at).Interface(), without the search for the pointer type.
func (p *Plan) pointer(at unsafe.Pointer) any {
	pointer := p.nilPointer
	(*[2]unsafe.Pointer)(unsafe.Pointer(&pointer))[1] = at
	return pointer
}

// variable returns the addressable value at an address.
func (p *Plan) variable(at unsafe.Pointer) reflect.Value {
	return reflect.ValueOf(p.pointer(at)).Elem()
}

// dataOf returns the second word of an interface.
func dataOf(held any) unsafe.Pointer { return (*[2]unsafe.Pointer)(unsafe.Pointer(&held))[1] }

// borrow returns a zero variable and its address, for a part of a map or an interface, which has none.
func (p *Plan) borrow() (reflect.Value, unsafe.Pointer) {
	if len(p.spare) == 0 {
		pointer := reflect.New(p.typ)
		return pointer.Elem(), pointer.UnsafePointer()
	}

	at := p.spare[len(p.spare)-1]
	p.spare = p.spare[:len(p.spare)-1]
	return p.variable(at), at
}

// release takes back the results of borrow.
func (p *Plan) release(v reflect.Value, at unsafe.Pointer) {
	v.SetZero()
	p.spare = append(p.spare, at)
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
