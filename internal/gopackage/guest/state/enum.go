package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file finds the stored values of renumbered constants.

// staleValues counts the values of one type in one field that a renumbering affects.
type staleValues struct {
	staleKey
	moved  renumbering
	counts map[int64]int
}

type staleKey struct {
	holder
	saved *shape
}

func (s *staleValues) equal(other *staleValues) bool {
	return s.staleKey == other.staleKey && maps.Equal(s.counts, other.counts)
}

// isSymmetric reports whether translating the values would leave their counts as they are, as after a swap.
func (s *staleValues) isSymmetric() bool {
	for value, count := range s.counts {
		// The values of a removed constant may be meant to join its successor.
		if translated, ok := s.moved.translate(value); ok && s.counts[translated] != count {
			return false
		}
	}
	return true
}

// isRenumbered reports whether c converts a type with a renumbering, and notes that.
func (e *edits) isRenumbered(c *conversion) bool {
	names := e.ties.annex.meaning.integers
	if isInteger := c.from.class == asInt || c.from.class == asUint; !isInteger || c.from.index >= len(names) {
		return false
	}

	// The type may have another name now, or the field may have become a plain integer.
	name := names[c.from.index]
	now := cmp.Or(e.now.enum(e.plan.nameOf(c.to.typ)), e.now.enum(name))
	e.renumbered[c] = compareEnums(e.before.enum(name), now)
	return e.renumbered[c] != nil
}

// findStale returns the values below roots that a renumbering affects.
func (e *edits) findStale(roots []loadedValue) (all []*staleValues) {
	byKey := map[staleKey]*staleValues{}
	e.walk(roots, e.isRenumbered, func(v loadedValue) {
		moved, value := e.renumbered[v.conversion], v.integer()
		if translated, ok := moved.translate(value); ok && translated == value {
			return
		}

		key := staleKey{v.holder, v.from}
		found := byKey[key]
		if found == nil {
			found = &staleValues{staleKey: key, moved: moved, counts: map[int64]int{}}
			byKey[key] = found
			all = append(all, found)
		}
		found.counts[value]++
	})
	return all
}

// reportStale refuses the values, or warns of them if they may be right.
func (e *edits) reportStale(s *staleValues) {
	values := slices.Collect(maps.Keys(s.counts))
	var stored renumbering
	certain := false
	for _, m := range s.moved {
		if slices.ContainsFunc(values, m.isIn) {
			stored = append(stored, m)
			certain = certain || m.certain
		}
	}

	text := fmt.Sprintf("%s holds values of %v whose constants have changed (%v)", s.label, s.saved, stored)
	switch {
	case e.migration != nil && (!certain || s.trusted || s.isSymmetric()):
		e.warn("%s: check that the migration converts them", text)
	case certain:
		e.refuseEdit(text + ": restore the old numbers, with new constants last and _ for removed ones, or convert " +
			"the values")
	default:
		e.warn("%s: they keep their numbers", text)
	}
}

// warnOfUncheckedConstants warns of the renumberings that the stored values cannot show.
func (e *edits) warnOfUncheckedConstants() {
	if !e.known {
		e.warnOfUnknownConstants()
		return
	}

	hooks := e.hooksByType()
	for i := range e.before.Enums {
		before := &e.before.Enums[i]
		moved := slices.DeleteFunc(compareEnums(before, e.now.enum(before.Type)), func(m movedConstant) bool {
			// Constants without a type come from several lists, so a successor says nothing.
			return !m.certain || m.now == nil && strings.HasSuffix(before.Type, ".")
		})

		switch hook := hooks[before.Type]; {
		case len(moved) == 0:
		case hook != "":
			e.warn("constants have changed (%v): if %s saves them by number, the values need a migration", moved, hook)
		case before.Escapes:
			e.warn("constants have changed (%v): if the state has them as plain integers or as indexes, those need a "+
				"migration", moved)
		}
	}
}

// hooksByType returns a hook that may save each integer type, by the type's name.
func (e *edits) hooksByType() map[string]string {
	hooks := map[string]string{}
	for _, s := range e.plan.shapes {
		parts := map[*shape]bool{}
		addParts(parts, s.unhooked)
		for part := range parts {
			if part.class == asInt || part.class == asUint {
				hooks[e.plan.nameOf(part.typ)] = s.hookName()
			}
		}
	}
	return hooks
}

// warnOfUnknownConstants names the user's enumerations in a state that an earlier release has saved.
func (e *edits) warnOfUnknownConstants() {
	var names []string
	isListed := func(c Constant) bool { return c.Kind == Listed }
	for _, s := range e.plan.shapes {
		if s.library || s.class != asInt && s.class != asUint {
			continue
		}
		if enum := e.now.enum(e.plan.nameOf(s.typ)); enum != nil && slices.ContainsFunc(enum.Constants, isListed) {
			names = append(names, s.name)
		}
	}

	if names != nil {
		e.warn("the old module is from a release that saves no constants: check that those of %s have kept their numbers",
			strings.Join(names, ", "))
	}
}
