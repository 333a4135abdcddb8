package state

import (
	"encoding/binary"
	"reflect"
	"slices"
	"time"
	"unsafe"
)

// Moment describes the running program beyond its memory.
type Moment struct {
	// Clock and Origin are as in Header.
	Clock, Origin int64
	// Losses has what else an upgrade would damage, such as goroutines.
	Losses []Loss
}

// Save returns the saved form of all that the state reaches, and of the program's differences from start. The form is
// the concatenation of the parts. Some of them are memory of the state, which must not change while they are in use.
func Save(start *Baseline, now Moment) (parts [][]byte, err error) {
	defer catch(&err)
	start.graph.strengthen()

	// Marshalers may fill caches, so all objects are compared before the first one runs.
	for _, n := range start.graph.nodes {
		if n.watched {
			start.graph.hasChanged(n)
		}
	}

	// A type whose marshaler turns out to lose data is saved by its fields instead, which takes another pass.
	var byFields []string
	for {
		w := newWriter(start, byFields)
		if w.write(start, now); len(w.lossy) == 0 {
			return w.take(), nil
		}
		byFields = append(byFields, w.lossy...)
	}
}

// writer appends values to its output, and numbers the spans, maps and presets that they refer to.
type writer struct {
	output
	plan      *plan
	graph     *graph
	nesting   int    // of the interfaces being written
	field     *field // of the user's, being written
	spans     spanSet
	maps      []foundMap
	mapIndex  map[unsafe.Pointer]int
	syncMaps  map[unsafe.Pointer]bool    // those that are saved with their entries
	zeroCode  map[uintptr]bool           // caches returnsZero, by the entry of a function
	functions map[uintptr]*namedFunction // by their entries; nil until it is needed
	hooked    []hookedValue
	detached  map[addressRange]any // the copies that packing.detach has made, by their originals

	// walkedSpans and walkedMaps count those whose references are numbered.
	walkedSpans, walkedMaps int
	// whole is set if no preset may stand for a value that can be saved.
	whole bool
	// A probe calls these, unless they are nil, for each opaque value, and for each reference with its span's index.
	visitOpaque func(*shape, unsafe.Pointer)
	visitSpan   func(*span, int)
	counter     *counter // set if the plan is for counting

	ties          ties
	presetUses    []presetUse     // one for each of ties.presets
	presetValues  []reflect.Value // likewise
	presetNumbers map[presetUse]int
	pathNumbers   map[*node]int
	lossy         []string // the types to add to plan.byFields
}

func newWriter(start *Baseline, byFields []string) *writer {
	return writerFor(start, newPlan(start, byFields, saving))
}

// newProbe returns a writer that can only walk.
func newProbe(start *Baseline, byFields []string) *writer {
	return writerFor(start, newPlan(start, byFields, probing))
}

func writerFor(start *Baseline, p *plan) *writer {
	p.presetMark() // the list of shapes must be complete before the blocks are written
	return &writer{plan: p, graph: start.graph, field: &rootField, mapIndex: map[unsafe.Pointer]int{},
		syncMaps: map[unsafe.Pointer]bool{}, zeroCode: map[uintptr]bool{}, presetNumbers: map[presetUse]int{},
		pathNumbers: map[*node]int{}, detached: map[addressRange]any{},
		ties: ties{build: p.Build, initializer: p.Initializer, references: map[int][][]string{}, byFields: p.byFields}}
}

// write sets the output to the saved state, unless it adds to w.lossy.
func (w *writer) write(start *Baseline, now Moment) {
	root := w.refer(w.plan.shapes[0].elem, reflect.ValueOf(start.root).UnsafePointer(), 1)
	blocks := w.writeObjects(Header{Argument: start.argument, Clock: now.Clock, Origin: now.Origin})
	if len(w.lossy) > 0 {
		return
	}

	losses := slices.Concat(w.plan.versionLosses(), w.tie(start, blocks))
	for _, label := range w.graph.movedFields() {
		losses = append(losses, loss{kind: other, name: label,
			detail: "the tagged field " + label + " has moved with its struct, " +
				"and would get the value of another struct"})
	}
	for _, l := range now.Losses {
		losses = append(losses, loss{kind: other, name: l.Name, detail: l.Text})
	}
	losses = append(losses, w.hookLosses(start, blocks)...)
	w.noteMeaning()
	w.ties.annex.renamed = w.plan.Renamed
	w.ties.annex.argumentNames = start.argumentNames.Renamed

	w.out = appendLosses(appendList(w.out, start.nonzero, appendText), losses)
	w.writeTies()
	w.out = appendNumber(w.out, root)
}

