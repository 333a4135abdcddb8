package state

import (
	"fmt"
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
	// Method is a func(*State, *Old) error.
	Method any
	// OldTypes has a nil pointer to the type that stands for each old name of a type in an interface.
	OldTypes map[string]any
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

// migration is a Migration that applies to the saved state.
type migration struct {
	*Migration
	old *shape // of the struct that it receives
	// whole is set if that takes the whole saved state, since one of the states is not saved as a struct.
	whole bool

	// The rest is set in the second pass.
	memory     unsafe.Pointer
	conversion *conversion
}

// chooseMigration sets l.migration if the versions differ.
func (l *loader) chooseMigration() {
	saved, own := l.savedVersion, max(l.config.Version, 1)
	if saved == own {
		l.refuseSkippedMigration()
		return
	}
	i := slices.IndexFunc(l.config.Migrations, func(m Migration) bool { return m.From == saved })
	if i < 0 {
		l.migrated[&rootField] = true
		l.refuse(rootField.label, "%s has version %d, and the new module has version %d. If the fields and their meaning "+
			"are the same, write //lockstep:version %[2]d in the module", saved, own)
		return
	}

	root := l.saved[0].elem
	m := &migration{Migration: &l.config.Migrations[i]}
	m.old = l.plan.add(reflect.TypeOf(m.Method).In(1).Elem(), "the old state").matching(root)
	m.whole = root.class != asStruct || m.old.class != asStruct || l.plan.shapes[0].elem.matching(root).class != asStruct
	l.migration = m
	if m.whole {
		return
	}

	l.split = split{root: root, old: m.old}
	for _, f := range m.old.fields {
		if root.source(&f) == nil {
			l.refuse(f.label, "%s is in the migration's struct, but the saved state has no field %s", f.name)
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
	l.plan.oldTypes = m.OldTypes
	l.resetConversions()

	// The containers of New stay as they are, for the method to fill.
	for i := range l.blocks {
		l.blocks[i].forgetNew()
	}
	for i := range l.maps {
		l.maps[i].forgetNew()
	}

	root := l.saved[0].elem
	m.memory = reflect.New(m.old.typ).UnsafePointer()
	if !l.isCompatibleRoot(m.old) {
		return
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
	l.refuseRetyped(m.conversion)
	l.edits.notePass(m.conversion)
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

// migrate calls the migration.
func (l *loader) migrate() {
	m := l.migration
	l.start.migrated = true
	arguments := []reflect.Value{reflect.ValueOf(l.start.root), reflect.NewAt(m.old.typ, m.memory)}
	if err, failed := reflect.ValueOf(m.Method).Call(arguments)[0].Interface().(error); failed {
		fail("the migration from version %d has failed: %w", m.From, err)
	}
	l.refuseStandIns()
}
