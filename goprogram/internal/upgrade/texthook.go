package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// checkTextHook warns if an upgrade would save the user's struct t by a hook whose unmarshaler never mentions a field,
// as when a MarshalText was only meant for display. The upgrade would refuse that too, but too late: by then, only the
// running module has the field's data.
func (c *stateChecker) checkTextHook(t types.Type) {
	named, isNamed := t.(*types.Named)
	if !isNamed || !gotypes.IsStruct(t) || !c.IsEditable(named.Obj()) {
		return
	}

	// A struct of plain data is saved by its fields, even if it has a marshaler.
	fields, skips := savedFields(t)
	isHook := skips || slices.ContainsFunc(fields, func(f *types.Var) bool { return holdsCode(f.Type()) })
	marshaler, unmarshaler := hookMethods(t)
	pkg, name := named.Obj().Pkg(), named.Obj().Name()
	if !isHook || c.dropsIn(pkg, name+"."+marshaler) {
		return
	}

	fix := "let both keep it"
	if marshaler == "MarshalText" {
		fix = "add MarshalBinary and UnmarshalBinary"
	}
	restored, isKnown := c.restoredFields(gotypes.Method(t, unmarshaler).Origin())
	for _, f := range fields {
		switch label := name + "." + f.Name(); f.Type().Underlying().(type) {
		case *types.Basic, *types.Slice, *types.Map:
			if isKnown && !restored[f.Origin()] && !holdsCode(f.Type()) && !c.dropsIn(pkg, label) {
				c.warn(f.Pos(), "an upgrade fails while the field %s holds data, since it saves %s by %s, and %s omits "+
					"the field: %s, or write //lockstep:drop %s", f.Name(), name, marshaler, unmarshaler, fix, label)
				insertSorted(&c.found.Retention.Unsavable, label)
			}
		}
	}
}

// hookMethods returns the names of the marshaler and the unmarshaler that an upgrade prefers for t. hasMarshaler must
// hold for t.
func hookMethods(t types.Type) (marshaler, unmarshaler string) {
	pair := marshalerPairs[slices.IndexFunc(marshalerPairs, func(pair *types.Interface) bool {
		return types.Implements(types.NewPointer(t), pair) && gotypes.EmbeddedWith(t, pair) == nil
	})]

	// An interface sorts its methods by name, which puts GobDecode first.
	if pair.Method(0).Signature().Params().Len() > 0 {
		return pair.Method(1).Name(), pair.Method(0).Name()
	}
	return pair.Method(0).Name(), pair.Method(1).Name()
}

// restoredFields returns the fields that an unmarshaler names. isKnown is false if it uses its receiver as a whole, and
// so may set any field.
func (c *stateChecker) restoredFields(unmarshaler *types.Func) (restored map[*types.Var]bool, isKnown bool) {
	decl := c.Declaration(unmarshaler)
	if decl == nil {
		return nil, false
	}

	restored = map[*types.Var]bool{}
	isKnown = true
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			// The receiver in r.field is not a use as a whole, so that identifier is skipped.
			if field, ok := c.Info.Uses[n.Sel].(*types.Var); ok {
				restored[field.Origin()] = true
				_, isName := n.X.(*ast.Ident)
				return !isName
			}
		case *ast.Ident:
			isKnown = isKnown && c.Info.Uses[n] != unmarshaler.Signature().Recv()
		}
		return true
	})
	return restored, isKnown
}
