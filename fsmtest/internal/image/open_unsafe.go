package image

import (
	"reflect"
	"unsafe"
)

// open returns v without reflect's read-only flag for unexported fields, so that it can be read and its methods called.
// v must be addressable.
func open(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}

// address is the address of an object. It keeps the object alive, so that no other object takes
// its place during a walk.
type address = unsafe.Pointer
