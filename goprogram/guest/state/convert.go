package state

import (
	"reflect"
	"slices"
	"strings"
)

// conversion loads the values of a saved shape into a shape of the running program.
type conversion struct {
	from, to  *shape
	key, elem *conversion
	fields    []fieldConversion // one for each saved field
	added     []*field
	// changed is set for a library's struct whose fields differ. Only the library knows what they should hold.
	changed bool
	// migration is the nested migration of to, if any. oldOf is set in the conversion into the struct that such a
	// migration receives: it is the conversion with that migration.
	migration *nestedMigration
	oldOf     *conversion
	// isWanted is set if the current walk visits the values, and leadsOn if it visits them or some of their parts.
	isWanted, leadsOn bool
}

type fieldConversion struct {
	from, to *field      // to is nil if the saved value is not loaded
	convert  *conversion // likewise
	dropped  bool        // the saved value may hold data nevertheless
	// retyped is the new field if its type is incompatible, and the program does not drop it.
	retyped *field
	// elsewhere is set in a migration if the other pass loads the field.
	elsewhere bool
}

// unit is like shape.unit.
func (c *conversion) unit() (*conversion, int) {
	n := 1
	for ; c.from.class == asArray; c = c.elem {
		n *= c.to.length
	}
	return c, n
}

type shapePair struct{ from, to *shape }

// converter derives conversions.
type converter struct {
	config *Config
	plan   *plan
	dropScopes
	// discarded has the fields that hold something that could not be saved, and that the program drops.
	discarded   []string
	conversions map[shapePair]*conversion
	// targets has a conversion for each saved shape that a pointer or slice of the new types refers to.
	targets map[*shape]*conversion
	// derived has the conversions of all passes, in the order in which they were made.
	derived []*conversion
	split
	migrations *nestedMigrations // nil if none applies
}

// split is set in a migration. old takes those fields of root, the saved state's own struct, that it has.
type split struct{ root, old *shape }

// compatible reports whether a field may change its type in this way. It does not look into structs, whose fields are
// judged one by one.
func compatible(from, to *shape, seen map[shapePair]bool) bool {
	to = to.matching(from)
	if seen[shapePair{from, to}] {
		return true
	}
	seen[shapePair{from, to}] = true
	switch {
	case from.class.isMarshaled():
		return marshals(to.typ, from.class) && (from.name == to.name || !from.private && !to.private)
	case changesUnit(from, to):
		return false
	case from.class == asUint && to.class == asInt:
		return from.size < to.size
	case from.class != to.class || from.length != to.length:
		return false
	case from.class == asInt || from.class == asUint:
		return from.size <= to.size
	case from.class.isScalar():
		return from.size == to.size
	}
	return (from.key == nil || compatible(from.key, to.key, seen)) &&
		(from.elem == nil || compatible(from.elem, to.elem, seen))
}

// setUnit notes whether a saved type is defined as a time.Duration. Modules of release 0.5.0 do not say, so the new
// version's type of that name decides.
func (l *loader) setUnit(saved *shape) {
	annex := &l.ties.annex
	saved.duration = slices.Contains(annex.durations, saved.name)
	saved.unitKnown = saved.duration || slices.Contains(annex.integers, saved.name)
	if !saved.unitKnown {
		saved.duration = slices.Contains(l.config.Durations, saved.name)
	}
}

// changesUnit reports whether only one of two integers counts nanoseconds. The other probably counts something else.
func changesUnit(from, to *shape) bool {
	const duration = "time.Duration"
	switch {
	case from.unitKnown && (to.duration || to.name == duration):
		return !from.duration
	case from.name == to.name:
		return from.duration != to.duration
	case from.name == duration:
		return !to.duration
	case to.name == duration:
		return !from.duration
	case from.duration: // a library's type may be a duration too, which only its source would show
		return !to.duration && (to.unitKnown || !strings.Contains(to.name, "."))
	}
	return to.duration && !strings.Contains(from.name, ".")
}

