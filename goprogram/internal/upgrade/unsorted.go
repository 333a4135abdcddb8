package upgrade

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// An upgrade fails if a changed method Less leaves a slice out of order that was in order before. But a slice may be in
// order by chance, and its values do not show that. So this file finds the fields whose slices are only kept in
// insertion order: the program appends, deletes and reads, and sorts only copies.

// unsortedFields returns state.Config.Unsorted: the name of the slice type of each such field, by TYPE.FIELD.
func (r *variableChecker) unsortedFields() map[string]string {
	byLabel := r.sortableFields()
	if len(byLabel) == 0 {
		return nil
	}

	// A saved state names a field without its package, so the proof must hold for all fields of one name.
	c := newInsertionOrderChecker(r)
	unsorted := map[string]string{}
	for label, fields := range byLabel {
		c.seen = map[*types.Var]bool{}
		if every(fields, c.allowsVariable) {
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
