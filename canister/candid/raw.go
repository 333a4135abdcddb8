package candid

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// Raw is an encoded value that is decoded on demand, for programs that need only parts of a message. The zero Raw is
// absent and reads as null.
type Raw struct {
	typ  *Type
	data []byte
}

// Args splits a message into its arguments. It validates the whole message.
func Args(data []byte) ([]Raw, error) {
	d := newDecoder(data, nil)
	types := d.header()
	args := make([]Raw, len(types))
	for i, t := range types {
		args[i] = d.raw(t)
	}
	return args, d.end()
}

// raw returns the next value without decoding it.
func (d *decoder) raw(t *Type) Raw {
	start := d.data
	d.skip(t)
	return Raw{t, start[:len(start)-len(d.data)]}
}

// skip skips a value without printing it.
func (d *decoder) skip(t *Type) {
	defer d.leave()
	if !d.enter() {
		return
	}
	if d.parts != nil {
		defer d.closePart(d.openPart(t))
	}
	switch t.Kind {
	case Text:
		d.text()
	case Opt:
		if d.some() {
			d.skip(t.Elem)
		}
	case Vec:
		n := d.uint()
		if t.Elem.Kind == Nat8 {
			d.take(n)
			return
		}
		for i := uint64(0); i < n && d.err == nil; i++ {
			d.skip(t.Elem)
		}
	case Record:
		for i := 0; i < len(t.Fields) && d.err == nil; i++ {
			d.skip(t.Fields[i].Type)
		}
	case Variant:
		if f := d.chosen(t); d.err == nil {
			d.skip(f.Type)
		}
	default:
		// The other types hold no values. Decode one, which validates it, and discard the printed text.
		at := d.out.Len()
		d.scalar(t)
		d.out.Truncate(at)
	}
}

// part is the common code of Raw's accessors. The parameter "is" says whether r has the expected type. If so, part
// calls read with a decoder for r's bytes and returns the decoder's error. If not, it returns an error that uses the
// parameter "what" as the name of the expected type.
func (r Raw) part(what string, is bool, read func(*decoder)) error {
	if !is {
		if r.typ == nil {
			return fmt.Errorf("nothing, not %s", what)
		}
		return fmt.Errorf("a %s, not %s", r.typ.Kind, what)
	}
	d := newDecoder(r.data, nil)
	read(d)
	return d.err
}

func (r Raw) is(k Kind) bool { return r.typ != nil && r.typ.Kind == k }

// Field returns a record's field by name. The result is absent if there is no such field.
func (r Raw) Field(name string) (Raw, error) { return r.Item(Hash(name)) }

// Item returns a record's field by number, which is how unnamed fields are identified.
func (r Raw) Item(id uint32) (f Raw, err error) {
	err = r.part("a record", r.is(Record), func(d *decoder) {
		for _, field := range r.typ.Fields {
			if value := d.raw(field.Type); field.ID == id {
				f = value
			}
		}
	})
	return f, err
}

// Case returns a variant's case ID, which is the Hash of its name, and its value.
func (r Raw) Case() (id uint32, value Raw, err error) {
	err = r.part("a variant", r.is(Variant), func(d *decoder) {
		if f := d.chosen(r.typ); d.err == nil {
			id, value = f.ID, d.raw(f.Type)
		}
	})
	return id, value, err
}

// Opt unwraps an opt value. ok is false if r is null or absent. If r is not an opt, Opt returns r itself with ok true,
// as Candid's subtyping rules allow.
func (r Raw) Opt() (value Raw, ok bool, err error) {
	switch {
	case r.typ == nil || r.typ.Kind == Null || r.typ.Kind == Reserved:
		return Raw{}, false, nil
	case r.typ.Kind != Opt:
		return r, true, nil
	}
	err = r.part("", true, func(d *decoder) {
		if ok = d.some(); ok {
			value = d.raw(r.typ.Elem)
		}
	})
	return value, ok, err
}

