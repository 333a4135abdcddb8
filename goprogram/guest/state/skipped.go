package state

import (
	"reflect"
	"slices"
)

// This file finds the migrations that an upgrade would skip, because the state has another version than their author
// takes it to have.

// migrationID identifies a migration in all versions of a program, unless its receiver is renamed.
type migrationID struct {
	from     int
	receiver string
}

// id must not be called without a Method.
func (m *Migration) id() migrationID {
	return migrationID{from: m.From, receiver: structName(reflect.TypeOf(m.Method).In(0).Elem())}
}

// instantiatedMigrations returns the Migrations, with those of the plan's instances in place of the generic ones.
func (p *plan) instantiatedMigrations() (all []Migration) {
	for _, m := range p.Migrations {
		if m.Method != nil {
			all = append(all, m)
			continue
		}
		for _, s := range p.shapes {
			if s.class != asStruct {
				continue
			}
			if m.Method = genericMigration(s.typ, m.From); m.Method != nil {
				all = append(all, m)
			}
		}
	}
	return all
}

// refuseLateMigrations refuses a new migration from a version that the state has left already, as when another type's
// migration has that number, or the package serves a service with a lower version too.
func (l *loader) refuseLateMigrations() {
	if !l.ties.annex.scoped {
		return
	}

	known, all := l.ties.annex.migrationIDs, l.plan.instantiatedMigrations()
	for _, m := range all {
		id := m.id()
		runs := func(other Migration) bool { return other.id() == migrationID{l.savedVersion, id.receiver} }
		if m.From >= l.savedVersion || slices.Contains(known, id) || slices.ContainsFunc(all, runs) {
			continue
		}

		// An earlier release saves no IDs, and has no nested migrations. So the state's own counts as new only if
		// another type had its number. A renamed receiver passes, since no saved struct has its name.
		isReplacement := slices.ContainsFunc(known, func(other migrationID) bool { return other.from == m.From })
		if (m.isNested(l.start.root) || isReplacement) && l.couldRead(m) {
			l.refuse(id.receiver, "the migration of %s from version %d would not run, since the state has "+
				"version %d. If it is new, mark it //lockstep:migrate %[3]d. If it has run already, delete it",
				m.From, l.savedVersion)
		}
	}
}

// couldRead reports whether the saved state has a struct of the receiver's name, whose fields m describes.
func (l *loader) couldRead(m Migration) bool {
	p := newPlan(l.start, l.ties.byFields, loading) // l.plan must not get the old types
	f := fitting{stateShapes: len(p.shapes), seen: map[shapePair]bool{}}
	old := p.add(reflect.TypeOf(m.Method).In(1).Elem(), "the old value")
	for i := range l.saved {
		if s := &l.saved[i]; s.name == m.id().receiver && f.fits(s, old) {
			return true
		}
	}
	return false
}

// refuseSkippedMigration refuses a state whose version, which equals the program's, comes from an imported package, if
// the program has a new migration. Its author takes the state to have another version.
func (l *loader) refuseSkippedMigration() {
	annex := &l.ties.annex
	source := annex.versionSource
	if !annex.scoped && !l.isSameSource() { // the state does not list its module's migrations
		source = l.config.VersionSharedWith
	}
	if source == "" {
		return
	}

	lastRun := 0
	if !annex.scoped {
		lastRun = l.lastOutdatedMigration()
	}
	if lastRun > 0 {
		l.warn("the state has version %d from the //lockstep:version in %s. The migration from version %d does not "+
			"fit its fields, so it is taken to have run already", l.savedVersion, source, lastRun)
	}

	for _, m := range l.config.Migrations {
		undoes := m.From > l.savedVersion // it is for the way back from a later version
		if !undoes && m.From > lastRun && !slices.Contains(annex.migrations, m.From) {
			l.refuse(rootField.label,
				"%s has version %d from the //lockstep:version in %s, so the migration from version %d "+
					"would not run. To run it, mark it //lockstep:migrate %[2]d, and write //lockstep:version %[5]d "+
					"in the program's own package. If it has run already, delete it, and write "+
					"//lockstep:version %[2]d there",
				l.savedVersion, source, m.From, l.savedVersion+1)
		}
	}
}

// lastOutdatedMigration returns the highest From of the earlier migrations that could not read the saved state, or 0.
//
// A new migration describes the saved fields, so one that does not was written for an older state, and so were those
// before it. This guess misses an old migration that changed only the meaning of values, which is then refused. It
// takes a new one with a mistake in its struct for an old one, hence the warning.
func (l *loader) lastOutdatedMigration() (from int) {
	p := newPlan(l.start, l.ties.byFields, loading) // l.plan must not get the old types
	f := fitting{stateShapes: len(p.shapes)}
	for _, m := range l.config.Migrations {
		if m.isNested(l.start.root) {
			continue
		}
		f.seen = map[shapePair]bool{}
		old := p.add(reflect.TypeOf(m.Method).In(1).Elem(), "the old state")
		if m.From < l.savedVersion && !f.fits(l.saved[0].elem, old) {
			from = max(from, m.From)
		}
	}
	return from
}

// fitting compares saved shapes with a migration's.
type fitting struct {
	stateShapes int // the shapes with a lower index belong to the new state
	seen        map[shapePair]bool
}

// fits reports whether saved has all fields that the migration has declared in old, with types that it can read.
func (f fitting) fits(saved, old *shape) bool {
	if f.seen[shapePair{saved, old}] {
		return true
	}
	f.seen[shapePair{saved, old}] = true
	if !compatible(saved, old, map[shapePair]bool{}) {
		return false
	}

	// A type of the new state or of a library may have changed in this very upgrade.
	old = old.matching(saved)
	if saved.class.isMarshaled() || old.index < f.stateShapes || old.private {
		return true
	}

	for _, want := range old.fields {
		if have := saved.source(&want); have == nil || !f.fits(have.shape, want.shape) {
			return false
		}
	}
	return (saved.key == nil || f.fits(saved.key, old.key)) && (saved.elem == nil || f.fits(saved.elem, old.elem))
}
