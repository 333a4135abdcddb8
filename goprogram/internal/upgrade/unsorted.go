package upgrade

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A slice with a method Less may be in order by chance, and its values do not show that. So this file looks for the
// fields that keep their items in the order of arrival: the program appends, deletes and reads, and sorts only copies.

// unsortedFields returns state.Config.Unsorted.
func (r *variableChecker) unsortedFields() map[string]string {
	byLabel := r.sortableFields()
	if len(byLabel) == 0 {
		return nil
	}

	// A saved state names a field without its package, so all fields of one name must agree.
	c := newArrivalChecker(r)
	unsorted := map[string]string{}
	for label, fields := range byLabel {
		c.seen = map[*types.Var]bool{}
		if every(fields, c.variable) {
			unsorted[label] = sortableIn(fields[0].Type()).Obj().Name()
		}
	}
	return unsorted
}

// sortableFields returns the user's fields for which sortableIn finds a type, by TYPE.FIELD.
func (s *Source) sortableFields() map[string][]*types.Var {
	byLabel := map[string][]*types.Var{}
	for f, owner := range s.namedFields() {
		if label := owner.Name() + "." + f.Name(); sortableIn(f.Type()) != nil {
			byLabel[label] = append(byLabel[label], f)
		}
	}
	return byLabel
}

func every[T any](list []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(list, func(v T) bool { return !holds(v) })
}

// sortableIn returns the slice type with Less and Swap that t is, points to, or has as its elements, or nil.
func sortableIn(t types.Type) *types.Named {
	for _, t := range gotypes.WithElements(t) {
		named, ok := t.(*types.Named)
		if ok && gotypes.Is[*types.Slice](t) && gotypes.Hook(t, "Less") != nil && gotypes.Hook(t, "Swap") != nil {
			return named
		}
	}
	return nil
}
