package state

import (
	"math"
	"reflect"
	"sync"
	"unsafe"
)

// A channel or sync.Map that is as New made it is a preset. Any other is saved with its contents, which takes version
// 3 of the format. Its number is that of a marker: an entry of ties.presets that says what follows the number.

// markerKind tells a marker from a preset. Its numbers are part of the format.
type markerKind uint8

const (
	noMarker markerKind = iota
	// channelMarker is followed by the index of a map, whose text has the capacity, whether the channel is closed, the
	// length, and the values.
	channelMarker
	// syncMapMarker is followed by a list of keys and values, which are interfaces.
	syncMapMarker
	// zeroFunctionMarker stands for a function that returns zeros.
	zeroFunctionMarker
	markerKinds
)

// channel is the beginning of the runtime's hchan.
type channel struct {
	length, capacity int
	buffer           unsafe.Pointer
	_                uint16
	closed           uint32
	timer            unsafe.Pointer
	_                unsafe.Pointer
	_, first         int // indexes of the buffer
}

var anyType = reflect.TypeFor[any]()

// isContainer reports whether values of the opaque type t may be saved with their contents.
func isContainer(t reflect.Type) bool { return t.Kind() == reflect.Chan || t == syncMapType }

// markerKindOf returns how the opaque value at p, which is not zero, is saved.
func (w *writer) markerKindOf(s *shape, p unsafe.Pointer) markerKind {
	switch {
	case s.typ.Kind() == reflect.Func:
		if s.library && w.isZeroFunction(s.typ, p) {
			return zeroFunctionMarker
		}
	case !isContainer(s.typ) || w.isIntact(s.typ, p):
	case s.typ == syncMapType:
		return syncMapMarker
	case (*(**channel)(p)).timer == nil:
		return channelMarker
	}
	return noMarker
}

// contentsOf returns the shape of the values in a channel or a sync.Map.
func (w *writer) contentsOf(s *shape) *shape {
	if s.contents == nil {
		t := anyType
		if s.typ.Kind() == reflect.Chan {
			t = s.typ.Elem()
		}
		s.contents = w.plan.add(t, w.field.label)
	}
	return s.contents
}

func (w *writer) scanOpaque(s *shape, p unsafe.Pointer) {
	if w.visitOpaque != nil {
		w.visitOpaque(s, p)
	}
	if !isContainer(s.typ) || usedBytes(p, s.size) == 0 {
		return
	}

	switch w.markerKindOf(s, p) {
	case channelMarker:
		w.referToMap(s, *(*unsafe.Pointer)(p))
	case syncMapMarker:
		var entry [2]any
		contents := w.contentsOf(s)
		for key, value := range (*sync.Map)(p).Range {
			entry = [2]any{key, value}
			w.scan(contents, unsafe.Pointer(&entry), len(entry))
		}
	}
}

func (w *writer) opaque(s *shape, p unsafe.Pointer) {
	if usedBytes(p, s.size) == 0 {
		w.out = append(w.out, 0)
		return
	}
	kind := w.markerKindOf(s, p)
	if kind == noMarker {
		w.out = appendNumber(w.out, w.presetNumber(s.typ, p))
		return
	}

	if s.marker == 0 {
		marker := savedPreset{typ: s.name, marker: kind}
		if kind != zeroFunctionMarker {
			marker.contents = w.contentsOf(s)
		}
		s.marker = w.addPreset(marker, presetUse{}, reflect.Value{})
	}
	w.out = appendNumber(w.out, s.marker)

	switch kind {
	case channelMarker:
		w.out = appendNumber(w.out, w.referToMap(s, *(*unsafe.Pointer)(p))-1)
	case syncMapMarker:
		w.syncMap(s, (*sync.Map)(p))
	}
}

func (w *writer) syncMap(s *shape, m *sync.Map) {
	w.syncMaps[unsafe.Pointer(m)] = true
	count := 0
	for range m.Range {
		count++
	}

	w.out = appendNumber(w.out, count)
	var entry [2]any
	for key, value := range m.Range {
		entry = [2]any{key, value}
		w.values(s.contents, unsafe.Pointer(&entry), len(entry))
	}
}

