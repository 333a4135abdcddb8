package fsm

import (
	"encoding/binary"
	"math"
	"unicode/utf8"
)

// Every round encodes or decodes a few small structs, and the CBOR library's reflection costs more than hashing them.
// This file has the primitives of their direct encoders and decoders (cbor_types.go). The library still defines the
// format: tests compare the two on every field.

// CBOR's major types and simple values (RFC 8949, section 3), as the first byte of an item.
const (
	cborUint  = 0x00
	cborBytes = 0x40
	cborText  = 0x60
	cborArray = 0x80
	cborMap   = 0xa0
	cborFalse = 0xf4
	cborTrue  = 0xf5
	cborNull  = 0xf6
)

// cborWriter appends items as encMode encodes them.
type cborWriter []byte

// head appends the start of an item: its major type, and n in the shortest form.
func (w cborWriter) head(major byte, n uint64) cborWriter {
	switch {
	case n < 24:
		return append(w, major|byte(n))
	case n <= math.MaxUint8:
		return append(w, major|24, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(w, major|25), uint16(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(w, major|26), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(w, major|27), n)
}

func (w cborWriter) array(n int) cborWriter   { return w.head(cborArray, uint64(n)) }
func (w cborWriter) uint(n uint64) cborWriter { return w.head(cborUint, n) }
func (w cborWriter) text(s string) cborWriter { return append(w.head(cborText, uint64(len(s))), s...) }

// list appends the start of a slice of n elements, or null for a nil slice.
func (w cborWriter) list(n int, isNil bool) cborWriter {
	if isNil {
		return append(w, cborNull)
	}
	return w.array(n)
}

func (w cborWriter) bytes(b []byte) cborWriter {
	if b == nil {
		return append(w, cborNull)
	}
	return append(w.head(cborBytes, uint64(len(b))), b...)
}

func (w cborWriter) bool(b bool) cborWriter {
	if b {
		return append(w, cborTrue)
	}
	return append(w, cborFalse)
}

// cborReader reads a subset of what decMode accepts. At any other input it sets failed, and its results are then
// meaningless. The caller leaves such input to decMode, which alone decides what is invalid.
type cborReader struct {
	rest   []byte
	failed bool
}

func (r *cborReader) fail() { r.rest, r.failed = nil, true }

// take returns the next n bytes, without copying them.
func (r *cborReader) take(n uint64) (b []byte) {
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

// skip consumes the next byte if it is b, and reports whether it was.
func (r *cborReader) skip(b byte) bool {
	if len(r.rest) == 0 || r.rest[0] != b {
		return false
	}
	r.rest = r.rest[1:]
	return true
}

// head reads the start of an item of the given major type, and returns its number, which must not exceed limit.
func (r *cborReader) head(major byte, limit uint64) (n uint64) {
	if len(r.rest) == 0 || r.rest[0]-major > 27 {
		r.fail()
		return 0
	}
	if n = uint64(r.take(1)[0] - major); n >= 24 {
		digits := r.take(1 << (n - 24))
		n = 0
		for _, b := range digits {
			n = n<<8 | uint64(b)
		}
	}
	if n > limit {
		r.fail()
		return 0
	}
	return n
}

// array reads the start of an array of exactly n elements, where n < 24.
func (r *cborReader) array(n byte) {
	if !r.skip(cborArray | n) {
		r.fail()
	}
}

func (r *cborReader) uint() uint64 { return r.head(cborUint, math.MaxUint64) }
func (r *cborReader) uint8() uint8 { return uint8(r.head(cborUint, math.MaxUint8)) }

// bytes returns a copy of a byte string, or nil for null.
func (r *cborReader) bytes() []byte {
	if r.skip(cborNull) {
		return nil
	}
	return append([]byte{}, r.take(r.head(cborBytes, math.MaxUint64))...)
}

func (r *cborReader) text() string {
	b := r.take(r.head(cborText, math.MaxUint64))
	if !utf8.Valid(b) {
		r.fail()
	}
	return string(b)
}

func (r *cborReader) bool() bool {
	if r.skip(cborTrue) {
		return true
	}
	if !r.skip(cborFalse) {
		r.fail()
	}
	return false
}
