package candidjson

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// Decode converts a Candid message with values of the given types to JSON: a single value as itself, and any other
// number of values as an array.
func Decode(message []byte, types []*candid.Type) (string, error) {
	values, err := read(message, types)
	if err != nil {
		return "", err
	}
	text, err := printValues(values)
	return string(text), err
}

// Result is like Decode for a method's reply, without the Ok or Err around it. It returns either the result, which is
// null if there is none, or the method's error.
func Result(reply []byte, types []*candid.Type) (result []byte, failure string, _ error) {
	values, err := read(reply, types)
	if err != nil {
		return nil, "", err
	}
	if len(values) == 0 {
		return []byte("null"), "", nil
	}

	name, inner := caseOf(values)
	if name == "Ok" || name == "Err" {
		values = []value{inner}
	}
	text, err := printValues(values)
	if err != nil || name != "Err" {
		return text, "", err
	}
	_ = json.Unmarshal(text, &failure) // in other languages, an error need not be a string
	return nil, cmp.Or(failure, string(text)), nil
}

// value is one of a message's values. sent is its type there, and declared the type as which it is printed.
type value struct {
	*indexed
	start          position
	sent, declared *candid.Type
}

// indexed is the bytes of a value. extents has the position after each of its fields that isIndexed, in the order of
// their beginnings. JSON has fields in another order, and must reach each without reading those before it.
type indexed struct {
	data    []byte
	extents []position
}

// read validates and indexes a message with values of the given types. The values alias the message.
func read(message []byte, types []*candid.Type) ([]value, error) {
	if len(message) > math.MaxInt32 {
		return nil, fmt.Errorf("the message has %d bytes, which is too long", len(message))
	}
	args, err := candid.Args(message)
	if err != nil {
		return nil, err
	}
	if len(args) < len(types) {
		return nil, fmt.Errorf("%d values, want %d", len(args), len(types))
	}

	values := make([]value, len(types))
	for i, declared := range types {
		sent, data := args[i].Encoded()
		x := &indexed{data: data}
		x.skip(position{}, sent)
		values[i] = value{indexed: x, sent: sent, declared: declared.Resolved()}
	}
	return values, nil
}

// caseOf returns the name and the value of a variant's case, if that variant is the only value. Otherwise name is "".
func caseOf(values []value) (name string, inner value) {
	if len(values) != 1 || values[0].sent.Kind != candid.Variant || values[0].declared.Kind != candid.Variant {
		return "", value{}
	}

	v := values[0]
	n, p := v.number(v.start)
	sent := v.sent.Fields[n]
	i := indexOfField(v.declared, sent.ID)
	if i < 0 {
		return "", value{}
	}
	f := v.declared.Fields[i]
	return f.Name, value{indexed: v.indexed, start: p, sent: sent.Type, declared: f.Type.Resolved()}
}

// printValues returns the JSON of a single value, or an array of any other number of values.
func printValues(values []value) ([]byte, error) {
	p := &printer{layouts: map[typePair]*layout{}}
	if len(values) != 1 {
		p.out.WriteByte('[')
	}
	for i, v := range values {
		p.separate(i)
		p.indexed = v.indexed
		p.value(v.start, v.sent, v.declared)
	}
	if len(values) != 1 {
		p.out.WriteByte(']')
	}

	if p.err != nil {
		return nil, p.err
	}
	return p.out.Bytes(), nil
}

func indexOfField(t *candid.Type, id uint32) int {
	return slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.ID == id })
}

// number reads a length or the index of a case.
func (x *indexed) number(p position) (uint64, position) {
	n, size := binary.Uvarint(x.data[p.at:])
	p.at += int32(size)
	return n, p
}

// bytes reads a text or a blob.
func (x *indexed) bytes(p position) ([]byte, position) {
	n, start := x.number(p)
	p.at = start.at + int32(n)
	return x.data[start.at:p.at], p
}

// isIndexed reports whether a field of type t at p has an extent: it contains other values.
func (x *indexed) isIndexed(p position, t *candid.Type) bool {
	if t.Kind == candid.Opt || t.Kind == candid.Vec {
		return x.data[p.at] != 0 && !clientjson.IsBlob(t)
	}
	return len(t.Fields) > 0 && t.Kind != candid.Service
}

// skipField is skip for a record's field. The first pass over an indexed field notes its extent, and later ones use it.
func (x *indexed) skipField(p position, t *candid.Type) position {
	if !x.isIndexed(p, t) {
		return x.skip(p, t)
	}

	if int(p.next) == len(x.extents) {
		x.extents = append(x.extents, position{})
		end := x.skip(position{at: p.at, next: p.next + 1}, t)
		x.extents[p.next] = end
	}
	return x.extents[p.next]
}

// skip returns the position after the value at p.
func (x *indexed) skip(p position, t *candid.Type) position {
	switch k := t.Kind; {
	case k == candid.Text || clientjson.IsBlob(t):
		_, p = x.bytes(p)
	case k == candid.Opt || k == candid.Vec: // an opt's tag reads like a length
		var n uint64
		for n, p = x.number(p); n > 0; n-- {
			p = x.skip(p, t.Elem)
		}
	case k == candid.Record:
		for _, f := range t.Fields {
			p = x.skipField(p, f.Type)
		}
	case k == candid.Variant:
		i, inner := x.number(p)
		p = x.skip(inner, t.Fields[i].Type)
	default:
		p = x.skipScalar(p, t)
	}
	return p
}

func (x *indexed) skipScalar(p position, t *candid.Type) position {
	switch t.Kind {
	case candid.Bool:
		p.at++
	case candid.Float32, candid.Float64:
		p.at += int32(floatBits(t) / 8)
	case candid.Nat, candid.Int:
		for x.data[p.at]&0x80 != 0 {
			p.at++
		}
		p.at++
	case candid.Principal, candid.Service: // a tag and the bytes
		p.at++
		_, p = x.bytes(p)
	case candid.Func: // a tag, a principal and a method
		p.at += 2
		_, p = x.bytes(p)
		_, p = x.bytes(p)
	default:
		p.at += int32(t.Kind.Bits() / 8)
	}
	return p
}
