package state

import (
	"fmt"
	"reflect"
	"slices"
	"unsafe"
)

// edits finds the loaded values to which the new source gives another meaning, by a constant or an order. It looks at
// values only if a constant or a comparison has changed, so other upgrades do not pay for it.
type edits struct {
	*loader
	before, now Meaning
	// known is false if the old version has not saved its Meaning.
	known bool
	// itemsMigrated is set once a nested migration has run. It may have changed the keys of any container's items.
	itemsMigrated bool

	// root converts the state, and inInterface the values of interfaces, by their new types.
	root        *conversion
	inInterface map[reflect.Type]*conversion
	queued      []loadedValue // copies of the values in channels

	renumbered map[*conversion]renumbering
	stale      []*staleValues // as they were loaded
	hasRefused bool
}

// newEdits returns nil if the new version gives all values their old meaning, and no nested migration edits them.
func (l *loader) newEdits() *edits {
	saved := l.ties.annex.meaning.source
	if l.nested == nil && (saved == l.config.Meaning || l.isSameSource()) {
		return nil
	}
	return &edits{loader: l, before: decodeMeaning(saved), now: decodeMeaning(l.config.Meaning), known: saved != "",
		inInterface: map[reflect.Type]*conversion{}, renumbered: map[*conversion]renumbering{}}
}

// notePass keeps the conversions of a pass of Load.
func (e *edits) notePass(root *conversion) {
	if e == nil {
		return
	}
	if e.root == nil {
		e.root = root
	}
	for i := range e.saved {
		if c := e.dynamic[&e.saved[i]]; c != nil {
			e.inInterface[c.to.typ] = c
		}
	}
}

// noteQueued keeps a slice of values that are about to enter a channel, where a walk cannot read them.
func (e *edits) noteQueued(channel *savedMap, values reflect.Value) {
	if e == nil || channel.convert.from.size == 0 {
		return
	}
	for i := range values.Len() {
		e.queued = append(e.queued, loadedValue{conversion: channel.convert, at: values.Index(i).Addr().UnsafePointer(),
			holder: holder{label: channel.field.label, trusted: e.migration != nil}})
	}
}

// checkLoaded runs when all values are loaded, or have been refused.
func (e *edits) checkLoaded() {
	if e == nil || e.root == nil {
		return
	}
	isComplete := len(e.reasons) == 0

	roots := e.roots()
	if m := e.migration; m != nil && m.conversion != nil {
		roots = append(roots, loadedValue{conversion: m.conversion, at: m.memory,
			holder: holder{label: rootField.label}})
	}
	e.warnOfUncheckedConstants()
	e.stale = e.findStale(roots)
	if e.migration != nil {
		return
	}

	for _, values := range e.stale {
		e.reportStale(values)
	}
	if isComplete { // a comparison may read any part of the state
		e.checkOrders(roots)
	}
}

// checkMigrated refuses the edits that the migration has not dealt with. It may have been written for another one.
func (e *edits) checkMigrated() {
	if e == nil {
		return
	}

	// A field that the migration has filled is compared with the saved field of its name.
	roots := e.roots()
	state := reflect.ValueOf(e.start.root).UnsafePointer()
	for _, f := range e.root.fields {
		to := e.root.to.target(e.root.from, f.from)
		if f.elsewhere && to != nil && compatible(f.from.shape, to.shape, map[shapePair]bool{}) {
			roots = append(roots, loadedValue{conversion: e.convert(f.from.shape, to.shape),
				at: unsafe.Add(state, to.offset), holder: holder{label: f.from.label}})
		}
	}

	if len(e.stale) > 0 {
		e.checkConverted(roots)
	}
	e.checkOrders(roots)
}

// roots returns the state, unless a migration fills all of it, and then the values in its channels.
func (e *edits) roots() []loadedValue {
	if e.migration != nil && e.migration.whole {
		return slices.Clone(e.queued)
	}

	state := loadedValue{conversion: e.root, at: reflect.ValueOf(e.start.root).UnsafePointer(),
		holder: holder{label: rootField.label}}
	return append([]loadedValue{state}, e.queued...)
}

// refuseEdit adds a reason that a migration removes by changing the loaded values.
func (e *edits) refuseEdit(text string) {
	e.hasRefused = true
	e.refuse(text, "%s")
	if e.root.from.class != asStruct { // a migration gets such a state only as a whole
		e.migrated[&rootField] = true
	}
}

// advice returns the migration that lifts the refusals. It works in place, which suits shared and nested values too.
func (e *edits) advice() advice {
	switch {
	case e == nil || !e.hasRefused:
		return advice{}
	case e.migration != nil && e.migration.method != nil:
		return advice{text: fmt.Sprintf("To keep the data, let the migration under //lockstep:migrate %d do so",
			e.savedVersion)}
	}
	return advice{text: fmt.Sprintf("To keep the data, add a migration that changes it in s: write //lockstep:migrate "+
		"%d above func (s *%s) migrate(*v%[1]d) error, and declare type v%[1]d struct{}", e.savedVersion,
		structName(e.root.to.typ))}
}
