package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// checkTextHook warns if an upgrade saves the user's struct t by MarshalText, and UnmarshalText plainly omits a field.
func (c *stateChecker) checkTextHook(t types.Type) {
	named, isNamed := t.(*types.Named)
	if !isNamed || !gotypes.IsStruct(t) || !c.IsEditable(named.Obj()) {
		return
	}

	// The other pairs come first, and a struct of plain data is saved by its fields.
	pointer, hook := types.NewPointer(t), named.Obj().Name()+".MarshalText"
	first := slices.IndexFunc(marshalerPairs, func(pair *types.Interface) bool { return types.Implements(pointer, pair) })
	fields, skips := savedFields(t)
	isHook := skips || slices.ContainsFunc(fields, func(f *types.Var) bool { return holdsCode(f.Type()) })
	if marshalerPairs[first] != gotypes.TextCodec || !isHook || c.dropsIn(named.Obj().Pkg(), hook) {
		return
	}

	restored, isKnown := c.restoredFields(gotypes.Method(t, "UnmarshalText").Origin())
	for _, f := range fields {
		switch f.Type().Underlying().(type) {
		case *types.Basic, *types.Slice, *types.Map:
			if isKnown && !restored[f.Origin()] && !holdsCode(f.Type()) {
				c.warn(f.Pos(), "an upgrade fails while the field %s holds data, since it saves %s by MarshalText, and "+
					"UnmarshalText omits the field: add MarshalBinary and UnmarshalBinary, or write //lockstep:drop %s",
					f.Name(), named.Obj().Name(), hook)
				insertSorted(&c.found.Retention.Unsavable, named.Obj().Name()+"."+f.Name())
			}
		}
	}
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