// channel writes an entry of the list of maps.
func (w *writer) channel(found foundMap) {
	c := (*channel)(found.at)
	w.field = found.field
	contents := w.contentsOf(found.shape)

	w.reserve(0)
	w.out = appendNumber(w.out, min(c.length, 1))
	start := w.beginText()
	w.out = appendNumber(appendBool(appendNumber(w.out, c.capacity), c.closed != 0), c.length)
	for i := 0; i < c.length && contents.size > 0; i++ {
		w.reserve(0)
		w.element(contents, unsafe.Add(c.buffer, uintptr((c.first+i)%c.capacity)*contents.size))
	}
	w.endText(start)
}

// zeroFunctions has the functions that Load has made for a zeroFunctionMarker, by type.
var zeroFunctions = map[reflect.Type]reflect.Value{}

func (w *writer) isZeroFunction(t reflect.Type, p unsafe.Pointer) bool {
	closure := *(*unsafe.Pointer)(p)
	if made, ok := zeroFunctions[t]; ok && *(*unsafe.Pointer)(made.Addr().UnsafePointer()) == closure {
		return true
	}

	entry := *(*uintptr)(closure)
	is, known := w.zeroCode[entry]
	if !known {
		is = returnsZero(t, ownFrame(entry).File)
		w.zeroCode[entry] = is
	}
	return is
}

func zeroFunction(t reflect.Type) reflect.Value {
	if _, known := zeroFunctions[t]; !known {
		f := reflect.New(t).Elem()
		f.Set(reflect.MakeFunc(t, func([]reflect.Value) (results []reflect.Value) {
			for i := range t.NumOut() {
				results = append(results, reflect.Zero(t.Out(i)))
			}
			return results
		}))
		zeroFunctions[t] = f
	}
	return zeroFunctions[t]
}

// loadMarked reads what follows the number of a marker, and stores it at p.
func (l *loader) loadMarked(marker *savedPreset, t reflect.Type, p unsafe.Pointer) {
	switch c := l.contentsConversion(marker, t); {
	case marker.marker == zeroFunctionMarker && t.Kind() == reflect.Func:
		reflect.NewAt(t, p).Elem().Set(zeroFunction(t))
	case c == nil:
		l.skipMarked(marker)
		l.needsMigration()
		l.refuse(l.field.label, "%s held %s, and now has the type %v", withArticle(marker.typ), t)
	case marker.marker == channelMarker:
		*(*unsafe.Pointer)(p) = l.channelReference(c)
	default:
		l.syncMap(c, (*sync.Map)(p))
	}
}

// contentsConversion returns the conversion of a marker's values into those of a t, or nil if there is none.
func (l *loader) contentsConversion(marker *savedPreset, t reflect.Type) *conversion {
	contents := anyType
	switch {
	case marker.marker == channelMarker && t.Kind() == reflect.Chan:
		contents = t.Elem()
	case marker.marker != syncMapMarker || t != syncMapType:
		return nil
	}

	if last := marker.conversion; last != nil && last.to.typ == contents {
		return last
	}
	to := l.plan.add(contents, l.field.label)
	if !compatible(marker.contents, to, map[shapePair]bool{}) {
		return nil
	}
	marker.conversion = l.convert(marker.contents, to)
	return marker.conversion
}

// skipMarked is like skip, for what follows the number of a marker.
func (l *loader) skipMarked(marker *savedPreset) (holds bool) {
	switch marker.marker {
	case channelMarker:
		return l.maps[l.below(len(l.maps))].count > 0
	case syncMapMarker:
		for range 2 * l.count() {
			l.skip(marker.contents)
			holds = true
		}
	}
	return holds
}

func (l *loader) syncMap(c *conversion, m *sync.Map) {
	// The memory may be a buffer that has held another sync.Map, whose nodes must stay as they are.
	*m = sync.Map{}

	outer, reasons := l.origin, len(l.reasons)
	l.origin = allocated
	count, stored := l.count(), 0
	f, entry := l.field, new([2]any)
	for range count {
		before := l.stepCount()
		l.values(c, unsafe.Pointer(entry), len(entry))
		if l.stepCount() == before {
			if storeEntry(f, m, entry) {
				stored++
			}
			continue
		}

		migrated := entry
		entry = new([2]any)
		stored++
		l.nested.postponed = append(l.nested.postponed, reflect.ValueOf(migrated).Elem())
		l.edits.notePostponed(f, c, unsafe.Pointer(&migrated[0]))
		l.edits.notePostponed(f, c, unsafe.Pointer(&migrated[1]))
		l.nested.addStep(func() {
			if !storeEntry(f, m, migrated) {
				failEqualKeys(f)
			}
		})
	}
	l.origin = outer

	if reasons == 0 && len(l.reasons) == 0 {
		l.checkDistinct(l.field, stored, count)
	}
}

