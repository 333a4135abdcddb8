package state

import (
	"reflect"
	"unsafe"
)

// Load loads a saved state into the state of the baseline that the last call of create returns. After an error, that
// state is unusable. The loaded strings alias data, which must not change afterwards.
//
// A saved object that New had created is loaded into its counterpart from the new version's New, so that skipped
// fields, closures, goroutines and package variables keep referring to it. Version 1 does not identify those objects.
// If any field is skipped, Load then reuses the objects at the same places. For that it calls create twice, and leaves
// alone what the two results share: that belongs to package variables.
//
// If the state has another version than the program, Load calls the migrations from that version.
func Load(data []byte, create func() *Baseline) error {
	return newLoader(data, maxMemory).run(create)
}

// loader reads values into memory.
type loader struct {
	reader
	converter
	refusal
	start    *Baseline
	argument []byte // of the old version's New
	saved    []shape
	dynamic  map[*shape]*conversion // by saved shape of class asDynamic
	spans    []savedSpan
	blocks   []savedBlock
	maps     []savedMap
	nonzero  []string // Baseline.nonzero of the old version
	ties     ties
	presets  []*node // for each of ties.presets
	// closures and ownFunctions are nil until they are needed.
	closures     *digester
	ownFunctions []*namedFunction
	// The blocks and maps that are allocated, in the order in which they are filled, and the numbers of those that are.
	blockQueue, mapQueue     []int
	filledBlocks, filledMaps int

	field       *field  // being read
	top         *field  // the saved state's own field that has led to it, or rootField
	library     *shape  // the library's struct that is being read, if any
	nesting     int     // of the interfaces being read
	origin      origin  // of the memory being filled
	budget      uintptr // bytes that may still be allocated
	unmarshaled bool    // an unmarshaler has run

	reuse
	renames
	metricFields map[*field]bool // the fields whose metrics start again
	edits        *edits          // nil if the constants and comparisons are unchanged

	savedVersion int           // of the state, as Config.Version
	migration    *migration    // nil if the versions are equal
	nested       *nestedValues // nil unless a nested migration applies
	standIns     *standIns     // nil until the migration's struct is loaded
	// ownApart has the data of the saved presets, and newApart that of the new version's. isApart is set in their
	// loaders.
	ownApart, newApart apart
	isApart            bool
}

func newLoader(data []byte, budget uintptr) *loader {
	return &loader{data: data, budget: budget, field: &rootField,
		seen: map[reasonKey]bool{}, migrated: map[*field]bool{}, outdated: map[*shape]bool{}}
}

// readPrelude reads all that precedes the root, and returns the losses.
func (l *loader) readPrelude() []loss {
	l.argument = l.header().Argument
	l.saved = l.shapes()
	l.readTables(l.saved)
	l.nonzero = readList(&l.reader, l.string)
	losses := l.losses()
	if l.version > 1 {
		l.ties = l.readTies()
	}
	return losses
}

func (l *loader) run(create func() *Baseline) (err error) {
	defer catch(&err)
	var losses []loss
	l.savedVersion, losses = cutVersion(l.readPrelude())
	root := l.reference()
	check(l.at == len(l.data))

	// create runs New. The new version's types and objects are known only after that.
	l.start = create()
	l.config = l.start.config
	l.plan = newPlan(l.start, l.ties.byFields, loading)
	for i := range l.saved {
		l.setUnit(&l.saved[i])
	}
	l.findDropScopes()
	l.chooseMigration()
	l.edits = l.newEdits()
	l.findRenames()

	// The conversions depend on the fields that are discarded.
	l.start.graph.withSteps(l.savedName, func() {
		nodes := l.followPaths()
		l.prepareReuse(create)
		l.findCounterparts(nodes)
		l.discarded = append(l.findPresets(nodes), l.applyNotes()...)
	})
	l.checkArgumentNames()
	l.refuseLosses(append(l.carryCounters(losses), l.unstableVariables()...)...)
	l.findMetricFields()

	if l.migration != nil {
		l.ownApart.data = l.ties.annex.apart
		l.saveNewApart()
	}
	if l.migration == nil || !l.migration.whole {
		l.loadNew(root)
	}
	if l.migration != nil {
		l.loadOld(root)
	}
	l.refuseUnfilled()
	l.edits.checkLoaded()
	l.conclude()

	if l.unmarshaled {
		l.start.graph.forgiveVariables()
	}
	if l.migration != nil {
		l.migrate()
	}
	return nil
}

