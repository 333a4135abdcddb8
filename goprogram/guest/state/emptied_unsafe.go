package state

import (
	"fmt"
	"math/bits"
	"reflect"
	"slices"
)

// This file refuses a migration that leaves a field empty although it held data. Nothing relates a new object to the
// old one that a migration has copied, so the values of each field are counted, before the migrations and after them.
// Deleting objects lowers both counts, and adding some raises them. Only emptying a field moves a value from one count
// to the other.

// ValuesMark joins a field and a version in the name that lets the migrations from that version empty the field, as in
// Job.note.values@4. No field can have such a name, so a line that stays in the source accepts no later loss.
const ValuesMark = ".values@"

// fieldCensus counts the values of a field that both versions have.
type fieldCensus struct {
	member // in the new version
	owner  *shape
	// mayVary is set if some values may rightly become empty: the field's constants have other numbers, or it links the
	// nodes of a tree, which has another form once it is rebuilt.
	mayVary       bool
	before, after fieldCounts
}

type fieldCounts struct{ filled, empty int }

// emptied returns the least number of values that have lost their data, if objects were only deleted or only added.
func (c *fieldCensus) emptied() int {
	if c.mayVary && c.after.filled > 0 {
		return 0
	}
	return min(c.before.filled-c.after.filled, c.after.empty-c.before.empty)
}

// census counts all fields that both versions have.
type census struct {
	*loader
	fields []*fieldCensus
	// inNew finds a field's census by its type and name in the new state, and inLoaded by those of any struct into
	// which it was loaded.
	inNew, inLoaded map[typeField]*fieldCensus
	// successors has the new state's structs that stand where a saved one stood.
	successors map[*shape][]*shape
}

// takeCensus counts the loaded values. It must run before the first migration.
func (l *loader) takeCensus() *census {
	c := &census{loader: l, inNew: map[typeField]*fieldCensus{}, inLoaded: map[typeField]*fieldCensus{}}
	c.findSuccessors()
	for _, loaded := range l.derived {
		for i, f := range c.censusesOf(loaded) {
			if f != nil {
				c.inLoaded[typeField{loaded.to.typ, loaded.fields[i].to.name}] = f
			}
		}
	}

	w := c.newCounter(c.inLoaded, func(f *fieldCensus) *fieldCounts { return &f.before })
	c.omitUnloaded(w.plan)
	if !l.migration.whole {
		w.walk(l.start.root)
	}
	c.countOld(w)
	w.walkOn()
	return c
}

// findSuccessors relates the saved structs to the new state's: by their places, or else by their names.
func (c *census) findSuccessors() {
	c.successors = map[*shape][]*shape{}
	trial := c.trialLoader()
	for _, conversion := range trial.derived {
		if conversion.from.class == asStruct {
			c.successors[conversion.from] = append(c.successors[conversion.from], conversion.to)
		}
	}

	byName := map[string][]*shape{}
	for _, s := range trial.plan.shapes {
		if s.unhooked != nil {
			s = s.unhooked
		}
		if s.class == asStruct {
			byName[s.name] = append(byName[s.name], s)
		}
	}
	for i := range c.saved {
		s := &c.saved[i]
		if s.class != asStruct || c.successors[s] != nil {
			continue
		}

		// Of several packages' structs with that name, the one in a package of the old name comes first.
		namesakes := byName[s.name]
		isSame := func(now *shape) bool { return i < len(c.savedStructs) && now.typ.String() == c.savedStructs[i] }
		if j := slices.IndexFunc(namesakes, isSame); j >= 0 {
			namesakes = namesakes[j:]
		}
		c.successors[s] = namesakes
	}
}