// writeObjects sets the output to the sections of the format up to the maps, for all that the numbered spans reach. It
// returns the blocks.
func (w *writer) writeObjects(h Header) []span {
	w.walkOn()
	maps := w.take() // walkOn has written them, but the format has them after the blocks
	blocks, blockOf := merge(w.spans.list)

	w.appendCopy(h.append(nil))
	w.appendShared(appendShapes(nil, w.plan.shapes))
	shapes := len(w.plan.shapes)
	w.out = appendNumber(w.out, len(blockOf))
	for i, b := range blockOf {
		w.reserve(0)
		w.out = appendNumber(appendNumber(w.out, int(b)), int(w.spans.list[i].start()-blocks[b].start()))
	}
	w.blocks(blocks)
	w.out = appendNumber(w.out, len(w.maps))
	for _, part := range maps {
		w.appendShared(part)
	}

	// The tables are written already, so what was found after the walk is missing from them.
	if len(w.spans.list) != len(blockOf) || len(w.plan.shapes) != shapes || len(w.maps) != w.walkedMaps {
		fail("the state changed while it was saved: a marshaler or a goroutine writes to it")
	}
	return blocks
}

// writeTies appends the ties, and sets the version that they need.
func (w *writer) writeTies() {
	for _, s := range w.plan.shapes {
		name := ""
		if s.class == asStruct && s.typ.Name() != "" {
			name = s.typ.String()
		}
		w.ties.annex.structs = append(w.ties.annex.structs, name)

		switch {
		case s.duration:
			w.ties.annex.durations = append(w.ties.annex.durations, s.name)
		case s.unitKnown:
			w.ties.annex.integers = append(w.ties.annex.integers, s.name)
		}
	}

	w.ties.annex.scoped = true
	w.ties.annex.versionSource = w.plan.VersionSource
	for _, m := range w.plan.Migrations {
		w.ties.annex.migrations = append(w.ties.annex.migrations, m.From)
	}
	for _, m := range w.plan.instantiatedMigrations() {
		w.ties.annex.migrationIDs = append(w.ties.annex.migrationIDs, m.id())
	}

	w.out = w.ties.append(w.out, len(w.plan.shapes))
	if w.ties.hasMarkers() {
		first := w.out
		if len(w.parts) > 0 {
			first = w.parts[0]
		}
		first[len(magic)] = version
	}
}

type foundMap struct {
	at    unsafe.Pointer
	shape *shape
	field *field
}

var rootField = field{label: "the state"}

// walk finds all spans and maps that are reachable from root.
func (w *writer) walk(root any) {
	w.refer(w.plan.shapes[0].elem, reflect.ValueOf(root).UnsafePointer(), 1)
	w.walkOn()
}

// walkOn finds all that the numbered spans and maps reach. It writes the maps and channels at once, since nothing can
// point into one.
func (w *writer) walkOn() {
	for w.walkedSpans < len(w.spans.list) || w.walkedMaps < len(w.maps) {
		for ; w.walkedSpans < len(w.spans.list); w.walkedSpans++ {
			switch s := &w.spans.list[w.walkedSpans]; {
			case !s.unit.refers:
			case w.counter != nil: // trailing zeros count too
				w.scan(s.unit, s.at, s.count)
			default:
				w.field = s.field
				w.scan(s.unit, s.at, s.stored())
			}
		}
		for ; w.walkedMaps < len(w.maps); w.walkedMaps++ {
			if found := w.maps[w.walkedMaps]; found.shape.class == asMap {
				w.entries(found)
			} else {
				w.channel(found)
			}
		}
	}
}

// element writes a value of a map or channel. A probe only scans it.
func (w *writer) element(s *shape, p unsafe.Pointer) {
	switch {
	case !w.plan.purpose.isProbe():
		w.value(s, p)
	case s.refers:
		w.scan(s, p, 1)
	}
}

