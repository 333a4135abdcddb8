package gotypes

import (
	"cmp"
	"go/types"
)

// Hook returns the method of *t with the given name, or nil. It finds the methods by which an encoding package converts
// a value, such as UnmarshalText.
func Hook(t types.Type, name string) *types.Func {
	selection := types.NewMethodSet(types.NewPointer(t)).Lookup(nil, name)
	if selection == nil {
		return nil
	}
	return selection.Obj().(*types.Func)
}

// Unmarshaler returns the method by which encoding/json decodes a value of type t, or nil.
func Unmarshaler(t types.Type) *types.Func {
	return cmp.Or(Hook(t, "UnmarshalJSON"), Hook(t, "UnmarshalJSONFrom"), Hook(t, "UnmarshalText"))
}

// Marshaler returns the method by which encoding/json encodes an addressable value of type t, or nil.
func Marshaler(t types.Type) *types.Func {
	return cmp.Or(Hook(t, "MarshalJSON"), Hook(t, "MarshalJSONTo"), Hook(t, "MarshalText"))
}

// HasMarshaler reports whether encoding/json may call a method of t to encode it.
func HasMarshaler(t types.Type) bool { return Marshaler(t) != nil }

// IsRawJSON reports whether t is json.RawMessage, which is an alias from Go 1.27 on.
func IsRawJSON(t types.Type) bool {
	return IsNamed(t, "encoding/json", "RawMessage") || IsNamed(t, "encoding/json/jsontext", "Value")
}