// censusesOf returns the census for each field of a conversion, or nil for a field that is not loaded, or that the
// new version lacks.
func (c *census) censusesOf(loaded *conversion) []*fieldCensus {
	successors := c.successors[loaded.from]
	if len(successors) == 0 {
		return nil
	}
	own := slices.IndexFunc(successors, func(s *shape) bool { return s.typ == loaded.to.typ })
	owner := successors[max(own, 0)]
	if owner.library || owner.private {
		return nil
	}

	censuses := make([]*fieldCensus, len(loaded.fields))
	for i, f := range loaded.fields {
		to := owner.target(loaded.from, f.from)
		if f.to == nil || to == nil || !isCounted(to.shape) || !compatible(f.from.shape, to.shape, map[shapePair]bool{}) {
			continue
		}

		key := typeField{owner.typ, to.name}
		if c.inNew[key] == nil {
			isRenumbered := c.edits != nil && c.edits.isRenumbered(&conversion{from: f.from.shape, to: to.shape})
			isLink := to.shape.class == asPointer && to.shape.elem.typ == owner.typ
			c.inNew[key] = &fieldCensus{member: member{owner.pkg, to.label}, owner: owner, mayVary: isRenumbered || isLink}
			c.fields = append(c.fields, c.inNew[key])
		}
		censuses[i] = c.inNew[key]
	}
	return censuses
}

// isCounted reports whether fields of a shape have a census. The user's own structs are counted field by field.
func isCounted(s *shape) bool { return s.class != asLock && (s.class != asStruct || s.library) }

// newCounter returns a probe that counts the given fields of the structs that it finds.
func (c *census) newCounter(fields map[typeField]*fieldCensus, countsOf func(*fieldCensus) *fieldCounts) *writer {
	w := writerFor(c.start, newPlan(c.start, nil, counting))
	w.whole = true
	w.spans.grow(1 << bits.Len(uint(len(c.spans))))
	w.counter = &counter{countsOf: func(s *shape, f *field) *fieldCounts {
		if found := fields[typeField{s.typ, f.name}]; found != nil {
			return countsOf(found)
		}
		return nil
	}}
	return w
}

// omitUnloaded removes the fields that a migration's struct names from the plan of a probe. They hold no saved values.
func (c *census) omitUnloaded(p *plan) {
	for _, loaded := range c.derived {
		isNewSide := loaded.migration != nil || (loaded.from == c.root && loaded.to != c.old)
		if !isNewSide {
			continue
		}

		unloaded := map[string]bool{}
		for _, f := range loaded.fields {
			if to := loaded.to.target(loaded.from, f.from); f.elsewhere && to != nil {
				unloaded[to.name] = true
			}
		}
		s := p.add(loaded.to.typ, loaded.to.name)
		s.fields = slices.DeleteFunc(s.fields, func(f field) bool { return unloaded[f.name] })
	}
}

// countOld counts the structs that the migrations receive, and the values that wait for a migration.
func (c *census) countOld(w *writer) {
	m := c.migration
	w.refer(w.plan.add(m.old.typ, m.old.name), m.memory, 1)
	if c.nested == nil {
		return
	}

	for _, v := range c.nested.postponed {
		w.refer(w.plan.add(v.Type(), ""), v.Addr().UnsafePointer(), 1)
	}

	// Several nested migrations may take one type, so here a field's census depends on the conversion.
	counted := map[*conversion]*countedStruct{}
	for _, v := range c.nested.values {
		old := v.oldConvert
		if counted[old] == nil {
			counted[old] = &countedStruct{referring: referringFields(w.plan.add(old.to.typ, old.to.name))}
			for i, f := range c.censusesOf(old) {
				if f != nil {
					counted[old].fields = append(counted[old].fields, newCountedField(old.fields[i].to, &f.before))
				}
			}
		}
		w.countStructs(counted[old], v.old, 1)
	}
}

// refuseEmptied counts the migrated state, and refuses the fields that have lost data.
func (c *census) refuseEmptied() {
	c.newCounter(c.inNew, func(f *fieldCensus) *fieldCounts { return &f.after }).walk(c.start.root)

	for _, f := range c.fields {
		accepting := member{f.pkg, fmt.Sprint(f.label, ValuesMark, c.savedVersion)}
		if f.emptied() <= 0 || c.drops(accepting) {
			continue
		}

		fix := "copy it from the old value"
		if f.owner.typ != reflect.TypeOf(c.start.root).Elem() && c.migrations.of(f.owner.typ) == nil {
			fix += ", or convert only the changed fields, in a migration that is a method of " + f.owner.name
		}
		c.addReason(reason{drop: c.dropName(accepting), discards: true}, c.dropName(f.member),
			"the migration leaves %s empty, although it held data (in %d of %d values): %s",
			f.emptied(), f.before.filled, fix)
	}
}
