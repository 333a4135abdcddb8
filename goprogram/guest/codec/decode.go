package codec

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// Decode returns the arguments in a message as values of the given types. An empty message has no arguments. A missing
// argument is an error unless its type is a pointer. The values may alias the message.
func Decode(message []byte, types []*Type) ([]reflect.Value, error) {
	return decodeNew(message, types, nil)
}

func decodeNew(message []byte, types []*Type, names *Names) ([]reflect.Value, error) {
	values := make([]reflect.Value, len(types))
	for i, c := range types {
		values[i] = reflect.New(c.typ).Elem()
	}
	if err := new(Decoder).decode(message, types, values, names); err != nil {
		return nil, err
	}
	return values, nil
}

// Decoder decodes messages into existing variables. It reads a type table only if it differs from the last message's.
type Decoder struct {
	header []byte // the last message up to its values
	table  []wireType
	refs   []int
}

// Decode is like the function Decode, and stores the arguments in values. The Decoder keeps a reference to the
// message's header, which no value aliases.
func (d *Decoder) Decode(message []byte, types []*Type, values []reflect.Value) error {
	return d.decode(message, types, values, nil)
}

func (d *Decoder) decode(message []byte, types []*Type, values []reflect.Value, names *Names) error {
	r := reader{data: message, values: 1024 + 8*len(message), names: names}
	switch {
	case len(message) == 0:
		*d = Decoder{}
	case len(d.header) > 0 && bytes.HasPrefix(message, d.header):
		r.data, r.table = message[len(d.header):], d.table
	default:
		refs := r.header()
		if r.err != nil {
			return fmt.Errorf("invalid argument: %w", r.err)
		}
		*d = Decoder{header: message[:len(message)-len(r.data)], table: r.table, refs: refs}
	}

	for i, c := range types {
		values[i].SetZero()
		if names != nil {
			names.place = uint64(i)
		}
		if i < len(d.refs) {
			r.value(c, values[i], d.refs[i])
		} else if c.typ.Kind() != reflect.Pointer {
			r.fail("missing: want %v", c.typ)
		}
		if r.err != nil {
			return fmt.Errorf("invalid argument %d: %w", i+1, r.err)
		}
	}
	return nil
}

// value reads a value of the message's type ref into v, which is zero.
func (r *reader) value(c *Type, v reflect.Value, ref int) {
	if !r.enter() {
		return
	}
	switch t := r.resolve(ref); {
	case t.isJSONValue():
		r.jsonValue(v)
	case c.class == asTime && t.op == opRecord:
		var rec timeRecord
		r.record(c.elem, reflect.ValueOf(&rec).Elem(), t)
		v.Set(reflect.ValueOf(time.Unix(rec.Sec, int64(rec.Nsec)).UTC()))
	case c.class == asDuration && t.op == opRecord:
		var rec durationRecord
		r.record(c.elem, reflect.ValueOf(&rec).Elem(), t)
		v.SetInt(rec.Nanoseconds)
	case c.class == asText && t.op == opText && v.CanInterface():
		if err := v.Addr().Interface().(textCodec).UnmarshalText(r.take(r.count())); err != nil {
			r.fail("%v: %w", c.typ, err)
		}
	case c.class == asBytes && t.op == opVec && t.elem == opNat8:
		v.SetBytes(r.take(r.count()))
	case c.class == asText || !r.scalar(v, t.op) && !r.compound(c, v, ref):
		r.fail("got %s, want %v", opName(t.op), c.typ)
	}
	r.depth--
}

// scalar reads a bool, number or text into v. It reports whether the types match.
func (r *reader) scalar(v reflect.Value, op int) bool {
	switch {
	case op == opBool && v.Kind() == reflect.Bool:
		v.SetBool(r.fixed(1) != 0)
	case op == opText && v.Kind() == reflect.String:
		if v.SetString(string(r.take(r.count()))); !utf8.ValidString(v.String()) {
			r.fail("a text is not UTF-8")
		}
	case op == opFloat32 && v.CanFloat():
		v.SetFloat(float64(math.Float32frombits(uint32(r.fixed(4)))))
	case op == opFloat64 && v.CanFloat():
		v.SetFloat(math.Float64frombits(r.fixed(8)))
	case op <= opNat && op >= opInt64 && (v.CanInt() || v.CanUint()):
		r.integer(v, op)
	default:
		return false
	}
	return true
}

