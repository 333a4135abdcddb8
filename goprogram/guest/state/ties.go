package state

import (
	"encoding/binary"
	"math"
	"slices"
)

// ties is the part of a saved state that relates it to the initialization of its program. Version 1 has none.
type ties struct {
	build, initializer string // as in Config
	variables          []savedVariable
	paths              []savedPath
	matches            []match
	presets            []savedPreset
	notes              []blockNote
	// references has the result of setReferences for the user's marshaled types, by the index of the shape.
	references map[int][][]string
	byFields   []string // as in plan
	annex      annex
}

type savedVariable struct {
	name, definition string
	sum              looseSum
}

// savedPath leads to a node of the graph. parent is 1 + the index of an earlier path, or 0 for the graph's top.
type savedPath struct {
	parent int
	step   uint64
}

// match says that a saved block or map is an object that existed when initialization ended.
type match struct {
	isMap bool
	index int // of the block or map
	path  int // 1 + an index of paths, or 0 if the object has changed although it existed before New
	first int // the index of the block's first element in the object

	// For an object that existed before New, sum is its ordered sum, and variable its owner, if that is known.
	beforeNew bool
	sum       uint64
	variable  string
}

// savedPreset stands for the values of a field that cannot be saved.
type savedPreset struct {
	label, typ string
	// obstacle says why no value can stand for the saved one. If it is not empty, the other fields are zero, except
	// the code of a function that is saved by its name.
	obstacle string

	path int  // 1 + an index of paths
	own  bool // the field is in the state's own struct, and still has its first value
	code string
	sum  looseSum

	// A marker has only typ and these. Version 2 has no markers.
	marker   markerKind
	contents *shape // of a channel or a sync.Map

	// Load sets the rest. isSuspect is set if the old version could not see changes of the value.
	isSuspect  bool
	conversion *conversion    // the last one of contents
	function   *namedFunction // of the new version, if the preset is a top-level function
}

// blockNote has rare facts about a block.
type blockNote struct {
	index int
	// partial is the label of the field that reaches the block, if that is only the beginning of its object.
	partial string
	code    uint64 // the result of skippedCode
}

func appendList[T any](b []byte, list []T, appendOne func([]byte, T) []byte) []byte {
	b = appendNumber(b, len(list))
	for _, element := range list {
		b = appendOne(b, element)
	}
	return b
}

func readList[T any](r *reader, readOne func() T) (list []T) {
	for range r.count() {
		list = append(list, readOne())
	}
	return list
}

func appendHash(b []byte, h uint64) []byte { return binary.LittleEndian.AppendUint64(b, h) }

func appendSum(b []byte, s looseSum) []byte { return appendHash(appendHash(b, s.typed), s.untyped) }

func (r *reader) hash() uint64 { return binary.LittleEndian.Uint64(r.take(8)) }

func (r *reader) sum() looseSum { return looseSum{typed: r.hash(), untyped: r.hash()} }

// append appends the saved form of t, for a state with the given number of shapes.
func (t *ties) append(b []byte, shapes int) []byte {
	b = appendText(appendText(b, t.build), t.initializer)
	b = appendList(b, t.variables, func(b []byte, v savedVariable) []byte {
		return appendSum(appendText(appendText(b, v.name), v.definition), v.sum)
	})
	b = appendList(b, t.paths, func(b []byte, p savedPath) []byte {
		return appendHash(appendNumber(b, p.parent), p.step)
	})
	b = appendList(b, t.matches, func(b []byte, m match) []byte {
		b = appendNumber(appendNumber(appendNumber(appendBool(b, m.isMap), m.index), m.path), m.first)
		return appendText(appendHash(appendBool(b, m.beforeNew), m.sum), m.variable)
	})
	b = appendList(b, t.presets, func(b []byte, p savedPreset) []byte {
		b = appendText(appendText(appendText(b, p.label), p.typ), p.obstacle)
		return appendSum(appendText(appendBool(appendNumber(b, p.path), p.own), p.code), p.sum)
	})
	b = appendList(b, t.notes, func(b []byte, n blockNote) []byte {
		return appendHash(appendText(appendNumber(b, n.index), n.partial), n.code)
	})
	for i := range shapes {
		b = appendList(b, t.references[i], func(b []byte, path []string) []byte {
			return appendList(b, path, appendText)
		})
	}
	b = appendList(b, append(slices.Clip(t.byFields), t.annex.String()), appendText)

	if !t.hasMarkers() {
		return b
	}
	for _, p := range t.presets {
		if b = append(b, byte(p.marker)); p.contents != nil {
			b = appendNumber(b, p.contents.index)
		}
	}
	return b
}

func (t *ties) hasMarkers() bool {
	return slices.ContainsFunc(t.presets, func(p savedPreset) bool { return p.marker != noMarker })
}

// readTies reads what ties.append wrote, and validates its indexes.
func (l *loader) readTies() (t ties) {
	r := &l.reader
	t.build = r.string()
	t.initializer = r.string()
	t.variables = readList(r, func() savedVariable {
		return savedVariable{name: r.string(), definition: r.string(), sum: r.sum()}
	})
	for i := range r.count() {
		t.paths = append(t.paths, savedPath{parent: r.below(i + 1), step: r.hash()})
	}

	t.matches = readList(r, func() match {
		m := match{isMap: r.bool(), index: r.below(math.MaxInt), path: r.below(len(t.paths) + 1),
			first: r.below(maxMemory), beforeNew: r.bool(), sum: r.hash(), variable: r.string()}
		check(m.isMap && m.index < len(l.maps) || !m.isMap && m.index < len(l.blocks))
		return m
	})
	t.presets = readList(r, func() savedPreset {
		return savedPreset{label: r.string(), typ: r.string(), obstacle: r.string(), path: r.below(len(t.paths) + 1),
			own: r.bool(), code: r.string(), sum: r.sum()}
	})
	t.notes = readList(r, func() blockNote {
		return blockNote{index: r.below(len(l.blocks)), partial: r.string(), code: r.hash()}
	})

	t.references = map[int][][]string{}
	for i := range l.saved {
		t.references[i] = readList(r, func() []string { return readList(r, r.string) })
	}
	t.byFields = readList(r, r.string)
	t.cutAnnex()

	for i := 0; i < len(t.presets) && r.version > plainVersion; i++ {
		p := &t.presets[i]
		if p.marker = markerKind(r.below(int(markerKinds))); p.marker == channelMarker || p.marker == syncMapMarker {
			p.contents = &l.saved[r.below(len(l.saved))]
			check(p.contents.class != asDynamic && (p.marker == channelMarker || p.contents.class == asInterface))
		}
	}
	return t
}
