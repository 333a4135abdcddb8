package state

import (
	"reflect"
	"slices"
	"strings"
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
	postponed   []loadedValue // the keys and values that enter their maps only after their migrations

	renumbered map[*conversion]renumbering
	stale      []*staleValues // as they were loaded
	refused    []member       // the results of aspectOf that the program does not accept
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
			label: channel.field.label, trusted: e.migration != nil})
	}
}

// notePostponed keeps a key or value of the map in the field f, which c has loaded into the buffer at p.
func (e *edits) notePostponed(f *field, c *conversion, p unsafe.Pointer) {
	if e != nil {
		e.postponed = append(e.postponed, loadedValue{conversion: c, at: p, label: f.label})
	}
}

// checkLoaded runs when all values are loaded, or have been refused.
func (e *edits) checkLoaded() {
	if e == nil || e.root == nil {
		return
	}
	isComplete := len(e.reasons) == 0

	roots := append(e.roots(), e.postponed...)
	if m := e.migration; m != nil && m.conversion != nil {
		roots = append(roots, loadedValue{conversion: m.conversion, at: m.memory,
			label: rootField.label})
	}
	if e.nested != nil {
		for _, v := range e.nested.values {
			roots = append(roots, loadedValue{conversion: v.oldConvert, at: v.old,
				label: v.field.label})
		}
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

	e.includeMigratedFields()
	roots := e.roots()
	if len(e.stale) > 0 {
		e.checkConverted(roots)
	}
	e.checkOrders(roots)
}

// includeMigratedFields lets walks enter the fields that migrations have filled, as if the saved fields of their names
// had been loaded there. The conversions cannot load values afterwards.
func (e *edits) includeMigratedFields() {
	for i := 0; i < len(e.derived); i++ { // convert may add conversions
		c := e.derived[i]
		for j := range c.fields {
			f := &c.fields[j]
			if !f.elsewhere {
				continue
			}
			to := c.to.target(c.from, f.from)
			if to != nil && compatible(f.from.shape, to.shape, map[shapePair]bool{}) {
				f.to = to
				f.convert = e.convert(f.from.shape, to.shape)
			}
		}
	}
}

// roots returns the state, unless a migration fills all of it, and then the values in its channels.
func (e *edits) roots() []loadedValue {
	if e.migration != nil && e.migration.whole {
		return slices.Clone(e.queued)
	}

	state := loadedValue{conversion: e.root, at: reflect.ValueOf(e.start.root).UnsafePointer(),
		label: rootField.label}
	return append([]loadedValue{state}, e.queued...)
}

// refuseEdit adds a reason that a migration removes by changing the loaded values.
func (e *edits) refuseEdit(m member, text string) {
	if !slices.Contains(e.refused, m) {
		e.refused = append(e.refused, m)
	}
	e.refuse(text, "%s")
	if e.root.from.class != asStruct { // a migration gets such a state only as a whole
		e.migrated[&rootField] = true
	}
}

// advice returns the migrations that lift the refusals. They work in place, which suits shared values too.
func (e *edits) advice() advice {
	if e == nil || len(e.refused) == 0 {
		return advice{}
	}

	var receivers []*shape
	tasks := map[*shape][]string{}
	for _, m := range e.refused {
		receiver, task := e.repairOf(m)
		if tasks[receiver] == nil {
			receivers = append(receivers, receiver)
		}
		tasks[receiver] = append(tasks[receiver], task)
	}

	d := newDeclarer(e.loader)
	var lines []string
	for _, s := range receivers {
		lines = append(lines, d.method(s, "struct{}", strings.Join(tasks[s], ", "), nil)...)
	}
	return d.advice("repair the loaded values", lines)
}

// repairOf returns the type whose migration can repair a result of aspectOf, and the task of that migration. The type
// is the struct that holds the field, if the label identifies one, and otherwise the state.
func (e *edits) repairOf(m member) (receiver *shape, task string) {
	label, aspect := splitName(m.label)
	verb := "convert "
	if aspect == "order" {
		verb = "reorder "
	}

	typeName, fieldName, isField := strings.Cut(label, ".")
	for _, s := range e.typesNamed(typeName) {
		if isField && s.class == asStruct && !s.library && s.pkg == m.pkg {
			return s, verb + fieldName
		}
	}
	return e.plan.shapes[0].elem, verb + label
}
