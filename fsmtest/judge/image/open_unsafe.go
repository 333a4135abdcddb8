package image

import (
	"reflect"
	"unsafe"
)

// accessible returns v without reflect's read-only flag for unexported fields, so that it can be read and its methods
// called. v must be addressable.
func accessible(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}

// address is the address of an object. It keeps the object alive, so that no other takes its place during a walk.
type address = unsafe.Pointer

// inData is a variable whose address shows where the program's constants and variables lie.
var inData byte

// isUnmanaged reports whether a pointer, a slice or a string refers to memory that Go does not manage, such as a mapped
// file. That may be huge, and after munmap it may fault or belong to something else.
//
// The runtime has no function for this. But its heap is contiguous, and Linux puts other mappings terabytes from it.
// Where a mapping is nearer, it is read like the heap.
func isUnmanaged(v reflect.Value) bool {
	var at uintptr
	if v.Kind() == reflect.String {
		at = uintptr(unsafe.Pointer(unsafe.StringData(v.String())))
	} else {
		at = v.Pointer()
	}

	isNear := func(known *byte, distance uint64) bool {
		other := uintptr(unsafe.Pointer(known))
		return uint64(max(at, other)-min(at, other)) < distance
	}
	var inHeap byte // stacks lie in the heap
	return !isNear(&inHeap, 1<<36) && !isNear(&inData, 1<<31)
}