// scan numbers the spans and maps that the n values at p refer to.
func (w *writer) scan(s *shape, p unsafe.Pointer, n int) {
	if w.counter != nil && s.class == asStruct && !s.packed {
		w.countStructs(w.counter.structOf(s), p, n)
		return
	}

	for i := range uintptr(n) {
		switch p := unsafe.Add(p, i*s.size); s.class {
		case asStruct:
			w.scanFields(s, p)
		case asArray:
			w.scan(s.elem, p, s.length)
		case asPointer:
			w.refer(s.elem, *(*unsafe.Pointer)(p), 1)
		case asSlice:
			if h := (*sliceHeader)(p); w.counter != nil {
				w.refer(s.elem, h.at, h.len)
			} else {
				w.refer(s.elem, h.at, h.cap)
			}
		case asMap:
			w.referToMap(s, *(*unsafe.Pointer)(p))
		case asTime:
			w.refer(s.elem.elem, unsafe.Pointer((*time.Time)(p).Location()), 1)
		case asInterface:
			w.scanInterface(s, p)
		case asOpaque:
			w.scanOpaque(s, p)
		}
	}
}

func (w *writer) scanFields(s *shape, p unsafe.Pointer) {
	if s.packed {
		p = w.savedForm(p)
	}

	outer := w.field
	for i := range s.fields {
		f := &s.fields[i]
		if at := unsafe.Add(p, f.offset); f.shape.refers && !w.isReplaced(f, at) {
			if !s.library {
				w.field = f
			}
			w.scan(f.shape, at, 1)
		}
	}
	w.field = outer
}

// isReplaced reports whether a preset stands for the value of the field f at p.
func (w *writer) isReplaced(f *field, p unsafe.Pointer) bool {
	return f.replaceable && w.isIntact(f.shape.typ, p)
}

type sliceHeader struct {
	at       unsafe.Pointer
	len, cap int
}

// refer returns the reference to the n values at p.
func (w *writer) refer(s *shape, p unsafe.Pointer, n int) int {
	switch {
	case p == nil:
		return refNil
	case n == 0 || s.size == 0:
		return refEmpty
	case p == unsafe.Pointer(time.UTC):
		return refUTC
	case p == unsafe.Pointer(time.Local):
		return refLocal
	}
	unit, units := s.unit()
	index := w.spans.add(span{p, unit, n * units, w.field})
	if w.visitSpan != nil {
		w.visitSpan(&w.spans.list[index], index)
	}
	return refSpans + index
}

func (w *writer) referToMap(s *shape, m unsafe.Pointer) int {
	if m != nil && w.mapIndex[m] == 0 {
		w.maps = append(w.maps, foundMap{m, s, w.field})
		w.mapIndex[m] = len(w.maps)
	}
	return w.mapIndex[m]
}

func (w *writer) blocks(blocks []span) {
	w.out = appendNumber(w.out, len(blocks))
	static := true // package variables lie below the heap
	for i := range blocks {
		b := &blocks[i]
		static = static && w.plan.isStatic(b.at)
		stored := b.stored()
		w.reserve(0)
		w.out = appendNumber(appendBool(appendNumber(appendNumber(w.out, b.unit.index), b.count), static), stored)
		w.field = b.field
		start := w.beginText()
		if b.unit.class.isScalar() {
			w.appendShared(unsafe.Slice((*byte)(b.at), uintptr(stored)*b.unit.size))
		} else {
			w.values(b.unit, b.at, stored)
		}
		w.endText(start)
	}
}

func (w *writer) entries(found foundMap) {
	s := found.shape
	m := reflect.NewAt(s.typ, unsafe.Pointer(&found.at)).Elem()
	key, value := reflect.New(s.key.typ).Elem(), reflect.New(s.elem.typ).Elem()
	keyAt, valueAt := key.Addr().UnsafePointer(), value.Addr().UnsafePointer()

	w.reserve(0)
	w.out = appendNumber(w.out, m.Len())
	start := w.beginText()
	for entry := m.MapRange(); entry.Next(); {
		key.SetIterKey(entry)
		value.SetIterValue(entry)
		w.reserve(0)
		w.field = found.field
		w.element(s.key, keyAt)
		w.element(s.elem, valueAt)
	}
	w.endText(start)
}

