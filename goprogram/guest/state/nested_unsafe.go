package state

import (
	"reflect"
	"unsafe"
)

// A nested migration is a method of a struct inside the state. Each value of that struct is read twice, as the state
// is for its own migration: first without the fields that the migration's struct names, and then into such a struct.

// nestedMigration is a Migration of a struct inside the state that applies to the saved state.
type nestedMigration struct {
	receiver, old reflect.Type
	// call is the method. All pointers are passed alike, and a call by reflection would cost far more fuel.
	call func(value, old unsafe.Pointer) error
}

// genericMigrator is implemented by the instances of a generic struct with migrations. The build generates the method,
// since it cannot name the instances.
type genericMigrator interface {
	// LockstepMigration returns Migration.Method for a version, or nil.
	LockstepMigration(from int) any
}

// nestedMigrations finds the nested migrations from one version.
type nestedMigrations struct {
	from   int
	byType map[reflect.Type]*nestedMigration // nil for a type that is known to have none
}

func (n *nestedMigrations) add(method any) *nestedMigration {
	t := reflect.TypeOf(method)
	m := &nestedMigration{receiver: t.In(0).Elem(), old: t.In(1).Elem()}
	*(*unsafe.Pointer)(unsafe.Pointer(&m.call)) = *(*unsafe.Pointer)(copyValue(reflect.ValueOf(method)))
	n.byType[m.receiver] = m
	return m
}

// of returns the migration of the type t, or nil. n may be nil.
func (n *nestedMigrations) of(t reflect.Type) *nestedMigration {
	if n == nil || t.Kind() != reflect.Struct {
		return nil
	}
	if m, known := n.byType[t]; known {
		return m
	}

	n.byType[t] = nil
	if method := genericMigration(t, n.from); method != nil {
		return n.add(method)
	}
	return nil
}

// genericMigration returns Migration.Method for a version if t is an instance of a generic struct, or else nil.
func genericMigration(t reflect.Type, from int) any {
	if !isGeneric(t) {
		return nil
	}
	generic, ok := reflect.Zero(reflect.PointerTo(t)).Interface().(genericMigrator)
	if !ok {
		return nil
	}

	method := generic.LockstepMigration(from)
	if method == nil || reflect.TypeOf(method).In(0).Elem() != t { // an embedded field may have promoted it
		return nil
	}
	return method
}

func isGeneric(t reflect.Type) bool { return structName(t) != t.Name() }

// oldShape returns the shape of the struct that m receives.
func (p *plan) oldShape(m *nestedMigration, saved *shape) *shape {
	return p.add(m.old, structName(m.receiver)).matching(saved)
}

// nestedValue is a saved value of a struct with a nested migration.
type nestedValue struct {
	// convert has loaded the value into at, and oldConvert loads it into old.
	convert, oldConvert *conversion
	at, old             unsafe.Pointer

	start      int    // in the input
	field, top *field // as in loader
	task       int    // of the schedule, for the steps inside old
}

// nestedValues has the values that nested migrations are to convert.
type nestedValues struct {
	schedule
	values []*nestedValue
	loaded int  // the number of values whose old structs are loaded
	hasRun bool // a migration has been called
	// current is the value whose old struct is being loaded, or nil.
	current        *nestedValue
	oldConversions map[*conversion]*conversion
	// postponed has the addressable keys and values that enter their containers only after their migrations.
	postponed []reflect.Value

	// inHooks finds the structs with migrations, and migratingHooks has the hooks that are known to hold one.
	inHooks        *valueSearch
	migratingHooks map[*shape]bool
}

// useNested lets l load the state for the given migrations.
func (l *loader) useNested(migrations *nestedMigrations) {
	l.migrations = migrations
	l.nested = &nestedValues{schedule: newSchedule(l), oldConversions: map[*conversion]*conversion{},
		migratingHooks: map[*shape]bool{}}
	l.nested.inHooks = newValueSearch(func(reflect.StructField) bool { return false }, func(t reflect.Type) string {
		if migrations.of(t) == nil {
			return ""
		}
		return structName(t)
	})
}

// noteNested schedules the migration of the value at p, which c has just read from the input at start.
func (l *loader) noteNested(c *conversion, p unsafe.Pointer, start int) {
	n := l.nested
	v := &nestedValue{convert: c, at: p, start: start, field: l.field, top: l.top, task: n.addTask()}
	n.values = append(n.values, v)
	n.addStep(func() { l.callNested(c.migration, p, v.old) })
}

// noteZeros schedules the migrations inside the n values at p, which the input omits since they take no memory.
func (l *loader) noteZeros(c *conversion, p unsafe.Pointer, n int) {
	if l.nested == nil || !c.holdsNested() {
		return
	}
	l.nested.addStep(func() {
		for i := range uintptr(n) {
			l.migrateZero(c, unsafe.Add(p, i*c.to.size))
		}
	})
}