// Vec returns the elements of a vec. It fails if their number exceeds the limit, most.
func (r Raw) Vec(most int) (values []Raw, err error) {
	err = r.part("a vec", r.is(Vec), func(d *decoder) {
		n := d.uint()
		if n > uint64(most) {
			d.fail("a vec of %d, at most %d are allowed", n, most)
		}
		for ; n > 0 && d.err == nil; n-- {
			values = append(values, d.raw(r.typ.Elem))
		}
	})
	return values, err
}

// Blob returns the bytes of a vec nat8. They alias the message.
func (r Raw) Blob() (b []byte, err error) {
	is := r.is(Vec) && r.typ.Elem.Kind == Nat8
	err = r.part("a blob", is, func(d *decoder) { b = d.take(d.uint()) })
	return b, err
}

// Text returns the value of a text.
func (r Raw) Text() (text string, err error) {
	err = r.part("a text", r.is(Text), func(d *decoder) { text = d.text() })
	return text, err
}

// Bool returns the value of a bool.
func (r Raw) Bool() (b bool, err error) {
	err = r.part("a bool", r.is(Bool), func(d *decoder) { b = d.u8() == 1 })
	return b, err
}

// Nat returns the value of an integer of any Candid integer type. It fails if the value is negative.
func (r Raw) Nat() (n *big.Int, err error) {
	whole := r.typ != nil && (r.typ.Kind == Nat || r.typ.Kind == Int || r.typ.Kind.bits() > 0)
	err = r.part("a nat", whole, func(d *decoder) {
		switch bits := r.typ.Kind.bits(); {
		case bits == 0:
			n = d.leb(r.typ.Kind == Int)
		default:
			word := binary.LittleEndian.Uint64(append(append(make([]byte, 0, 16), d.take(uint64(bits/8))...), make([]byte, 8)...))
			if n = new(big.Int).SetUint64(word); r.typ.Kind.signed() {
				n.SetInt64(int64(word) << (64 - bits) >> (64 - bits))
			}
		}
	})
	if err == nil && n.Sign() < 0 {
		err = errors.New("a negative number, not a nat")
	}
	return n, err
}

// Principal returns a principal's bytes. They alias the message.
func (r Raw) Principal() (p []byte, err error) {
	err = r.part("a principal", r.is(Principal), func(d *decoder) {
		d.u8()
		p = d.take(d.uint())
		if len(p) > systemapi.MaxPrincipal {
			d.fail("a principal of %d bytes", len(p))
		}
	})
	return p, err
}

// Func returns the canister and method of a function reference.
func (r Raw) Func() (principal []byte, method string, err error) {
	err = r.part("a func", r.is(Func), func(d *decoder) {
		// The function reference and its principal each begin with the tag 1. Opaque references (tag 0) are refused.
		if known := d.take(2); string(known) != "\x01\x01" {
			d.fail("a reference that says nothing")
			return
		}
		principal, method = d.take(d.uint()), d.text()
	})
	return principal, method, err
}

// RecordOf returns a record of values from other messages. Absent values are left out. It panics if two names have the
// same Hash.
func RecordOf(fields map[string]Raw) Raw {
	record := Raw{typ: &Type{Kind: Record}}
	for name, value := range fields {
		if value.typ != nil {
			record.typ.Fields = append(record.typ.Fields, Field{ID: Hash(name), Name: name, Type: value.typ})
		}
	}
	if !sortFields(record.typ.Fields) {
		panic(fmt.Sprintf("candid: two of the fields %v have the same hash", record.typ.Fields))
	}
	for _, f := range record.typ.Fields {
		record.data = append(record.data, fields[f.Name].data...)
	}
	return record
}

// Message returns a message with the value as its only argument.
func (r Raw) Message() []byte {
	t := r.typ
	if t == nil {
		t = &Type{Kind: Null}
	}
	return append(Header([]*Type{t}), r.data...)
}

// Encoded returns the value's type in its message, whose fields have no names, and its bytes. They alias the message.
// The type of an absent value is nil.
func (r Raw) Encoded() (*Type, []byte) { return r.typ, r.data }
