package state

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// A migration loads the saved state in two passes. The first fills the new state, without the fields that the
// migration's struct names. The second fills that struct. Both use the same blocks, so pointers stay shared.

// Migration is a method under //lockstep:migrate.
type Migration struct {
	// From is the version of the states that it reads.
	From int
	// Method is a func(*T, *Old) error. If T is not the state's type, the migration is nested. Method is nil if T is
	// generic: see genericMigrator.
	Method any
	// OldTypes has a nil pointer to the type that stands for each old name of a type in an interface.
	OldTypes map[string]any
}

// isNested reports whether m belongs to a struct inside the state, and not to the state itself.
func (m *Migration) isNested(state any) bool {
	return m.Method == nil || reflect.TypeOf(m.Method).In(0) != reflect.TypeOf(state)
}

// versionLoss begins the name of the loss that carries a state's version. So the format stays the same, and a module
// that knows no versions refuses the state.
const versionLoss = "lockstep.version."

func (c *Config) versionLosses() []loss {
	if c.Version <= 1 {
		return nil
	}
	return []loss{{kind: other, name: fmt.Sprint(versionLoss, c.Version),
		detail: fmt.Sprintf("the state has version %d, which this module does not know", c.Version)}}
}

// cutVersion returns the version of a saved state, and its other losses.
func cutVersion(losses []loss) (version int, rest []loss) {
	version = 1
	for _, l := range losses {
		number, isVersion := strings.CutPrefix(l.name, versionLoss)
		if !isVersion || l.kind != other {
			rest = append(rest, l)
			continue
		}

		var err error
		version, err = strconv.Atoi(number)
		check(err == nil && version > 1)
	}
	return version, rest
}

// migration is the state's own Migration from the saved version. If there are only nested ones, it has no method, and an
// empty struct.
type migration struct {
	method any
	// oldTypes has the pairs of all migrations from the saved version.
	oldTypes map[string]any
	old      *shape // of the struct that it receives
	// whole is set if that takes the whole saved state, since one of the states is not saved as a struct.
	whole bool

	// The rest is set in the second pass.
	memory     unsafe.Pointer
	conversion *conversion
}

// chooseMigration sets l.migration and the nested migrations if the versions differ.
func (l *loader) chooseMigration() {
	saved, own := l.savedVersion, max(l.config.Version, 1)
	l.refuseLateMigrations()
	if saved == own {
		l.refuseSkippedMigration()
		return
	}
	if !slices.ContainsFunc(l.config.Migrations, func(m Migration) bool { return m.From == saved }) {
		l.migrated[&rootField] = true
		l.refuse(rootField.label, "%s has version %d, and the new module has version %d. If the fields and their meaning "+
			"are the same, write //lockstep:version %[2]d in the module", saved, own)
		return
	}

	l.migration = &migration{oldTypes: map[string]any{}}
	for _, m := range l.config.Migrations {
		if m.From == saved {
			l.addMigration(m)
		}
	}
	l.plan.oldTypes = movedTypes(l.migration.oldTypes)
	l.splitState()
}

func (l *loader) addMigration(m Migration) {
	maps.Copy(l.migration.oldTypes, m.OldTypes)
	if !m.isNested(l.start.root) {
		l.migration.method = m.Method
		return
	}

	if l.nested == nil {
		l.useNested(&nestedMigrations{from: m.From, byType: map[reflect.Type]*nestedMigration{}})
	}
	if m.Method != nil {
		l.migrations.add(m.Method)
	}
}

// splitState divides the saved state's own fields between the new state and the migration's struct.
func (l *loader) splitState() {
	m, root := l.migration, l.saved[0].elem
	if m.method == nil {
		m.old = l.plan.add(reflect.TypeFor[struct{}](), "the old state")
		return
	}

	m.old = l.plan.add(reflect.TypeOf(m.method).In(1).Elem(), "the old state").matching(root)
	m.whole = root.class != asStruct || m.old.class != asStruct || l.plan.shapes[0].elem.matching(root).class != asStruct
	if !m.whole {
		l.split = split{root: root, old: m.old}
		l.refuseUnknownFields(root, m.old)
	}
}

// refuseUnknownFields refuses the fields of a migration's struct that the saved struct lacks.
func (l *loader) refuseUnknownFields(saved, old *shape) {
	for _, f := range old.fields {
		if saved.source(&f) == nil {
			l.refuse(f.label, "%s is in the migration's struct, but the saved state has no field %s.%s", saved.name, f.name)
		}
	}
}

// isSameSource reports whether the state was saved by a build of the running program's source.
func (l *loader) isSameSource() bool {
	return l.config.Source != "" && strings.HasPrefix(l.ties.build, l.config.Source)
}

// loadOld is the second pass.
func (l *loader) loadOld(rootReference int) {
	m := l.migration
	l.standIns = &standIns{made: map[unsafe.Pointer]bool{}, values: map[standInKey]reflect.Value{}}
	l.discarded = l.applyNotes() // a container's data is of use without its functions
	l.plan.nameTypes(nil)        // those of the old fields
	l.plan.oldTypes = m.oldTypes
	l.resetConversions()

	// The containers of New stay as they are, for the method to fill.
	for i := range l.blocks {
		l.blocks[i].forgetNew()
	}
	for i := range l.maps {
		l.maps[i].forgetNew()
	}

	m.memory = reflect.New(m.old.typ).UnsafePointer()
	if m.method != nil && l.isCompatibleRoot(m.old) {
		l.loadOldState(rootReference)
	}
	l.loadNestedOld()
	l.edits.notePass(m.conversion)
}

// loadOldState loads the struct that the state's own migration receives.
func (l *loader) loadOldState(rootReference int) {
	m, root := l.migration, l.saved[0].elem
	if l.nested != nil {
		l.nested.begin(l.nested.newTask())
	}

	m.conversion = l.convertRoot(m.old)
	switch {
	case m.whole:
		l.bindRoot(rootReference, m.conversion, m.memory)
	case root.size > 0:
		block, _ := l.block(rootReference)
		l.at, l.origin, l.field = l.blocks[block].start, allocated, &rootField
		l.attempt(func() { l.value(m.conversion, m.memory) })
	}
	l.fill()
	l.refuseRetyped(m.conversion, true)
}

// forgetNew lets an object that New had created be allocated like any other.
func (o *object) forgetNew() {
	if o.counterpart != nil && !o.counterpart.beforeNew {
		o.counterpart = nil
	}
}

// locateOld is like conversion.locate, for a place in the saved state's own struct that the migration's struct has.
func (m *migration) locateOld(offset uintptr, want *conversion) (p unsafe.Pointer, room int) {
	if m == nil || m.conversion == nil {
		return nil, 0
	}
	at, room := m.conversion.locate(1, offset, want)
	return unsafe.Add(m.memory, at), room
}

// migrate calls the migrations, the state's own last, and fails unless their result is valid.
func (l *loader) migrate() {
	m := l.migration
	l.start.migrated = true
	census := l.takeCensus()

	l.migrateNested()
	if l.nested != nil {
		l.edits.itemsMigrated = l.nested.hasRun
	}
	if m.method != nil {
		arguments := []reflect.Value{reflect.ValueOf(l.start.root), reflect.NewAt(m.old.typ, m.memory)}
		if err, failed := reflect.ValueOf(m.method).Call(arguments)[0].Interface().(error); failed {
			fail("the migration from version %d has failed: %w", l.savedVersion, err)
		}
	}

	// The other checks call the methods of containers, and so their functions.
	l.refuseStandIns()
	l.conclude()

	census.refuseEmptied()
	l.edits.checkMigrated()
	l.conclude()
}
