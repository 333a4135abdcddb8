package gotypes

import (
	"go/types"
	"slices"
)

// Objects returns the objects of the type O in the scope of pkg, sorted by name.
func Objects[O types.Object](pkg *types.Package) (all []O) {
	for _, name := range pkg.Scope().Names() {
		if o, ok := pkg.Scope().Lookup(name).(O); ok {
			all = append(all, o)
		}
	}
	return all
}

// Constants returns the constants of type t that pkg declares, sorted by name.
func Constants(pkg *types.Package, t types.Type) []*types.Const {
	hasOtherType := func(c *types.Const) bool { return !types.Identical(c.Type(), t) }
	return slices.DeleteFunc(Objects[*types.Const](pkg), hasOtherType)
}

// IsPackageVariable reports whether o is a variable at the top level of a package.
func IsPackageVariable(o types.Object) bool {
	v, ok := o.(*types.Var)
	return ok && v.Kind() == types.PackageVar
}

// Method returns an exported method of t or *t, or nil. Unlike Hook, it also finds that of a pointer or an interface.
func Method(t types.Type, name string) *types.Func {
	o, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
	method, _ := o.(*types.Func)
	return method
}

// Receiver returns the defined type that declares a method. It returns nil for a function, and for a method of an
// unnamed interface.
func Receiver(fn *types.Func) (named *types.Named) {
	if receiver := fn.Signature().Recv(); receiver != nil {
		named, _ = WithoutPointer(receiver.Type()).(*types.Named)
	}
	return named
}

// IsAbstract reports whether fn is a method of an interface.
func IsAbstract(fn *types.Func) bool {
	receiver := fn.Signature().Recv()
	return receiver != nil && types.IsInterface(receiver.Type())
}