// loadNew loads the saved fields into the result of New.
func (l *loader) loadNew(rootReference int) {
	l.resetConversions()
	if !l.isCompatibleRoot(l.plan.shapes[0].elem) {
		return
	}
	c := l.convertRoot(l.plan.shapes[0].elem)
	l.bindRoot(rootReference, c, reflect.ValueOf(l.start.root).UnsafePointer())
	l.fill()
	l.refuseRetyped(c, true)
	l.edits.notePass(c)
}

// resetConversions begins a pass.
func (l *loader) resetConversions() {
	l.conversions, l.targets = map[shapePair]*conversion{}, map[*shape]*conversion{}
	l.dynamic = map[*shape]*conversion{}
	for i := range l.ties.presets {
		l.ties.presets[i].conversion = nil
	}
	l.convertDynamicTypes()
}

// isCompatibleRoot reports whether the saved state can be loaded into a value of the shape to, and refuses it if not.
func (l *loader) isCompatibleRoot(to *shape) bool {
	from := l.saved[0].elem
	if compatible(from, to, map[shapePair]bool{}) {
		return true
	}
	l.migrated[&rootField] = true
	l.refuse(rootField.label, "%s had the type %v, and now has the type %v", from, to)
	return false
}

// convertRoot returns the conversion of the saved state. Pointers into the state need it too.
func (l *loader) convertRoot(to *shape) *conversion {
	return l.convert(&l.saved[0], &shape{class: asPointer, elem: to}).elem
}

// fill reads the queued blocks and maps, which queue others. It goes on after one has failed.
func (l *loader) fill() {
	for !l.attempt(l.fillQueued) {
	}
}

func (l *loader) fillQueued() {
	for l.filledBlocks < len(l.blockQueue) || l.filledMaps < len(l.mapQueue) {
		for l.filledBlocks < len(l.blockQueue) {
			l.filledBlocks++
			l.fillBlock(l.blockQueue[l.filledBlocks-1])
		}
		for l.filledMaps < len(l.mapQueue) {
			l.filledMaps++
			l.fillMap(l.mapQueue[l.filledMaps-1])
		}
	}
}

// enter begins to read an object.
func (l *loader) enter(o *object, memory origin) {
	l.at = o.start
	l.field = o.field
	l.top = o.top
	l.library = o.library
	l.origin = memory
}

func (l *loader) fillBlock(index int) {
	b := &l.blocks[index]
	l.enter(&b.object, b.origin)
	if l.nested != nil {
		l.nested.begin(index)
	}

	if l.nested == nil || !b.mayHaveSteps() {
		l.values(b.convert, b.memory, b.stored)
	} else {
		for i := range b.stored {
			l.nested.element = int32(i)
			l.value(b.convert, unsafe.Add(b.memory, uintptr(i)*b.convert.to.size))
		}
	}
	check(l.at == b.end)

	if b.origin != allocated && b.stored < b.count { // trailing zeros are not saved
		clearSaved(b.convert, unsafe.Add(b.memory, uintptr(b.stored)*b.convert.to.size), b.count-b.stored)
	}
}

