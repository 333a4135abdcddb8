package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file finds the stored values of renumbered constants.

// staleValues counts the values of a renumbered type in one field.
type staleValues struct {
	staleKey
	moved  renumbering
	counts map[int64]int
}

type staleKey struct {
	holder
	saved *shape
}

// affected returns the counts without the values that keep their meaning.
func (s *staleValues) affected() map[int64]int {
	counts := maps.Clone(s.counts)
	maps.DeleteFunc(counts, func(value int64, _ int) bool {
		translated, ok := s.moved.translate(value)
		return ok && translated == value
	})
	return counts
}

// isConvertedIn reports whether migrated, which counts the same field, has the new numbers in place of the old ones.
func (s *staleValues) isConvertedIn(migrated *staleValues) bool {
	want := map[int64]int{}
	for value, count := range s.counts {
		if translated, ok := s.moved.translate(value); ok {
			want[translated] += count
		}
	}

	for value, count := range want {
		if migrated.counts[value] < count {
			return false
		}
	}
	for value := range s.counts {
		if migrated.counts[value] > want[value] {
			return false
		}
	}
	return true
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
	if !c.from.isInteger() || c.from.index >= len(names) {
		return false
	}

	// The type may have another name now, or the field may have become a plain integer.
	name := names[c.from.index]
	now := cmp.Or(e.now.enum(e.config.declaredName(c.to.typ)), e.now.enum(name))
	e.renumbered[c] = compareEnums(e.before.enum(name), now)
	return e.renumbered[c] != nil
}

func (s *shape) isInteger() bool { return s.class == asInt || s.class == asUint }

// renumberedFields returns the renumberings of the fields that hold constants as plain integers, by their old labels.
func (e *edits) renumberedFields() map[string]renumbering {
	byLabel := map[string]renumbering{}
	for i := range e.before.Enums {
		before := &e.before.Enums[i]
		if label, isField := strings.CutPrefix(before.Type, fieldEnumMark); isField {
			if moved := compareEnums(before, e.now.enum(FieldEnum(e.currentLabel(label)))); moved != nil {
				byLabel[label] = moved
			}
		}
	}
	return byLabel
}

// countRenumbered counts the values below roots whose types or fields have a renumbering.
func (e *edits) countRenumbered(roots []loadedValue) (all []*staleValues) {
	byLabel := e.renumberedFields()
	isPlain := func(s *shape) bool { return len(byLabel) > 0 && s.isInteger() && !strings.Contains(s.name, ".") }
	wanted := func(c *conversion) bool {
		return e.isRenumbered(c) || isPlain(c.from) || (c.from.class == asMap && isPlain(c.from.key))
	}

	byKey := map[staleKey]*staleValues{}
	count := func(v loadedValue, moved renumbering, n int) {
		key := staleKey{v.holder, v.from}
		found := byKey[key]
		if found == nil {
			found = &staleValues{staleKey: key, moved: moved, counts: map[int64]int{}}
			byKey[key] = found
			all = append(all, found)
		}
		found.counts[v.integer()] += n
		if found.counts[v.integer()] == 0 {
			delete(found.counts, v.integer())
		}
	}

	seenMaps := map[any]bool{}
	e.walk(roots, wanted, func(v loadedValue) {
		switch moved := byLabel[v.label]; {
		case e.renumbered[v.conversion] != nil:
			count(v, e.renumbered[v.conversion], 1)
		case moved == nil:
		case v.from.class != asMap:
			count(v, moved, 1)
		case !seenMaps[v.value().UnsafePointer()]:
			// Only the elements of a map hold the field's constants, but the walk goes on to its keys too.
			seenMaps[v.value().UnsafePointer()] = true
			for entry := v.value().MapRange(); entry.Next(); {
				count(v.part(v.key, copyValue(entry.Key())), moved, -1)
			}
		}
	})
	return all
}

// findStale counts the values below roots that a renumbering affects.
func (e *edits) findStale(roots []loadedValue) (stale []*staleValues) {
	for _, s := range e.countRenumbered(roots) {
		if s.counts = s.affected(); len(s.counts) > 0 {
			stale = append(stale, s)
		}
	}
	return stale
}

// checkConverted compares e.stale with the values below roots, which a migration has filled.
func (e *edits) checkConverted(roots []loadedValue) {
	migrated := e.countRenumbered(roots)
	for _, s := range e.stale {
		i := slices.IndexFunc(migrated, func(m *staleValues) bool { return m.staleKey == s.staleKey })
		switch {
		case i >= 0 && maps.Equal(migrated[i].affected(), s.counts):
			e.reportStale(s)
		case i < 0 || !s.isConvertedIn(migrated[i]):
			e.warnOfUnconverted(s)
		}
	}
}

// stored returns the part of the renumbering that affects the values.
func (s *staleValues) stored() renumbering {
	values := slices.Collect(maps.Keys(s.counts))
	return slices.DeleteFunc(slices.Clone(s.moved), func(m movedConstant) bool {
		return !slices.ContainsFunc(values, m.isIn)
	})
}

func (s *staleValues) String() string {
	return fmt.Sprintf("%s holds values of %v whose constants have changed (%v)", s.label, s.saved, s.stored())
}

// reportStale refuses the values, or warns of them if they may be right.
func (e *edits) reportStale(s *staleValues) {
	certain := slices.ContainsFunc(s.stored(), func(m movedConstant) bool { return m.certain })
	accepting := e.aspectOf(s.label, "constants")
	switch {
	case e.migration != nil && (!certain || s.trusted || s.isSymmetric()):
		e.warnOfUnconverted(s)
	case !certain:
		e.warn("%v: they keep their numbers, and so may change their meaning", s)
	case e.drops(accepting):
		e.warn("%v: //lockstep:drop %s accepts that. Remove the line now, or it accepts the next change too", s,
			e.dropName(accepting))
	default:
		e.refuseAspect(accepting, s.String()+": restore the old numbers, with new constants last and _ for removed "+
			"ones, or convert the values")
	}
}

func (e *edits) warnOfUnconverted(s *staleValues) {
	e.warn("%v: check that the migration converts them", s)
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
		case len(moved) == 0 || strings.HasPrefix(before.Type, fieldEnumMark):
		case hook != "":
			e.warn("constants have changed (%v): if %s saves them by number, the values need a migration", moved, hook)
		case before.Escapes || !slices.Contains(e.ties.annex.meaning.integers, before.Type):
			e.warn("constants have changed (%v): if the state has their numbers without their type, as integers, bits, "+
				"indexes or encoded data, those need a migration", moved)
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
			if part.isInteger() {
				hooks[e.config.declaredName(part.typ)] = s.hookName()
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
		if s.library || !s.isInteger() {
			continue
		}
		if enum := e.now.enum(e.config.declaredName(s.typ)); enum != nil && slices.ContainsFunc(enum.Constants, isListed) {
			names = append(names, s.name)
		}
	}

	if names != nil {
		e.warn("the old module is from a release that saves no constants: check that those of %s have kept their numbers",
			strings.Join(names, ", "))
	}
}
