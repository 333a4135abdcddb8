package state

import (
	"reflect"
	"unsafe"
)

// packing describes a library's struct that hides data from reflection. Its unpacked form has the same type, and shows
// all data in its fields.
type packing struct {
	typ reflect.Type
	// unpack returns the address of the unpacked form of the value at p.
	unpack func(p unsafe.Pointer) unsafe.Pointer
	// detach prepares a result of unpack for saving.
	detach func(w *writer, p unsafe.Pointer)
	// pack undoes unpack in place, for a value that l has just read from the position start on.
	pack func(l *loader, p unsafe.Pointer, start int)
}

// slogValue is zero unless the program imports log/slog (slog_unsafe.go).
var slogValue packing

// slogLength says that initialization has made a slog.Value of n elements. The graph has a node only for the first.
type slogLength struct {
	first *node
	n     uint64
}

// savedForm returns the address from which the fields of the packed struct at p are saved.
func (w *writer) savedForm(p unsafe.Pointer) unsafe.Pointer {
	p = slogValue.unpack(p)
	slogValue.detach(w, p)
	return p
}