// holdsNested reports whether the values of c are or contain structs with a nested migration, without a reference.
func (c *conversion) holdsNested() bool {
	c, _ = c.unit()
	for _, f := range c.fields {
		if f.to != nil && f.convert.holdsNested() {
			return true
		}
	}
	return c.migration != nil
}

// migrateZero runs the migrations inside the value at p, whose saved value is zero.
func (l *loader) migrateZero(c *conversion, p unsafe.Pointer) {
	unit, units := c.unit()
	for i := range uintptr(units) {
		at := unsafe.Add(p, i*unit.to.size)
		for _, f := range unit.fields {
			if f.to != nil && f.convert.holdsNested() {
				l.migrateZero(f.convert, unsafe.Add(at, f.to.offset))
			}
		}
		if m := unit.migration; m != nil {
			l.callNested(m, at, reflect.New(m.old).UnsafePointer())
		}
	}
}

func (l *loader) callNested(m *nestedMigration, value, old unsafe.Pointer) {
	l.nested.hasRun = true
	if err := m.call(value, old); err != nil {
		fail("the migration of %s from version %d has failed: %w", structName(m.receiver), l.migrations.from, err)
	}
}

// loadNestedOld loads the structs that the nested migrations receive. Those may hold further values to migrate.
func (l *loader) loadNestedOld() {
	n := l.nested
	if n == nil {
		return
	}

	for ; n.loaded < len(n.values); n.loaded++ {
		v := n.values[n.loaded]
		l.top = v.top
		v.oldConvert = l.convertNestedOld(v.convert)
		v.old = reflect.New(v.convert.migration.old).UnsafePointer()

		n.current = v
		n.begin(v.task)
		l.enter(&object{start: v.start, field: v.field, top: v.top}, allocated)
		l.attempt(func() { l.value(v.oldConvert, v.old) })
		l.fill()
	}
	n.current = nil
}

// convertNestedOld returns the conversion of the saved fields that c leaves to its migration.
func (l *loader) convertNestedOld(c *conversion) *conversion {
	if old := l.nested.oldConversions[c]; old != nil {
		return old
	}

	// The conversion is not shared: the state may have other uses for an unnamed struct of that type.
	old := &conversion{from: c.from, to: l.plan.oldShape(c.migration, c.from), oldOf: c}
	l.nested.oldConversions[c] = old
	l.matchFields(old)
	l.refuseUnknownFields(c.from, old.to)
	l.refuseRetyped(old, false)
	return old
}

// locateOld is like migration.locateOld, for a place in a block that the current value's old struct has.
func (n *nestedValues) locateOld(b *savedBlock, offset uintptr, want *conversion) (p unsafe.Pointer, room int) {
	if n == nil || n.current == nil {
		return nil, 0
	}

	v := n.current
	for c, at := b.convert, b.memory; c.from.size > 0; {
		at = unsafe.Add(at, offset/c.from.size*c.to.size)
		offset %= c.from.size
		if at == v.at && c == v.convert {
			inner, room := v.oldConvert.locate(1, offset, want)
			return unsafe.Add(v.old, inner), room
		}

		f := c.fieldAt(offset)
		if f == nil || f.to == nil {
			break
		}
		at = unsafe.Add(at, f.to.offset)
		offset -= f.from.offset
		c, _ = f.convert.unit()
	}
	return nil, 0
}

// checkHookMigrations refuses a hook whose value holds a struct with a nested migration: the hook's data does not show
// the old fields. v points to the unmarshaled value.
func (l *loader) checkHookMigrations(c *conversion, v reflect.Value) {
	if l.nested == nil || l.nested.migratingHooks[c.to] {
		return
	}

	// A tagged field may hold what the hook saves, or lead back to the state.
	typeName := l.nested.inHooks.find(v.Elem(), reflect.ValueOf(l.start.root))
	if typeName == "" {
		return
	}

	l.nested.migratingHooks[c.to] = true
	hook := c.hookName()
	l.refuseLosses(loss{kind: other, name: hook, detail: "the migration of " + typeName + " cannot run inside " +
		l.field.label + ", which " + hook + " saves: let the unmarshaler convert those values"})
}

// checkIndexedRow refuses the value of an interface, which c converts, if it is a row of a go-memdb and has a nested
// migration. The indexes have copies of the row's fields, and nothing here can tell whether those still agree.
func (l *loader) checkIndexedRow(c *conversion) {
	if l.library == nil || l.library.pkg != radixPath || l.standIns != nil {
		return
	}
	if c.from.class == asPointer {
		c = c.elem
	}
	if c.holdsNested() {
		l.needsMigration()
		l.refuse(l.field.label, "%s has indexes of each %s, which its migration would not update: insert the rows again",
			c.to.name)
	}
}
