package command

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

var (
	candidName = codec.SnakeCase
	candidID   = candid.Hash
)

// signature converts between Candid messages of fixed types and the values of plain shapes.
type signature struct {
	fields []Field
	types  []*candid.Type
	header []byte
	// flat leaves out a record around a single record or variant. Generators stop at a certain depth.
	flat bool
	// samples has Shape.Samples by type. Only free shapes have any.
	samples map[*candid.Type][]string
}

// freeSignature returns the signature with one argument of the free shape s.
func freeSignature(s *Shape) *signature {
	sig := &signature{fields: []Field{{Shape: s}}, flat: true, samples: map[*candid.Type][]string{}}
	sig.types = []*candid.Type{sig.typeOf(s)}
	sig.header = candid.Header(sig.types)
	return sig
}

// declaredSignature returns the signature of a method, whose parameters have the wire shapes in fields.
func declaredSignature(fields []Field, types []*candid.Type) *signature {
	sig := &signature{fields: fields, types: types, header: candid.Header(types)}
	for _, f := range fields {
		sig.typeOf(f.Shape) // for the order of fields
	}
	return sig
}

var (
	signedKinds   = map[int]candid.Kind{8: candid.Int8, 16: candid.Int16, 32: candid.Int32, 64: candid.Int64}
	unsignedKinds = map[int]candid.Kind{8: candid.Nat8, 16: candid.Nat16, 32: candid.Nat32, 64: candid.Nat64}
	floatKinds    = map[int]candid.Kind{32: candid.Float32, 64: candid.Float64}

	timeType     = parseType(`record { "time.sec" : int64; "time.nsec" : nat32 };`)
	durationType = parseType(`record { "time.Duration" : int64 };`)
)

// parseType returns the type that has the given definition in the interface of a Go package.
func parseType(definition string) *candid.Type {
	d, err := candid.Parse("type T = " + definition + "\nservice : (T) -> {}")
	if err != nil {
		panic(fmt.Sprintf("command: invalid type %q: %v", definition, err))
	}
	return d.Init[0].Resolved()
}

// typeOf returns the Candid type of a plain shape. It also sets the order of the fields within the shape.
func (sig *signature) typeOf(s *Shape) *candid.Type {
	t := sig.newType(s)
	if len(s.Samples) > 0 {
		sig.samples[t] = s.Samples
	}
	return t
}

func (sig *signature) newType(s *Shape) *candid.Type {
	switch s.Kind {
	case Bool:
		return &candid.Type{Kind: candid.Bool}
	case Int:
		return &candid.Type{Kind: signedKinds[s.Bits]}
	case Uint:
		return &candid.Type{Kind: unsignedKinds[s.Bits]}
	case Float:
		return &candid.Type{Kind: floatKinds[s.Bits]}
	case String:
		if s.Examples == nil {
			return &candid.Type{Kind: candid.Text}
		}
		examples, _ := json.Marshal(s.Examples) // strings always marshal
		return parseType("text; //lockstep:examples " + string(examples))
	case Bytes:
		return &candid.Type{Kind: candid.Vec, Elem: &candid.Type{Kind: candid.Nat8}}
	case Time:
		return timeType
	case Duration:
		return durationType
	case Declared:
		return s.declared
	case Pointer:
		return &candid.Type{Kind: candid.Opt, Elem: sig.typeOf(s.Elem)}
	case List, Map:
		return &candid.Type{Kind: candid.Vec, Elem: sig.typeOf(s.Elem)}
	case Struct, Choice:
		return sig.compoundType(s)
	}
	return &candid.Type{Kind: candid.Null}
}

func (sig *signature) compoundType(s *Shape) *candid.Type {
	s.order = nil
	for i, f := range s.Fields {
		if s.Kind == Choice || f.Shape.Kind != nothing {
			s.order = append(s.order, i)
		}
	}
	slices.SortFunc(s.order, func(a, b int) int {
		return cmp.Compare(candidID(s.Fields[a].Wire), candidID(s.Fields[b].Wire))
	})

	t := &candid.Type{Kind: candid.Record}
	if s.Kind == Choice {
		t.Kind = candid.Variant
	}
	for _, i := range s.order {
		f := s.Fields[i]
		t.Fields = append(t.Fields, candid.Field{ID: candidID(f.Wire), Name: f.Wire, Type: sig.typeOf(f.Shape)})
	}

	if sig.isLeftOut(s) {
		return t.Fields[0].Type
	}
	return t
}

// isLeftOut reports whether a struct has no record of its own. That changes only the type, and no value's bytes.
func (sig *signature) isLeftOut(s *Shape) bool {
	if !sig.flat || s.Kind != Struct || len(s.order) != 1 {
		return false
	}
	inner := s.Fields[s.order[0]].Shape.Kind
	return inner == Struct || inner == Choice
}

func (sig *signature) encode(values []any) []byte {
	message := slices.Clone(sig.header)
	for i, f := range sig.fields {
		message = appendCandid(message, f.Shape, values[i])
	}
	return message
}

