package gotypes

import (
	"go/types"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// SentFields returns the fields of a struct that are encoded when it is an argument or a reply of a call.
func SentFields(s *types.Struct) (fields []*types.Var) {
	for i := range s.NumFields() {
		if IsSent(s, i) {
			fields = append(fields, s.Field(i))
		}
	}
	return fields
}

// IsSent reports whether field i of a struct is among its SentFields.
func IsSent(s *types.Struct, i int) bool {
	f := s.Field(i)
	return codec.Sent(f.Exported() || f.Embedded() && IsStruct(f.Type()), reflect.StructTag(s.Tag(i)))
}

// IsMessage reports whether t is a protobuf message.
func IsMessage(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	return ok && s.NumFields() > 0 &&
		IsNamed(s.Field(0).Type(), "google.golang.org/protobuf/internal/impl", "MessageState")
}

// HoldsMessage reports whether t is a protobuf message, or a pointer, slice or map of messages.
func HoldsMessage(t types.Type) bool { return slices.ContainsFunc(WithElements(t), IsMessage) }

// IsText reports whether *t implements encoding.TextMarshaler and encoding.TextUnmarshaler.
func IsText(t types.Type) bool { return types.Implements(types.NewPointer(t), TextCodec) }

// EmbedsText reports whether t is a struct of several fields that embeds a type with MarshalText and UnmarshalText.
func EmbedsText(t types.Type) bool { return len(Fields(t)) > 1 && EmbeddedWith(t, TextCodec) != nil }

// EmbeddedWith returns the first embedded field of a struct that implements i, itself or by a pointer to it, or nil.
func EmbeddedWith(t types.Type, i *types.Interface) *types.Var {
	return ordered.Find(Fields(t), func(f *types.Var) bool {
		return f.Embedded() && (types.Implements(f.Type(), i) || types.Implements(types.NewPointer(f.Type()), i))
	})
}

// TextCodec is the interface with MarshalText and UnmarshalText.
var TextCodec = CodecInterface("MarshalText", "UnmarshalText")

// CodecInterface returns the interface { marshal() ([]byte, error); unmarshal([]byte) error }.
func CodecInterface(marshal, unmarshal string) *types.Interface {
	data := types.NewParam(0, nil, "", types.NewSlice(types.Typ[types.Byte]))
	err := types.NewParam(0, nil, "", types.Universe.Lookup("error").Type())
	method := func(name string, params, results *types.Tuple) *types.Func {
		return types.NewFunc(0, nil, name, types.NewSignatureType(nil, nil, nil, params, results, false))
	}
	return types.NewInterfaceType([]*types.Func{method(marshal, nil, types.NewTuple(data, err)),
		method(unmarshal, types.NewTuple(data), types.NewTuple(err))}, nil).Complete()
}