func (r *reader) integer(v reflect.Value, op int) {
	var bits uint64
	switch unused := 64 - 8*width(op); {
	case op == opNat:
		bits = r.unsigned()
	case op == opInt:
		bits = uint64(r.signed())
	case op <= opInt8:
		bits = uint64(int64(r.fixed(width(op))) << unused >> unused)
	default:
		bits = r.fixed(width(op))
	}
	signed := op == opInt || op <= opInt8
	switch high := int64(bits) < 0; {
	case v.CanInt() && (signed || !high) && !v.OverflowInt(int64(bits)):
		v.SetInt(int64(bits))
	case v.CanUint() && (!signed || !high) && !v.OverflowUint(bits):
		v.SetUint(bits)
	default:
		r.fail("a number is out of the range of %v", v.Type())
	}
}

// compound reads a pointer, list, map or struct into v. It reports whether the types match.
func (r *reader) compound(c *Type, v reflect.Value, ref int) bool {
	switch t, k := r.resolve(ref), v.Kind(); {
	case k == reflect.Pointer:
		if t.op == opNull || t.op == opReserved || t.op == opOpt && r.fixed(1) == 0 {
			break
		}
		if t.op == opOpt {
			ref = t.elem
		}
		v.Set(reflect.New(c.elem.typ))
		r.value(c.elem, v.Elem(), ref)
	case c.class == asOneof:
		return r.oneof(c, v, t)
	case k == reflect.Struct && t.op == opRecord:
		r.record(c, v, t)
	case k == reflect.Map && t.op == opVec:
		r.entries(c, v, r.resolve(t.elem))
	case (k == reflect.Slice || k == reflect.Array) && t.op == opVec:
		r.list(c, v, t.elem)
	default:
		return false
	}
	return true
}

// oneof reads a variant, which may be optional. It reports whether the types match.
func (r *reader) oneof(c *Type, v reflect.Value, t wireType) bool {
	if t.op == opNull || t.op == opReserved || t.op == opOpt && r.fixed(1) == 0 {
		return true
	}
	if t.op == opOpt {
		t = r.resolve(t.elem)
	}
	if t.op != opVariant {
		return false
	}

	sent := r.unsigned()
	if sent >= uint64(len(t.fields)) {
		r.fail("a variant has no case %d", sent)
		return true
	}
	i := slices.IndexFunc(c.fields, func(f field) bool { return f.id == t.fields[sent].id })
	if i < 0 {
		r.skip(t.fields[sent].ref) // an unknown case, like an unknown field
		return true
	}

	wrapper := reflect.New(c.fields[i].wrapper.Elem())
	r.part(c.fields[i].typ, wrapper.Elem().Field(0), t.fields[sent])
	v.Set(wrapper)
	return true
}

func (r *reader) record(c *Type, v reflect.Value, t wireType) {
	for _, sent := range t.fields {
		if r.names != nil {
			r.storedField(c, v, t, sent)
		} else if i := slices.IndexFunc(c.fields, func(f field) bool { return f.id == sent.id }); i >= 0 {
			r.field(c.fields[i], v, sent)
		} else {
			r.skip(sent.ref)
		}
	}
}

// field reads the field f of the struct v.
func (r *reader) field(f field, v reflect.Value, sent wireField) {
	if r.isAbsent(sent.ref) {
		r.skip(sent.ref)
	} else {
		r.value(f.typ, v.Field(f.index), sent.ref)
	}
}

// list reads a slice, or the first elements of an array.
func (r *reader) list(c *Type, v reflect.Value, elem int) {
	n := r.unsigned()
	switch {
	case n > uint64(r.values):
		r.fail("the message ends early")
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(c.typ, int(n), int(n)))
	case n > uint64(v.Len()):
		r.fail("%d elements do not fit %v", n, c.typ)
	}
	for i := 0; r.err == nil && i < int(n); i++ {
		r.value(c.elem, v.Index(i), elem)
	}
}

func (r *reader) entries(c *Type, m reflect.Value, pair wireType) {
	m.Set(reflect.MakeMap(c.typ))
	for n := r.unsigned(); n > 0 && r.err == nil; n-- {
		if pair.op != opRecord || len(pair.fields) != 2 || pair.fields[0].id != 0 || pair.fields[1].id != 1 {
			r.fail("want a vec of record { KEY; VALUE } for %v", c.typ)
			return
		}
		key, value := reflect.New(c.key.typ).Elem(), reflect.New(c.elem.typ).Elem()
		r.part(c.key, key, pair.fields[0])
		r.part(c.elem, value, pair.fields[1])
		m.SetMapIndex(key, value)
	}
}
