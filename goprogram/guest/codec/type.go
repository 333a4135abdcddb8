package codec

import (
	"cmp"
	"encoding"
	"reflect"
	"slices"
	"time"
	"unicode"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// Candid's type constructors, numbered as in its binary format.
const (
	opNull = -1 - iota
	opBool
	opNat
	opInt
	opNat8
	opNat16
	opNat32
	opNat64
	opInt8
	opInt16
	opInt32
	opInt64
	opFloat32
	opFloat64
	opText
	opReserved
	opEmpty
	opOpt
	opVec
	opRecord
	opVariant
	opFunc
	opService
	opPrincipal
)

// maxDepth limits the nesting of values. Package candid, which prints them, has the same limit.
const maxDepth = 200

// class selects the way in which a type is converted.
type class uint8

const (
	byKind class = iota // by its reflect.Kind
	asBytes
	asText
	asTime
	asDuration
	asOneof
	asJSON // set by UseJSONValues
)

// Type converts the values of one Go type.
type Type struct {
	typ       reflect.Type
	class     class
	key, elem *Type
	fields    []field // sorted by id; of a oneof, its cases
}

// Go returns the type whose values c converts.
func (c *Type) Go() reflect.Type { return c.typ }

type field struct {
	id    uint32
	index int
	typ   *Type
	// former has the Go names in its tag, which only DecodeStored reads.
	former []string
	// wrapper is the pointer type that stands for a case of a oneof. Its struct has one field.
	wrapper reflect.Type
}

type textCodec interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

// timeRecord is the Candid form of a time.Time, and durationRecord that of a time.Duration.
type (
	timeRecord struct {
		Sec  int64
		Nsec uint32
	}
	durationRecord struct{ Nanoseconds int64 }
)

// Types holds each Type that has been derived. The zero value is ready for use.
type Types struct {
	// Cases has the pointer types that implement the interfaces of protobuf oneofs.
	Cases []reflect.Type
	known map[reflect.Type]*Type
}

// Of returns the Type for t. A type that the package's table lacks may occur only as or within a JSON value.
func (ts *Types) Of(t reflect.Type) *Type {
	if known := ts.known[t]; known != nil {
		return known
	}
	if ts.known == nil {
		ts.known = map[reflect.Type]*Type{}
	}
	c := &Type{typ: t}
	ts.known[t] = c

	switch k := t.Kind(); {
	case t == reflect.TypeFor[time.Time]():
		c.class, c.elem = asTime, ts.record(reflect.TypeFor[timeRecord](), "time.sec", "time.nsec")
	case t == reflect.TypeFor[time.Duration]():
		c.class, c.elem = asDuration, ts.record(reflect.TypeFor[durationRecord](), "time.Duration")
	case k <= reflect.Float64 || k == reflect.String:
	case reflect.PointerTo(t).Implements(reflect.TypeFor[textCodec]()) && !embedsTextCodec(t):
		c.class = asText
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		c.class, c.elem = asBytes, ts.Of(t.Elem())
	case k == reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); Sent(f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct, f.Tag) {
				c.addField(SnakeCase(f.Name), field{index: i, typ: ts.Of(f.Type), former: rename.Former(f.Tag)})
			}
		}
	case k == reflect.Interface:
		c.class = asOneof
		for _, wrapper := range ts.Cases {
			if wrapper.Implements(t) {
				f := wrapper.Elem().Field(0)
				c.addField(SnakeCase(f.Name), field{typ: ts.Of(f.Type), wrapper: wrapper})
			}
		}
	case k == reflect.Map:
		c.key, c.elem = ts.Of(t.Key()), ts.Of(t.Elem())
	case k == reflect.Pointer || k == reflect.Slice || k == reflect.Array:
		c.elem = ts.Of(t.Elem())
	}
	return c
}

// embedsTextCodec reports whether t is a struct that may have inherited its MarshalText from an embedded field, such as
// a time.Time. That method would omit the other fields.
func embedsTextCodec(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && t.NumField() > 1 && i < t.NumField(); i++ {
		f, want := t.Field(i), reflect.TypeFor[textCodec]()
		if f.Anonymous && (f.Type.Implements(want) || reflect.PointerTo(f.Type).Implements(want)) {
			return true
		}
	}
	return false
}

func (ts *Types) record(t reflect.Type, names ...string) *Type {
	c := &Type{typ: t}
	for i, name := range names {
		c.addField(name, field{index: i, typ: ts.Of(t.Field(i).Type)})
	}
	return c
}

// hash returns the ID of a field.
func hash(name string) (id uint32) {
	for _, b := range []byte(name) {
		id = id*223 + uint32(b)
	}
	return id
}

func (c *Type) addField(name string, f field) {
	f.id = hash(name)
	c.fields = append(c.fields, f)
	slices.SortFunc(c.fields, func(a, b field) int { return cmp.Compare(a.id, b.id) })
}

// Sent reports whether a struct's field is part of messages. visible says that it is exported or an embedded struct.
func Sent(visible bool, tag reflect.StructTag) bool { return visible && tag.Get("json") != "-" }

// SnakeCase returns the Candid name of a Go method or field: UserID becomes user_id, and HTTPCode http_code.
func SnakeCase(name string) string {
	in := []rune(name)
	lower := func(i int) bool { return i < len(in) && unicode.IsLower(in[i]) }
	var out []rune
	for i, r := range in {
		if i > 0 && unicode.IsUpper(r) && in[i-1] != '_' {
			plural := lower(i+1) && in[i+1] == 's' && !lower(i+2) // as in IDs
			if !unicode.IsUpper(in[i-1]) || lower(i+1) && !plural {
				out = append(out, '_')
			}
		}
		out = append(out, unicode.ToLower(r))
	}
	return string(out)
}
