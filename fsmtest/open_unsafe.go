package fsmtest

import (
	"reflect"
	"unsafe"
)

// open returns an addressable value without reflect's read-only flag for unexported fields, so that it can be read and
// its methods called.
func open(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}
