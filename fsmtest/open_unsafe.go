package fsmtest

import (
	"reflect"
	"unsafe"
)

// open returns an addressable value without the mark that reflect puts on unexported fields, so that its contents can
// be read and the methods of its type called.
func open(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}