// storeEntry adds a key and a value to the sync.Map of the field f, and reports whether the key is new.
func storeEntry(f *field, m *sync.Map, entry *[2]any) bool {
	checkComparable(f, reflect.ValueOf(entry[0]))
	_, found := m.LoadOrStore(entry[0], entry[1])
	return !found
}

// channelReference reads a channel whose values c converts.
func (l *loader) channelReference(c *conversion) unsafe.Pointer {
	i := l.below(len(l.maps))
	m := &l.maps[i]
	if m.memory == nil {
		l.allocateChannel(i, c)
	}
	if l.nested != nil {
		l.nested.addEdge(len(l.blocks) + i)
	}
	check(m.isChannel)
	if !sameLayout(m.convert.to.typ, c.to.typ) {
		fail("%s and %s are the same channel, but now have different types", m.field.label, l.field.label)
	}
	return m.memory
}

func (r *reader) channelHeader() (capacity int, closed bool, length int) {
	capacity, closed = r.below(math.MaxInt), r.bool()
	return capacity, closed, r.below(capacity + 1)
}

func channelAt(p *unsafe.Pointer, contents *shape) reflect.Value {
	if contents.channelType == nil {
		contents.channelType = reflect.ChanOf(reflect.BothDir, contents.typ)
	}
	return reflect.NewAt(contents.channelType, unsafe.Pointer(p)).Elem()
}

// allocateChannel makes a channel at its first reference, and queues it for filling.
func (l *loader) allocateChannel(index int, c *conversion) {
	m := &l.maps[index]
	capacity, closed, length := (&reader{data: l.data[:m.end], at: m.start}).channelHeader()
	l.charge(capacity, c.to.size)
	l.charge(length, 1)

	// The goroutines and closures of the new New refer to its own channel.
	var own *channel
	if n := m.counterpart; n != nil && n.node != nil && n.node.kind == channelNode {
		own = (*channel)(n.node.at)
		fits := sameLayout(n.node.layout.elem.typ, c.to.typ) && length <= own.capacity && own.closed == 0
		if !fits && !n.beforeNew {
			fail("%s does not fit into the channel that the new version's New makes for it: keep its type and capacity",
				l.field.label)
		}
		if !sameLayout(n.node.layout.elem.typ, c.to.typ) {
			own = nil
		}
	}

	l.claimObject(m, c)
	m.isChannel = true
	m.memory = unsafe.Pointer(own)
	ch := channelAt(&m.memory, c.to)
	switch {
	case own == nil:
		ch.Set(reflect.MakeChan(ch.Type(), capacity))
	case m.counterpart.beforeNew: // it has the saved contents already
		return
	default:
		for range own.length {
			ch.TryRecv()
		}
	}
	if closed || length > 0 {
		l.mapQueue = append(l.mapQueue, index)
	}
}

func (l *loader) fillChannel(m *savedMap) {
	c := m.convert
	_, closed, length := l.channelHeader()
	values := reflect.MakeSlice(reflect.SliceOf(c.to.typ), length, length)
	before := l.stepCount()
	l.values(c, values.UnsafePointer(), length)
	l.edits.noteQueued(m, values)
	check(l.at == m.end)

	send := func() {
		ch := channelAt(&m.memory, c.to)
		for i := range length {
			if !ch.TrySend(values.Index(i)) {
				fail("a goroutine of the new version's New has filled the channel in %s", m.field.label)
			}
		}
		if closed {
			ch.Close()
		}
	}
	if l.stepCount() == before {
		send()
		return
	}

	for i := range length {
		l.nested.postponed = append(l.nested.postponed, values.Index(i))
	}
	l.nested.addStep(send)
}