func (w *writer) values(s *shape, p unsafe.Pointer, n int) {
	if s.class.isScalar() || s.size == 0 {
		w.appendCopy(unsafe.Slice((*byte)(p), uintptr(n)*s.size)) // p may be the variable for a map's entries
		return
	}
	for i := range uintptr(n) {
		w.reserve(0)
		w.value(s, unsafe.Add(p, i*s.size))
	}
}

func (w *writer) value(s *shape, p unsafe.Pointer) {
	if s.order != unordered {
		w.noteContainer(s, p)
	}

	switch s.class {
	case asBool, asInt, asUint, asFloat, asComplex:
		w.out = append(w.out, unsafe.Slice((*byte)(p), s.size)...)
	case asString:
		text := *(*string)(p)
		w.out = appendNumber(w.out, len(text))
		w.appendShared(unsafe.Slice(unsafe.StringData(text), len(text)))
	case asArray:
		w.values(s.elem, p, s.length)
	case asStruct:
		w.fields(s, p)
	case asPointer:
		w.out = appendNumber(w.out, w.refer(s.elem, *(*unsafe.Pointer)(p), 1))
	case asSlice:
		h := (*sliceHeader)(p)
		if w.out = appendNumber(w.out, w.refer(s.elem, h.at, h.cap)); h.at != nil {
			w.out = appendNumber(appendNumber(w.out, h.len), h.cap)
		}
	case asMap:
		w.out = appendNumber(w.out, w.referToMap(s, *(*unsafe.Pointer)(p)))
	case asTime:
		w.time(s, (*time.Time)(p))
	case asOpaque:
		w.opaque(s, p)
	case asLock:
		w.out = appendBool(w.out, usedBytes(p, s.size) > 0)
	case asInterface:
		w.interfaceValue(s, p)
	default:
		w.marshal(s, p)
	}
}

func (w *writer) fields(s *shape, p unsafe.Pointer) {
	if s.packed {
		p = w.savedForm(p)
	}

	outer := w.field
	for i := range s.fields {
		f := &s.fields[i]
		if f.shape.size == 0 {
			continue
		}
		if !s.library {
			w.field = f
		}

		at := unsafe.Add(p, f.offset)
		if w.isReplaced(f, at) {
			w.out = appendNumber(w.out, w.presetNumber(f.shape.typ, at))
			continue
		}
		if f.replaceable {
			w.out = append(w.out, 0)
		}
		w.value(f.shape, at)
	}
	w.field = outer
}

// timeWords is the layout of a time.Time.
type timeWords struct {
	wall, ext uint64
	location  *time.Location
}

func (w *writer) time(s *shape, t *time.Time) {
	const hasMonotonic = 1 << 63
	if words := (*timeWords)(unsafe.Pointer(t)); words.wall&hasMonotonic != 0 {
		w.out = appendHash(binary.LittleEndian.AppendUint32(appendHash(w.out, words.wall), monotonic), words.ext)
	} else {
		w.out = binary.LittleEndian.AppendUint32(appendHash(w.out, uint64(t.Unix())), uint32(t.Nanosecond()))
	}
	w.out = appendNumber(w.out, w.refer(s.elem.elem, unsafe.Pointer(t.Location()), 1))
}

func (w *writer) marshal(s *shape, p unsafe.Pointer) {
	if s.size == 0 {
		return
	}

	v := reflect.NewAt(s.typ, p)
	if w.out = appendBool(w.out, usedBytes(p, s.size) > 0); w.out[len(w.out)-1] == 0 {
		return
	}

	data, err := marshalers[s.class-asBinary].marshal(v.Interface())
	if err != nil {
		fail("%s: %v: %w", w.field.label, s, MarshalerError{err})
	}
	w.out = appendNumber(w.out, len(data))
	w.appendCopy(data)

	switch {
	case s.verified && !roundTrips(s, v, data):
		s.verified = false
		w.lossy = append(w.lossy, w.plan.nameOf(s.typ))
	case !s.library:
		w.noteReferences(s, v.Elem())
		w.noteHooked(s, v.Elem(), data)
	}
}

// noteReferences removes the references that are nil in v from those of its type.
func (w *writer) noteReferences(s *shape, v reflect.Value) {
	paths, seen := w.ties.references[s.index]
	if !seen {
		w.ties.references[s.index] = w.plan.setReferences(v, nil)
		return
	}
	w.ties.references[s.index] = slices.DeleteFunc(paths, func(path []string) bool { return nilReference(v, path) != nil })
}