// convert returns the conversion between two compatible shapes.
func (v *converter) convert(from, to *shape) *conversion {
	to = to.matching(from)
	if c := v.conversions[shapePair{from, to}]; c != nil {
		return c
	}
	c := &conversion{from: from, to: to}
	v.conversions[shapePair{from, to}] = c
	v.derived = append(v.derived, c)
	if from.key != nil {
		c.key = v.convert(from.key, to.key)
	}
	if from.elem != nil {
		c.elem = v.convert(from.elem, to.elem)
	}
	if from.class == asPointer || from.class == asSlice {
		from, to := from.elem, to.elem
		for from.class == asArray {
			from, to = from.elem, to.matching(from).elem
		}
		v.targets[from] = v.convert(from, to)
	}
	if from.class == asStruct {
		c.migration = v.migrations.of(to.typ)
		v.matchFields(c)
	}
	return c
}

func (v *converter) matchFields(c *conversion) {
	private := c.from.private || c.to.private
	savedPkg := v.savedPackage(c)
	kept := make(map[*field]bool, len(c.from.fields)) // the new fields that are not added
	for i := range c.from.fields {
		f := fieldConversion{from: &c.from.fields[i]}
		to := c.to.target(c.from, f.from)
		label := c.to.name + "." + f.from.name
		if to != nil {
			label = to.label
		}
		f.dropped = v.drops(member{savedPkg, f.from.label}) || v.drops(member{c.to.pkg, label})

		switch {
		case c.from == v.root && (v.old.target(c.from, f.from) != nil) != (c.to == v.old):
			f.elsewhere = true
			kept[to] = true
		case c.oldOf != nil && to == nil:
			f.elsewhere = true
		case c.migration != nil && v.plan.oldShape(c.migration, c.from).target(c.from, f.from) != nil:
			f.elsewhere = true // the new field counts as added
		case to != nil && v.migrations != nil && isPlaceholder(c.to, to):
			f.dropped = true // a migration must not change it
			kept[to] = true
		case f.dropped && slices.Contains(v.discarded, f.from.label):
			kept[to] = true // it has the value from New, as a skipped field has
		case to != nil && compatible(f.from.shape, to.shape, map[shapePair]bool{}):
			f.to, f.convert = to, v.convert(f.from.shape, to.shape)
			v.loadedFrom[to] = savedPkg
			kept[to] = true
		case private:
			c.changed = true
		case to != nil && !f.dropped:
			f.retyped = to
		}
		c.fields = append(c.fields, f)
	}
	for i := range c.to.fields {
		if to := &c.to.fields[i]; !kept[to] {
			c.added, c.changed = append(c.added, to), c.changed || private
		}
	}
}

// locate finds a value that want converts, at a saved offset in an array of n elements that c converts. It returns the
// value's new offset, and the number of such values from there on, which is 0 if there is none.
func (c *conversion) locate(n int, offset uintptr, want *conversion) (at uintptr, room int) {
	for c.from.size > 0 && offset/c.from.size < uintptr(n) {
		i := offset / c.from.size
		at, offset = at+i*c.to.size, offset%c.from.size
		if offset == 0 && c.from.size == want.from.size && sameLayout(c.to.typ, want.to.typ) {
			return at, n - int(i)
		}
		f := c.fieldAt(offset)
		if f == nil || f.to == nil {
			break
		}
		at, offset = at+f.to.offset, offset-f.from.offset
		c, n = f.convert.unit()
	}
	return 0, 0
}

func (c *conversion) fieldAt(offset uintptr) *fieldConversion {
	for i := range c.fields {
		if f := c.fields[i].from; f.offset <= offset && offset < f.offset+f.shape.size {
			return &c.fields[i]
		}
	}
	return nil
}

// sameLayout reports whether a and b have the same underlying type.
func sameLayout(a, b reflect.Type) bool {
	return a == b || reflect.PointerTo(a).ConvertibleTo(reflect.PointerTo(b))
}
