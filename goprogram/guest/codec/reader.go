package codec

import (
	"encoding/binary"
	"fmt"
	"strconv"
)

// wireType is an entry in a message's type table. A reference to a type is an index in that table, or a negative op.
type wireType struct {
	op, elem int
	fields   []wireField
}

type wireField struct {
	id  uint32
	ref int
}

// reader reads a Candid message. It keeps the first error, and reads zeros from then on.
type reader struct {
	data   []byte
	table  []wireType
	values int // how many more values may be read: some take no bytes, so the length does not bound them
	depth  int
	err    error
	names  *Names // nil unless former names count
}

func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err, r.data = fmt.Errorf(format, args...), nil
	}
}

// header reads the type table, and returns the types of the arguments.
func (r *reader) header() (args []int) {
	if len(r.data) < 4 || string(r.take(4)) != "DIDL" {
		r.fail("not Candid: it does not begin with DIDL")
	}
	r.table = make([]wireType, r.count())
	for i := range r.table {
		switch t := &r.table[i]; r.op(t) {
		case opOpt, opVec:
			t.elem = r.ref()
		case opRecord, opVariant:
			for range r.count() {
				t.fields = append(t.fields, wireField{id: uint32(r.unsigned()), ref: r.ref()})
			}
		default:
			r.fail("the Candid type %d is not supported", t.op)
		}
	}
	for range r.count() {
		args = append(args, r.ref())
	}
	return args
}

func (r *reader) op(t *wireType) int {
	t.op = int(r.signed())
	return t.op
}

func (r *reader) ref() int {
	ref := r.signed()
	if ref >= int64(len(r.table)) || ref < opEmpty && ref != opPrincipal {
		r.fail("invalid Candid type %d", ref)
		return opNull
	}
	return int(ref)
}

func (r *reader) resolve(ref int) wireType {
	if ref < 0 {
		return wireType{op: ref}
	}
	return r.table[ref]
}

func (r *reader) take(n int) []byte {
	if n > len(r.data) {
		r.fail("the message ends early")
		return nil
	}
	b := r.data[:n:n]
	r.data = r.data[n:]
	return b
}

func (r *reader) fixed(size int) uint64 {
	var b [8]byte
	copy(b[:], r.take(size))
	return binary.LittleEndian.Uint64(b[:])
}

func (r *reader) unsigned() uint64 {
	v, n := binary.Uvarint(r.data)
	if n <= 0 {
		r.fail("a number is cut off, or has more than 64 bits")
		return 0
	}
	r.take(n)
	return v
}

func (r *reader) signed() (v int64) {
	for shift := 0; ; shift += 7 {
		b := r.fixed(1)
		if shift == 63 && b != 0 && b != 0x7f {
			r.fail("a number has more than 64 bits")
			return 0
		}
		if v |= int64(b&0x7f) << shift; b&0x80 == 0 {
			unused := max(0, 57-shift)
			return v << unused >> unused
		}
	}
}

// count reads the length of a list whose items take at least a byte each.
func (r *reader) count() int {
	n := r.unsigned()
	if n > uint64(len(r.data)) {
		r.fail("the message ends early")
		return 0
	}
	return int(n)
}

// enter is called before each value, and reports whether reading may go on. The caller decrements depth afterwards.
func (r *reader) enter() bool {
	r.depth++
	if r.values--; r.values < 0 || r.depth > maxDepth {
		r.fail("too many values for the message's length, or nested deeper than %d levels", maxDepth)
	}
	return r.err == nil
}

// width returns the size in bytes of a number of fixed size, or 0 for another type.
func width(op int) int {
	switch {
	case op <= opNat8 && op >= opInt64:
		return 1 << ((opNat8 - op) % 4)
	case op == opFloat32 || op == opFloat64:
		return 4 << (opFloat32 - op)
	}
	return 0
}

func (r *reader) skip(ref int) {
	if !r.enter() {
		return
	}
	switch t := r.resolve(ref); t.op {
	case opBool:
		r.take(1)
	case opNat, opInt:
		for r.fixed(1)&0x80 != 0 {
		}
	case opPrincipal:
		r.take(1)
		r.take(r.count())
	case opText:
		r.take(r.count())
	case opOpt, opVec: // an opt's tag reads like a length
		for n := r.unsigned(); n > 0 && r.err == nil; n-- {
			r.skip(t.elem)
		}
	case opRecord:
		for _, f := range t.fields {
			r.skip(f.ref)
		}
	case opVariant:
		if i := r.unsigned(); i < uint64(len(t.fields)) {
			r.skip(t.fields[i].ref)
		} else {
			r.fail("a variant has no case %d", i)
		}
	default:
		r.take(width(t.op))
	}
	r.depth--
}

var opNames = [...]string{"null", "bool", "nat", "int", "nat8", "nat16", "nat32", "nat64", "int8", "int16", "int32",
	"int64", "float32", "float64", "text", "reserved", "empty", "opt", "vec", "record", "variant", "func", "service",
	"principal"}

func opName(op int) string {
	if op > opNull || op < opPrincipal {
		return strconv.Itoa(op)
	}
	return opNames[opNull-op]
}
