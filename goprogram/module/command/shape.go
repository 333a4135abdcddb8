package command

import (
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Kind is the kind of a Shape. The comments name the Go type that holds a value of it.
type Kind string

const (
	Bool     Kind = "bool"     // bool
	Int      Kind = "int"      // int64
	Uint     Kind = "uint"     // uint64
	Float    Kind = "float"    // float64
	String   Kind = "string"   // string
	Bytes    Kind = "bytes"    // string
	Time     Kind = "time"     // time.Time
	Duration Kind = "duration" // int64
	Pointer  Kind = "pointer"  // nil, or a value of Elem
	List     Kind = "list"     // []any
	Map      Kind = "map"      // []any, of the Struct in Elem, whose fields are key and value
	Struct   Kind = "struct"   // []any, in the order of Fields

	// Choice is a protobuf oneof, or an interface in gob. Fields has its cases.
	Choice Kind = "choice" // choice
	// Either has several forms of one Go type in Fields, such as the kinds of commands in a batch.
	Either Kind = "either" // choice
	// Encoded is a byte slice or a string that holds the values in Fields.
	Encoded Kind = "encoded" // []any
	// RawJSON is a json.RawMessage. It occurs only as a Carrier.
	RawJSON Kind = "raw-json" // string
	// RawMessagePack is its counterpart in MessagePack.
	RawMessagePack Kind = "raw-msgpack" // string
	// Declared is a part of the method's arguments that holds no command. The module's interface has its type.
	Declared Kind = "declared" // string, in Candid's encoding

	nothing Kind = "nothing" // nil
)

// Format is the encoding of an Encoded shape.
type Format string

const (
	JSON        Format = "json"
	Gob         Format = "gob"
	Protobuf    Format = "protobuf"
	MessagePack Format = "msgpack"
	// Verbatim is the rest of a command that is not decoded, such as a key after a kind byte. It has at most one field.
	Verbatim Format = "verbatim"
)

// Shape describes the values of a Go type within a command. It is a tree: a recursive type is cut off.
type Shape struct {
	Kind Kind `json:"kind"`
	// Name is the name of a struct's type.
	Name string `json:"name,omitempty"`
	// Bits is the width of a number, and Len the length of an array.
	Bits int `json:"bits,omitempty"`
	Len  int `json:"len,omitempty"`

	Elem   *Shape  `json:"elem,omitempty"`
	Fields []Field `json:"fields,omitempty"`

	// Fixed is the only value of an integer or a string, in this form. Constants are its usual values.
	Fixed     *Constant  `json:"fixed,omitempty"`
	Constants []Constant `json:"constants,omitempty"`
	// Examples are texts that the parser of a string is likely to accept.
	Examples []string `json:"examples,omitempty"`
	// Samples are valid texts for the parsers that the program may pass a string or bytes to. Other values decode too.
	Samples []string `json:"samples,omitempty"`
	// Required is set for a pointer that is never nil in this form.
	Required bool `json:"required,omitempty"`
	// In MessagePack, a Binary time is written by its MarshalBinary, and an Any string stands for an empty interface.
	Binary bool `json:"binary,omitempty"`
	Any    bool `json:"any,omitempty"`

	// An Encoded shape stands in a Carrier: Bytes, String or a raw kind. Prefix comes before its values, and
	// PrefixName is the constant that the program compares it with, once it has cleared the bits in Flags.
	Format     Format `json:"format,omitempty"`
	Carrier    Kind   `json:"carrier,omitempty"`
	Prefix     []byte `json:"prefix,omitempty"`
	PrefixName string `json:"prefix_name,omitempty"`
	Flags      []byte `json:"flags,omitempty"`

	declared *candid.Type // of a Declared shape
	wire     []Field      // the plain form of an Encoded shape's Fields
	order    []int        // the fields of a plain shape that Candid has, in its order
}

// Field is a field of a struct, a case of a choice, or a value in an encoding.
type Field struct {
	// Name is its name in the source. Wire is that in the format; for a case in gob, the registered name of its type.
	Name  string `json:"name,omitempty"`
	Wire  string `json:"wire,omitempty"`
	Shape *Shape `json:"shape"`

	// Number and Encoding come from a protobuf tag, such as 3 and "zigzag32". In MessagePack, Number is the position
	// in a struct that is written as an array, from 1.
	Number   int    `json:"number,omitempty"`
	Encoding string `json:"encoding,omitempty"`
	// Quoted is the option "string" of a JSON tag.
	Quoted bool `json:"quoted,omitempty"`
	// Inline is set for a Map in JSON whose entries are the object's further members.
	Inline bool `json:"inline,omitempty"`
}

// Constant is a string, or an integer in decimal, with its name in the source if it has one.
type Constant struct {
	Name  string `json:"name,omitempty"`
	Value string `json:"value"`
}

// choice is a value of a Choice or an Either.
type choice struct {
	index int
	value any
}

// as returns the constant as a value of the kind k.
func (c Constant) as(k Kind) any {
	switch k {
	case Int:
		n, _ := strconv.ParseInt(c.Value, 10, 64) // package infer has formatted it
		return n
	case Uint:
		n, _ := strconv.ParseUint(c.Value, 10, 64)
		return n
	}
	return c.Value
}

// zero returns the value of a plain shape that a format has left out.
func (s *Shape) zero() any {
	switch s.Kind {
	case Bool:
		return false
	case Int, Duration:
		return int64(0)
	case Uint:
		return uint64(0)
	case Float:
		return 0.0
	case String, Bytes, RawJSON, RawMessagePack:
		return ""
	case Time:
		return time.Time{}
	case List, Map:
		return []any{}
	case Struct:
		return zeros(s.Fields)
	}
	return nil
}

func zeros(fields []Field) []any {
	values := make([]any, len(fields))
	for i, f := range fields {
		values[i] = f.Shape.zero()
	}
	return values
}

// isAbsent reports whether a struct leaves out v, a value of a plain shape, in every format.
func (s *Shape) isAbsent(v any) bool {
	switch s.Kind {
	case List, Map:
		return s.Len == 0 && len(v.([]any)) == 0
	case RawJSON, RawMessagePack:
		return v == ""
	}
	return v == nil
}

// items returns the elements of a list. Those of an array are padded or cut to its length.
func (s *Shape) items(v any) []any {
	items := v.([]any)
	if s.Len == 0 {
		return items
	}

	array := make([]any, s.Len)
	for i := copy(array, items); i < s.Len; i++ {
		array[i] = s.Elem.zero()
	}
	return array
}

// byteArray returns the bytes of v, padded or cut to the length of the array s.
func (s *Shape) byteArray(v any) []byte {
	array := make([]byte, s.Len)
	copy(array, v.(string))
	return array
}

// smallest is like zero for a free shape, in which a choice always has a case.
func (s *Shape) smallest() any {
	switch s.Kind {
	case Choice:
		return choice{0, s.Fields[0].Shape.smallest()}
	case Struct:
		values := make([]any, len(s.Fields))
		for i, f := range s.Fields {
			values[i] = f.Shape.smallest()
		}
		return values
	case Declared:
		return smallestDeclared(s.declared)
	}
	return s.zero()
}
