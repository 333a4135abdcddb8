package gobuild

import (
	"cmp"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// maxEnumNames limits the constants of one type that a module names.
const maxEnumNames = 1024

// enums returns the names of the constants of each integer type that a variable, field or parameter of the user's has.
func (s *source) enums() hints.Enums {
	all, seen := hints.Enums{}, map[types.Type]bool{}
	var visit func(t types.Type)
	visit = func(t types.Type) {
		if t = types.Unalias(t); seen[t] {
			return
		}
		seen[t] = true

		if named, ok := t.(*types.Named); ok && gotypes.IsEnum(named) {
			if names := s.constantNames(named); len(names) > 0 {
				all[gotypes.QualifiedName(named)] = names
			}
		}
		if m, ok := t.Underlying().(*types.Map); ok {
			visit(m.Key())
		}
		if container, ok := t.Underlying().(interface{ Elem() types.Type }); ok {
			visit(container.Elem())
		}
	}

	for _, o := range s.Info.Defs {
		if v, ok := o.(*types.Var); ok {
			visit(v.Type())
		}
	}
	return all
}

// constantNames returns the names of the constants of type t by their values. Of two equal ones, the first counts.
func (s *source) constantNames(t *types.Named) map[string]string {
	constants := s.ConstantsOf(t)
	position := func(c *types.Const) int { return s.Fset.Position(c.Pos()).Line }
	slices.SortStableFunc(constants, func(a, b *types.Const) int { return cmp.Compare(position(a), position(b)) })

	names := map[string]string{}
	for _, c := range constants {
		if value := c.Val().ExactString(); names[value] == "" && len(names) < maxEnumNames {
			names[value] = c.Name()
		}
	}
	return names
}