// clearSaved sets all that c would load to zero, in the n values at p.
func clearSaved(c *conversion, p unsafe.Pointer, n int) {
	size := c.to.size
	if size == 0 {
		return
	}
	for i := range (usedBytes(p, uintptr(n)*size) + size - 1) / size {
		switch element := unsafe.Add(p, i*size); c.from.class {
		case asArray:
			clearSaved(c.elem, element, c.to.length)
		case asStruct:
			for _, f := range c.fields {
				if f.to != nil {
					clearSaved(f.convert, unsafe.Add(element, f.to.offset), 1)
				}
			}
		default:
			reflect.NewAt(c.to.typ, element).Elem().SetZero()
		}
	}
}

func (l *loader) fillMap(index int) {
	m := &l.maps[index]
	l.enter(m, allocated)
	if l.nested != nil {
		l.nested.begin(len(l.blocks) + index)
	}

	if m.isChannel {
		l.fillChannel(m)
	} else {
		l.entries(m)
	}
}

func (l *loader) entries(saved *savedMap) {
	c := saved.convert
	m := reflect.NewAt(c.to.typ, unsafe.Pointer(&saved.memory)).Elem()
	key, value := reflect.New(c.key.to.typ).Elem(), reflect.New(c.elem.to.typ).Elem()
	keyAt, valueAt := key.Addr().UnsafePointer(), value.Addr().UnsafePointer()

	postponed := 0
	for range saved.count {
		l.field = saved.field
		before := l.stepCount()
		l.value(c.key, keyAt)
		isKeyMigrated := l.stepCount() > before
		l.value(c.elem, valueAt)
		if len(l.dynamic) > 0 && c.key.to.refers {
			checkComparable(saved.field, key)
		}
		if l.stepCount() == before {
			m.SetMapIndex(key, value)
			continue
		}

		// The migrations keep the buffers. A NaN is found by no search, so its entry can be stored only once.
		if isKeyMigrated || !key.Equal(key) {
			postponed++
			l.postponeEntry(saved.field, m, key, value)
			l.edits.notePostponed(saved.field, c.key, keyAt)
			l.edits.notePostponed(saved.field, c.elem, valueAt)
		} else {
			m.SetMapIndex(key, value)
			l.postponeValue(m, key, value)
		}
		key, value = reflect.New(c.key.to.typ).Elem(), reflect.New(c.elem.to.typ).Elem()
		keyAt, valueAt = key.Addr().UnsafePointer(), value.Addr().UnsafePointer()
	}
	check(l.at == saved.end)

	if len(l.reasons) == 0 { // a refused value is zero
		l.checkDistinct(saved.field, m.Len()+postponed, saved.count)
	}
}

// postponeEntry adds an entry to the map m of the field f once its key is migrated.
func (l *loader) postponeEntry(f *field, m, key, value reflect.Value) {
	l.nested.postponed = append(l.nested.postponed, key, value)
	l.nested.addStep(func() {
		checkComparable(f, key)
		size := m.Len()
		m.SetMapIndex(key, value)
		if m.Len() == size {
			failEqualKeys(f)
		}
	})
}

// postponeValue stores the value of an entry again once it is migrated, unless a migration has deleted the entry.
func (l *loader) postponeValue(m, key, value reflect.Value) {
	l.nested.addStep(func() {
		size := m.Len()
		m.SetMapIndex(key, value)
		if m.Len() > size {
			m.SetMapIndex(key, reflect.Value{})
		}
	})
}

func checkComparable(f *field, key reflect.Value) {
	if key.IsValid() && !key.Comparable() {
		fail("%s has a key that is not comparable in the new version", f.label)
	}
}

func failEqualKeys(f *field) {
	fail("%s: the migration has made two of its keys equal, so an entry would be lost", f.label)
}

// checkDistinct fails if keys that were distinct have become equal, as when the new version drops one of their fields.
func (l *loader) checkDistinct(f *field, distinct, saved int) {
	if distinct != saved {
		fail("%s: only %d of its %d keys are distinct in the new version", f.label, distinct, saved)
	}
}
