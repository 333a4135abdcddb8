package remix

import (
	"encoding/binary"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// This file has the search's own representation of arguments and replies: a tree of values, which it can mutate without
// reflection. It also converts that tree to and from Candid.

// value is an argument or a reply, or a part of one. It has no type of its own: the place at which it occurs has that.
type value struct {
	scalar
	// parts has the fields of a record, the elements of a list, the payload of a variant, or the value of an option
	// that has one.
	parts []value
	// origin is the place in a reply from which a scalar has come, or nil. A replay takes it from there again.
	origin *place
}

// scalar is a value without parts. The zero time.Time is the zero scalar.
type scalar struct {
	// n is an integer, a bool as 0 or 1, the bits of a float, the case of a variant, a duration in nanoseconds, or a
	// time in nanoseconds since 1970.
	n int64
	// s is a string or bytes, or the encoding of a time that does not fit n.
	s string
}

func (s scalar) isZero() bool { return s == scalar{} }

// maxSeconds is the latest time that scalar.n holds, in seconds since 1970. It leaves room to add waits.
const maxSeconds = 1 << 32

var zeroSeconds = time.Time{}.Unix()

// part returns the place of v.parts[i].
func (p *place) part(v value, i int) *place {
	switch p.Kind {
	case wire.Record:
		return p.parts[i]
	case wire.Variant:
		return p.parts[v.n]
	}
	return p.parts[0]
}

// zero returns the value of a Go variable that was not set.
func (p *place) zero() (v value) {
	for i, part := range p.parts {
		if p.Kind == wire.Record || p.Kind == wire.Variant && i == 0 {
			v.parts = append(v.parts, part.zero())
		}
	}
	return v
}

// each visits v, and then its parts.
func (p *place) each(v value, visit func(*place, value)) {
	visit(p, v)
	for i, part := range v.parts {
		p.part(v, i).each(part, visit)
	}
}

// edited returns a copy of v in which each value is replaced by the result of edit. edit sees a value before its parts,
// and then the parts of its own result.
func (p *place) edited(v value, edit func(*place, value) value) value {
	v = edit(p, v)
	if len(v.parts) == 0 {
		return v
	}

	parts := make([]value, len(v.parts))
	for i, part := range v.parts {
		parts[i] = p.part(v, i).edited(part, edit)
	}
	v.parts = parts
	return v
}

// encode appends v in Candid.
func (p *place) encode(out []byte, v value) []byte {
	switch p.Kind {
	case wire.Bool, wire.Integer, wire.Float, wire.Duration:
		return binary.LittleEndian.AppendUint64(out, uint64(v.n))[:len(out)+p.Size]
	case wire.Text, wire.Bytes:
		return append(binary.AppendUvarint(out, uint64(len(v.s))), v.s...)
	case wire.Time:
		return encodeTime(out, v.scalar)
	case wire.Option, wire.List:
		out = binary.AppendUvarint(out, uint64(len(v.parts)))
	case wire.Variant:
		out = binary.AppendUvarint(out, uint64(v.n))
	}

	for i, part := range v.parts {
		out = p.part(v, i).encode(out, part)
	}
	return out
}

func encodeTime(out []byte, s scalar) []byte {
	if s.s != "" {
		return append(out, s.s...)
	}

	var t time.Time
	if s.n != 0 {
		t = time.Unix(0, s.n)
	}
	out = binary.LittleEndian.AppendUint64(out, uint64(t.Unix()))
	return binary.LittleEndian.AppendUint32(out, uint32(t.Nanosecond()))
}

// decode returns the value in a Candid message without its header. ok is false if the message does not have the type of
// p.
func (p *place) decode(message []byte) (_ value, ok bool) {
	d := decoder{rest: string(message), budget: 2 * wire.MaxMessageBytes}
	if v := d.value(p); d.budget >= 0 && d.rest == "" {
		return v, true
	}
	return value{}, false
}

// decoder reads values from a Candid message.
type decoder struct {
	// rest is the unread part of the message.
	rest string
	// budget is the number of values that may still be created, since some values take no bytes. It is negative after
	// an error.
	budget int
}

func (d *decoder) value(p *place) (v value) {
	count := uint64(len(p.parts))
	switch p.Kind {
	case wire.Bool, wire.Integer, wire.Float, wire.Duration:
		v.n = p.truncate(littleEndian(d.take(uint64(p.Size))))
	case wire.Text, wire.Bytes:
		v.s = d.take(d.count())
	case wire.Time:
		v.scalar = decodeTime(d.take(12))
	case wire.Option, wire.List:
		count = d.count()
	case wire.Variant:
		chosen := d.count()
		if chosen >= count {
			d.budget = -1
		}
		v.n, count = int64(chosen), 1
	}

	d.budget -= int(min(count, 1<<30))
	if count > 0 && d.budget >= 0 {
		v.parts = make([]value, count)
		for i := range v.parts {
			v.parts[i] = d.value(p.part(v, i))
		}
	}
	return v
}

func (d *decoder) take(n uint64) (taken string) {
	if n > uint64(len(d.rest)) {
		d.budget = -1
		return ""
	}
	taken, d.rest = d.rest[:n], d.rest[n:]
	return taken
}

// count reads a varint of up to four bytes: a length, or the case of a variant.
func (d *decoder) count() uint64 {
	n, size := binary.Uvarint([]byte(d.rest[:min(len(d.rest), 4)]))
	if size <= 0 {
		d.budget = -1
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// littleEndian reads up to eight bytes, the lowest first.
func littleEndian(encoded string) int64 {
	var bytes [8]byte
	copy(bytes[:], encoded)
	return int64(binary.LittleEndian.Uint64(bytes[:]))
}

// truncate converts n to the integer type of p and back, as a Go conversion would.
func (p *place) truncate(n int64) int64 {
	unused := 64 - 8*p.Size
	if p.Signed {
		return n << unused >> unused
	}
	return int64(uint64(n) << unused >> unused)
}

func decodeTime(encoded string) scalar {
	seconds, nanoseconds := littleEndian(encoded), littleEndian(encoded[min(len(encoded), 8):])
	switch {
	case seconds == zeroSeconds && nanoseconds == 0:
		return scalar{}
	case seconds <= 0 || seconds > maxSeconds:
		return scalar{s: encoded}
	}
	return scalar{n: seconds*1e9 + nanoseconds}
}