func appendCandid(b []byte, s *Shape, v any) []byte {
	switch s.Kind {
	case Bool:
		return append(b, flag(v.(bool)))
	case Int:
		return appendFixed(b, uint64(v.(int64)), s.Bits)
	case Uint:
		return appendFixed(b, v.(uint64), s.Bits)
	case Duration:
		return appendFixed(b, uint64(v.(int64)), 64)
	case Float:
		return appendFixed(b, floatBits(v.(float64), s.Bits), s.Bits)
	case String, Bytes:
		return codec.AppendText(b, v.(string))
	case Time:
		for _, f := range timeType.Fields {
			if f.Name == "time.sec" {
				b = appendFixed(b, uint64(v.(time.Time).Unix()), 64)
			} else {
				b = appendFixed(b, uint64(v.(time.Time).Nanosecond()), 32)
			}
		}
	case Declared:
		return append(b, v.(string)...)
	case Pointer:
		if b = append(b, flag(v != nil)); v != nil {
			return appendCandid(b, s.Elem, v)
		}
	case List, Map:
		b = binary.AppendUvarint(b, uint64(len(v.([]any))))
		for _, item := range v.([]any) {
			b = appendCandid(b, s.Elem, item)
		}
	case Struct:
		for _, i := range s.order {
			b = appendCandid(b, s.Fields[i].Shape, v.([]any)[i])
		}
	case Choice:
		c := v.(choice)
		b = binary.AppendUvarint(b, uint64(slices.Index(s.order, c.index)))
		return appendCandid(b, s.Fields[c.index].Shape, c.value)
	}
	return b
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// appendFixed appends the low bits of n, the least significant byte first.
func appendFixed(b []byte, n uint64, bits int) []byte {
	return binary.LittleEndian.AppendUint64(b, n)[:len(b)+bits/8]
}

// fixed is the inverse of appendFixed.
func fixed(b []byte) uint64 {
	var padded [8]byte
	copy(padded[:], b)
	return binary.LittleEndian.Uint64(padded[:])
}

func floatBits(x float64, bits int) uint64 {
	if bits == 32 {
		return uint64(math.Float32bits(float32(x)))
	}
	return math.Float64bits(x)
}

func floatFromBits(n uint64, bits int) float64 {
	if bits == 32 {
		return float64(math.Float32frombits(uint32(n)))
	}
	return math.Float64frombits(n)
}

// signExtended returns the low bits of n as a signed number.
func signExtended(n uint64, bits int) int64 { return int64(n) << (64 - bits) >> (64 - bits) }

// decode returns the arguments in a message, or nil if it is invalid or has other types.
func (sig *signature) decode(message []byte) []any {
	if !bytes.HasPrefix(message, sig.header) {
		return nil
	}
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil
	}

	r := candidReader{signature: sig, message: message, parts: parts}
	values := make([]any, len(sig.fields))
	for i, f := range sig.fields {
		values[i] = r.value(f.Shape)
	}
	return values
}

// candidReader reads a valid message of its signature.
type candidReader struct {
	*signature
	message []byte
	parts   []candid.Part
	next    int // in parts
}

// take returns the bytes of the next value, and moves on to the first value within it.
func (r *candidReader) take() []byte {
	p := r.parts[r.next]
	r.next++
	return r.message[p.Start:p.End]
}

// takeWhole is like take, but moves past the values within.
func (r *candidReader) takeWhole() []byte {
	first := r.next
	data := r.take()
	for r.next < len(r.parts) && r.parts[r.next].Parent >= first {
		r.next++
	}
	return data
}

func (r *candidReader) value(s *Shape) any {
	switch s.Kind {
	case Bool:
		return r.take()[0] == 1
	case Int:
		return signExtended(fixed(r.take()), s.Bits)
	case Uint:
		return fixed(r.take())
	case Duration:
		return int64(fixed(r.takeWhole()))
	case Float:
		return floatFromBits(fixed(r.take()), s.Bits)
	case String, Bytes:
		data := r.take()
		_, n := binary.Uvarint(data)
		return string(data[n:])
	case Time:
		return r.time()
	case Declared:
		return string(r.takeWhole())
	case Pointer:
		if r.take()[0] == 1 {
			return r.value(s.Elem)
		}
	case List, Map:
		n, _ := binary.Uvarint(r.take())
		items := make([]any, n)
		for i := range items {
			items[i] = r.value(s.Elem)
		}
		return items
	case Struct:
		return r.record(s)
	case Choice:
		position, _ := binary.Uvarint(r.take())
		i := s.order[position]
		return choice{i, r.value(s.Fields[i].Shape)}
	default:
		r.take()
	}
	return nil
}

func (r *candidReader) record(s *Shape) []any {
	if !r.isLeftOut(s) {
		r.take()
	}
	values := make([]any, len(s.Fields))
	for _, i := range s.order {
		values[i] = r.value(s.Fields[i].Shape)
	}
	return values
}

func (r *candidReader) time() time.Time {
	r.take()
	fields := map[string]int64{}
	for _, f := range timeType.Fields {
		fields[f.Name] = int64(fixed(r.take()))
	}
	return time.Unix(fields["time.sec"], fields["time.nsec"]).UTC()
}

// smallestDeclared returns the encoding of a value of a type in a Go package's interface. All its bytes are 0.
func smallestDeclared(t *candid.Type) (encoded string) {
	switch t = t.Resolved(); t.Kind {
	case candid.Record:
		for _, f := range t.Fields {
			encoded += smallestDeclared(f.Type)
		}
		return encoded
	case candid.Float32:
		return string(make([]byte, 4))
	case candid.Float64:
		return string(make([]byte, 8))
	}
	return string(make([]byte, max(t.Kind.Bits()/8, 1)))
}
