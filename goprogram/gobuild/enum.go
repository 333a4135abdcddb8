package gobuild

import (
	"cmp"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// maxEnumNames limits the constants of one type that a module names.
const maxEnumNames = 1024

// enums returns the names of the constants of each enumeration, so that a value can be shown by its name. It covers the
// integer types that occur in a variable, field, parameter or result of the user's code.
func enums(code *gosource.Code) hints.Enums {
	var declared []types.Type
	for _, o := range code.Info.Defs {
		switch o := o.(type) {
		case *types.Var:
			declared = append(declared, types.Unalias(o.Type()))
		case *types.Func: // a result without a name is not among the variables
			for result := range o.Signature().Results().Variables() {
				declared = append(declared, types.Unalias(result.Type()))
			}
		}
	}

	// The closure enters elements and keys, but no fields: the user's fields are in declared already, and the fields of
	// libraries do not count.
	withoutFields := func(t types.Type) []types.Type { return gotypes.Parts(t)[len(gotypes.Fields(t)):] }
	all := hints.Enums{}
	for _, t := range ordered.Closure(withoutFields, declared...) {
		if named, ok := t.(*types.Named); ok && gotypes.IsEnum(named) {
			if names := constantNames(code, named); len(names) > 0 {
				all[gotypes.QualifiedName(named)] = names
			}
		}
	}
	return all
}

// constantNames returns the names of the constants of type t by their values. Of two constants with the same value, the
// one on the earlier line wins.
func constantNames(code *gosource.Code, t *types.Named) map[string]string {
	constants := code.ConstantsOf(t)
	position := func(c *types.Const) int { return code.Fset.Position(c.Pos()).Line }
	slices.SortStableFunc(constants, func(a, b *types.Const) int { return cmp.Compare(position(a), position(b)) })

	names := map[string]string{}
	for _, c := range constants {
		if value := c.Val().ExactString(); names[value] == "" && len(names) < maxEnumNames {
			names[value] = c.Name()
		}
	}
	return names
}
