package state

import (
	"encoding/binary"
	"errors"
	"fmt"
)

const (
	magic = "lockstep-go-state\n"
	// version is the newest version of the format. A state without markers has plainVersion, which more modules read.
	version, plainVersion = 3, 2
	// maxMemory is the size of a module's address space. It bounds all that the length of the input does not.
	maxMemory = 1 << 32
	// maxTypeSize is above the compiler's limit. A type that only nil pointers refer to may exceed the memory, as the
	// array for bbolt's mapped file does.
	maxTypeSize = 1 << 51
)

// ErrNoState reports that data does not begin like a saved state.
var ErrNoState = errors.New("no saved state")

var errCorrupt = errors.New("the saved state is corrupt")

// failure is the panic that ends a Save or Load with an error.
type failure struct{ error }

func fail(format string, args ...any) { panic(failure{fmt.Errorf(format, args...)}) }

// check fails unless the input is valid.
func check(valid bool) {
	if !valid {
		panic(failure{errCorrupt})
	}
}

// catch, when deferred, stores a failure in err.
func catch(err *error) {
	switch p := recover().(type) {
	case nil:
	case failure:
		*err = p.error
	default:
		panic(p)
	}
}

// reader reads the numbers and texts of the format.
type reader struct {
	data    []byte
	at      int
	version int // of the format
}

func (r *reader) take(n int) []byte {
	check(n <= len(r.data)-r.at)
	r.at += n
	return r.data[r.at-n : r.at]
}

// below reads a number that must be less than limit.
func (r *reader) below(limit int) int {
	// Most numbers have one byte, and a call costs much in WebAssembly.
	if r.at < len(r.data) && int(r.data[r.at]) < min(limit, 0x80) {
		r.at++
		return int(r.data[r.at-1])
	}

	n, size := binary.Uvarint(r.data[r.at:])
	check(size > 0 && n < uint64(limit))
	r.at += size
	return int(n)
}

// count reads the length of a list whose elements take at least a byte each.
func (r *reader) count() int { return r.below(len(r.data) - r.at) }

func (r *reader) text() []byte { return r.take(r.count()) }

func (r *reader) string() string { return string(r.text()) }

func (r *reader) bool() bool { return r.below(2) == 1 }

// Header is the part of a saved state that the next version needs before it calls New.
type Header struct {
	// Argument is the argument of New.
	Argument []byte
	// Clock is the program's time when it was saved, and Origin the time from which its monotonic readings count, both
	// in Unix nanoseconds. They are 0 if they are unknown.
	Clock, Origin int64
}

func (h Header) append(b []byte) []byte {
	b = appendText(appendNumber(append(b, magic...), plainVersion), string(h.Argument))
	return appendHash(appendHash(b, uint64(h.Clock)), uint64(h.Origin))
}

func (r *reader) header() (h Header) {
	if len(r.data) < len(magic) || string(r.take(len(magic))) != magic {
		panic(failure{ErrNoState})
	}
	if r.version = r.below(maxMemory); r.version < 1 || r.version > version {
		fail("the saved state has format version %d, and this module reads up to version %d: build it with a newer "+
			"release, or reinstall it, which discards the state", r.version, version)
	}

	h.Argument = r.text()
	if r.version > 1 {
		h.Clock = int64(r.hash())
		h.Origin = int64(r.hash())
	}
	return h
}

// ReadHeader returns the header of a saved state. The result aliases data.
func ReadHeader(data []byte) (h Header, err error) {
	defer catch(&err)
	return (&reader{data: data}).header(), nil
}
