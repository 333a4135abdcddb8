package candidjson

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
)

// Decode converts a Candid message with values of the given types to JSON: a single value as itself, and any other
// number of values as an array.
func Decode(message []byte, types []*candid.Type) (string, error) {
	r, err := Read(message, types)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	_, err = r.Print(&text)
	return text.String(), err
}

// Result is like Decode for a method's reply, without the Ok or Err around it. It returns either the result, which is
// null if there is none, or the method's error.
func Result(reply []byte, types []*candid.Type) (result []byte, failure string, _ error) {
	values, err := Read(reply, types)
	if err != nil {
		return nil, "", err
	}
	if values.Len() == 0 {
		return []byte("null"), "", nil
	}

	name, inner := values.Case()
	if name == "Ok" || name == "Err" {
		values = inner
	}
	var text bytes.Buffer
	if _, err := values.Print(&text); err != nil {
		return nil, "", err
	}
	if name != "Err" {
		return text.Bytes(), "", nil
	}
	_ = json.Unmarshal(text.Bytes(), &failure) // in other languages, an error need not be a string
	return nil, cmp.Or(failure, text.String()), nil
}

// Reply is a valid Candid message that can be written as JSON. The JSON may be far longer than the message, so it is
// never held in memory.
type Reply struct{ values []value }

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

// Read validates and indexes a message with values of the given types. The Reply aliases the message.
func Read(message []byte, types []*candid.Type) (*Reply, error) {
	r, err := read(message)
	if err != nil {
		return nil, err
	}
	if len(r.values) < len(types) {
		return nil, fmt.Errorf("%d values, want %d", len(r.values), len(types))
	}

	r.values = r.values[:len(types)]
	for i, t := range types {
		r.values[i].declared = t.Resolved()
	}
	return r, nil
}

// ReadAsSent is like Read, with the types that the message itself declares. It has only the IDs of fields, so their
// names are taken from names.
func ReadAsSent(message []byte, names map[uint32]string) (*Reply, error) {
	r, err := read(message)
	if err != nil {
		return nil, err
	}

	var pending []*candid.Type
	for _, v := range r.values {
		pending = append(pending, v.sent)
	}
	for seen := map[*candid.Type]bool{nil: true}; len(pending) > 0; pending = pending[1:] {
		t := pending[0]
		if seen[t] {
			continue
		}
		seen[t] = true

		pending = append(pending, t.Elem)
		for i := range t.Fields {
			t.Fields[i].Name = names[t.Fields[i].ID]
			pending = append(pending, t.Fields[i].Type)
		}
	}
	return r, nil
}

func read(message []byte) (*Reply, error) {
	if len(message) > math.MaxInt32 {
		return nil, fmt.Errorf("the message has %d bytes, which is too long", len(message))
	}
	args, err := candid.Args(message)
	if err != nil {
		return nil, err
	}

	r := &Reply{values: make([]value, len(args))}
	for i, arg := range args {
		t, data := arg.Encoded()
		x := &indexed{data: data}
		x.skip(position{}, t)
		r.values[i] = value{indexed: x, sent: t, declared: t}
	}
	return r, nil
}

// IndexBytes returns the memory that r needs besides its message.
func (r *Reply) IndexBytes() (size int) {
	for _, v := range r.values {
		size += cap(v.extents) * positionBytes
	}
	return size
}

// Len returns the number of values.
func (r *Reply) Len() int { return len(r.values) }

// Case returns the name and the value of a variant's case, if that variant is the only value. Otherwise name is "".
func (r *Reply) Case() (name string, inner *Reply) {
	if len(r.values) != 1 || r.values[0].sent.Kind != candid.Variant || r.values[0].declared.Kind != candid.Variant {
		return "", nil
	}

	v := r.values[0]
	n, p := v.number(v.start)
	sent := v.sent.Fields[n]
	i := indexOfField(v.declared, sent.ID)
	if i < 0 {
		return "", nil
	}
	f := v.declared.Fields[i]
	return f.Name, &Reply{values: []value{{indexed: v.indexed, start: p, sent: sent.Type, declared: f.Type.Resolved()}}}
}

// Print writes the JSON that Decode returns. named is false if it has a number in place of a field's name. It fails
// for the same values each time, so a call with io.Discard tells whether another will succeed.
func (r *Reply) Print(w io.Writer) (named bool, err error) {
	p := &printer{w: w, layouts: map[typePair]*layout{}}
	if len(r.values) != 1 {
		p.out.WriteByte('[')
	}
	for i, v := range r.values {
		p.separate(i)
		p.indexed = v.indexed
		p.value(v.start, v.sent, v.declared)
	}
	if len(r.values) != 1 {
		p.out.WriteByte(']')
	}

	p.flush()
	return !p.unnamed, p.err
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
