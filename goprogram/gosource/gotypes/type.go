package gotypes

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// IsNamed reports whether t is the type with this name in the package with this path.
func IsNamed(t types.Type, path, name string) bool {
	n, ok := types.Unalias(t).(*types.Named)
	return ok && n.Obj().Name() == name && n.Obj().Pkg() != nil && n.Obj().Pkg().Path() == path
}

// QualifiedName returns a name such as "encoding/json.RawMessage", or "" unless a package defines t.
func QualifiedName(t types.Type) string {
	if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj().Pkg() != nil {
		return named.Obj().Pkg().Path() + "." + named.Obj().Name()
	}
	return ""
}

// Is reports whether the underlying type of t is a T, such as a *types.Map.
func Is[T types.Type](t types.Type) bool {
	_, ok := t.Underlying().(T)
	return ok
}

// IsPointer reports whether the underlying type of t is a pointer.
func IsPointer(t types.Type) bool { return Is[*types.Pointer](t) }

// IsStruct reports whether the underlying type of t is a struct.
func IsStruct(t types.Type) bool { return Is[*types.Struct](t) }

// IsError reports whether t is the type error.
func IsError(t types.Type) bool { return types.Identical(t, types.Universe.Lookup("error").Type()) }

// IsIOType reports whether t is a type of package io with one of the given names, such as "Reader".
func IsIOType(t types.Type, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return IsNamed(t, "io", name) })
}

// IsBasicWith reports whether the underlying type of t is basic, and has one of the properties in info.
func IsBasicWith(t types.Type, info types.BasicInfo) bool {
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&info != 0
}

// IsBytes reports whether t is a slice or an array of bytes.
func IsBytes(t types.Type) bool {
	switch u := t.Underlying().(type) {
	case *types.Slice:
		return types.Identical(u.Elem(), types.Typ[types.Byte])
	case *types.Array:
		return types.Identical(u.Elem(), types.Typ[types.Byte])
	}
	return false
}

// IsByteSlice reports whether t is a slice of bytes.
func IsByteSlice(t types.Type) bool {
	return types.Identical(t.Underlying(), types.NewSlice(types.Typ[types.Byte]))
}

// WithoutPointer returns the type that t points to, or else t. It resolves aliases.
func WithoutPointer(t types.Type) types.Type {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	return types.Unalias(t)
}

// IsEnum reports whether t is a defined integer type whose constants name its values. A time.Duration is not.
func IsEnum(t *types.Named) bool {
	return t.Obj().Pkg() != nil && IsBasicWith(t, types.IsInteger) && !IsNamed(t, "time", "Duration")
}

// IsPointerToNamed reports whether t points to a defined type.
func IsPointerToNamed(t types.Type) bool {
	p, ok := types.Unalias(t).(*types.Pointer)
	if ok {
		_, ok = types.Unalias(p.Elem()).(*types.Named)
	}
	return ok
}

// Fields returns the fields of a struct, and nil for any other type.
func Fields(t types.Type) []*types.Var {
	if s, ok := t.Underlying().(*types.Struct); ok {
		return slices.Collect(s.Fields())
	}
	return nil
}

// Parts returns the types directly within t, without aliases: those of its fields, keys and elements, or the one that
// it points to.
func Parts(t types.Type) (parts []types.Type) {
	for _, f := range Fields(t) {
		parts = append(parts, types.Unalias(f.Type()))
	}
	if m, ok := t.Underlying().(*types.Map); ok {
		parts = append(parts, types.Unalias(m.Key()))
	}
	return append(parts, elementOf(t)...)
}

// WithElements returns t, the type that it points to or has as its elements, and so on. For []*T, these are []*T, *T
// and T.
func WithElements(t types.Type) []types.Type { return ordered.Closure(elementOf, types.Unalias(t)) }

func elementOf(t types.Type) []types.Type {
	if container, ok := t.Underlying().(interface{ Elem() types.Type }); ok {
		return []types.Type{types.Unalias(container.Elem())}
	}
	return nil
}

// IsGeneric reports whether t is written with a type parameter.
func IsGeneric(t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.TypeParam:
		return true
	case *types.Named:
		return slices.ContainsFunc(slices.Collect(t.TypeArgs().Types()), IsGeneric)
	case *types.Signature:
		variables := slices.AppendSeq(slices.Collect(t.Params().Variables()), t.Results().Variables())
		return slices.ContainsFunc(variables, func(v *types.Var) bool { return IsGeneric(v.Type()) })
	}
	return slices.ContainsFunc(Parts(t), IsGeneric)
}

// IsAlike reports whether two types are identical, or generic code may make them so.
func IsAlike(x, y types.Type) bool { return types.Identical(x, y) || IsGeneric(x) || IsGeneric(y) }

// HaveAlikeParts reports whether IsAlike holds for each parameter and result of two functions.
func HaveAlikeParts(x, y *types.Signature) bool {
	areAlike := func(x, y *types.Tuple) bool {
		return slices.EqualFunc(slices.Collect(x.Variables()), slices.Collect(y.Variables()),
			func(x, y *types.Var) bool { return IsAlike(x.Type(), y.Type()) })
	}
	return areAlike(x.Params(), y.Params()) && areAlike(x.Results(), y.Results())
}
