package gotypes

import (
	"go/types"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/guest/codec"
)

// IsSent reports whether messages carry field i of a struct.
func IsSent(s *types.Struct, i int) bool {
	f := s.Field(i)
	_, isStruct := f.Type().Underlying().(*types.Struct)
	return codec.Sent(f.Exported() || f.Embedded() && isStruct, reflect.StructTag(s.Tag(i)))
}

// IsMessage reports whether t is a protobuf message.
func IsMessage(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	return ok && s.NumFields() > 0 &&
		IsNamed(s.Field(0).Type(), "google.golang.org/protobuf/internal/impl", "MessageState")
}

// HoldsMessage reports whether t is a protobuf message, or a pointer, slice or map of messages.
func HoldsMessage(t types.Type) bool {
	const maxDepth = 8 // a type may contain itself
	for range maxDepth {
		container, ok := t.Underlying().(interface{ Elem() types.Type })
		if !ok {
			break
		}
		t = container.Elem()
	}
	return IsMessage(t)
}

// IsText reports whether *t implements encoding.TextMarshaler and encoding.TextUnmarshaler.
func IsText(t types.Type) bool { return types.Implements(types.NewPointer(t), TextCodec) }

// EmbedsText reports whether t is a struct of several fields that embeds a type with MarshalText and UnmarshalText.
func EmbedsText(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	return ok && s.NumFields() > 1 && slices.ContainsFunc(slices.Collect(s.Fields()), func(f *types.Var) bool {
		return f.Embedded() && (IsText(f.Type()) || types.Implements(f.Type(), TextCodec))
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
