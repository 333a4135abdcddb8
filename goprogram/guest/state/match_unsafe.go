package state

import (
	"reflect"
	"slices"
	"sort"
	"unsafe"
)

// This file compares the saved objects with the baseline. It finds those that Load can fill in place, and all that
// an upgrade would damage although it is not saved.

type presetUse struct {
	node     *node // nil if the value is no preset
	label    string
	typ      reflect.Type
	unmoved  bool
	function *namedFunction // nil unless the value is saved by its name
}

// presetNumber returns the number that stands for the value at p, which is not zero and cannot be saved.
func (w *writer) presetNumber(t reflect.Type, p unsafe.Pointer) int {
	n, unmoved := w.graph.presets.find(t, p)
	use := presetUse{node: n, label: w.field.label, typ: t, unmoved: unmoved}
	if n == nil {
		use.function = w.functionAt(t, p)
	}
	if number := w.presetNumbers[use]; number > 0 {
		return number
	}

	saved := savedPreset{label: use.label, typ: t.String(), obstacle: "which cannot be saved"}
	if f := use.function; f != nil {
		saved.code = f.Name + nameEnd + f.Hash
	}
	if n != nil {
		if code, ok := w.plan.codeOf(t, p); ok {
			saved = savedPreset{label: use.label, typ: t.String(), own: unmoved && n.preset.own, code: code}
		}
	}
	value := reflect.New(t).Elem()
	value.Set(reflect.NewAt(t, p).Elem())
	w.presetNumbers[use] = w.addPreset(saved, use, value)
	return w.presetNumbers[use]
}

// addPreset adds a preset or a marker, and returns its number.
func (w *writer) addPreset(saved savedPreset, use presetUse, value reflect.Value) int {
	w.ties.presets = append(w.ties.presets, saved)
	w.ties.annex.digests = append(w.ties.annex.digests, 0)
	w.presetUses = append(w.presetUses, use)
	w.presetValues = append(w.presetValues, value)
	return len(w.presetUses)
}

// isIntact reports whether the value at p is a preset whose own data is unchanged. It is asked of the values that can
// otherwise be saved part by part.
func (w *writer) isIntact(t reflect.Type, p unsafe.Pointer) bool {
	if w.whole {
		return false
	}
	start, _ := w.graph.presets.find(t, p)
	if start == nil {
		return false
	}

	if preset := start.preset; !preset.judged {
		preset.judged = true
		preset.intact = true
		for n := range w.graph.reach(start, w.graph.isSavedState) {
			if w.graph.hasChanged(n) {
				preset.intact = false
				break
			}
		}
		preset.shares = preset.intact && w.graph.reachesSavedState(start)
	}

	// A probe looks for the saved objects that a hook reaches.
	return start.preset.intact && !(start.preset.shares && w.plan.purpose == probing)
}

// pathTo returns the number of the path to a node.
func (w *writer) pathTo(n *node) int {
	var missing []*node
	for at := n; at != w.graph.top && w.pathNumbers[at] == 0; at = at.parent {
		missing = append(missing, at)
	}
	for _, m := range slices.Backward(missing) {
		w.ties.paths = append(w.ties.paths, savedPath{parent: w.pathNumbers[m.parent], step: m.step})
		w.pathNumbers[m] = len(w.ties.paths)
	}
	return w.pathNumbers[n]
}

// matcher finds the baseline's objects among the saved ones.
type matcher struct {
	*writer
	blocks  []span
	matched map[int]*node            // by the index of a block
	maps    map[unsafe.Pointer]*node // the matched ones
}

// tie completes w.ties, and returns the losses of package variables.
func (w *writer) tie(start *Baseline, blocks []span) []loss {
	m := &matcher{writer: w, blocks: blocks, matched: map[int]*node{}, maps: map[unsafe.Pointer]*node{}}
	objects := indexOf(w.graph.nodes, func(n *node) bool { return n.kind != untypedNode })
	for i := range blocks {
		m.matchBlock(i, objects)
		m.noteBlock(i)
	}
	for i, saved := range w.maps {
		for n := range objects.overlapping(uintptr(saved.at), uintptr(saved.at)+1) {
			isSame := n.kind == channelNode || n.kind == mapNode && sameLayout(n.layout.typ, saved.shape.typ)
			if n.at == saved.at && isSame {
				m.maps[n.at] = n
				m.addMatch(match{isMap: true, index: i}, n)
				break
			}
		}
	}

	m.judgePresets(start)
	return m.judgeVariables(start)
}

// judgePresets completes the presets, and their parts of the annex.
func (m *matcher) judgePresets(start *Baseline) {
	var closures *digester
	apart := make([]reflect.Value, len(m.presetUses))
	for i, use := range m.presetUses {
		saved, value := &m.ties.presets[i], m.presetValues[i]
		if saved.obstacle != "" || saved.marker != noMarker {
			continue
		}

		switch m.judgePreset(saved, use.node); {
		case saved.obstacle != "":
		case isClosure(value):
			if closures == nil {
				closures = newDigester(m.graph, m.isKept)
			}
			m.ties.annex.digests[i] = closures.closureDigest(value)
		case m.graph.canSaveApart(use.node):
			apart[i] = value
		}
	}
	m.ties.annex.apart = saveApart(start, m.plan.byFields, apart)
}

// matchBlock looks for the object that contains a block, and has elements of its type.
func (m *matcher) matchBlock(index int, objects nodeIndex) {
	b := &m.blocks[index]
	for n := range objects.overlapping(b.start(), b.end()) {
		contains := n.kind == arrayNode && n.start() <= b.start() && b.end() <= n.end()
		if contains && sameLayout(n.layout.typ, b.unit.typ) && (b.start()-n.start())%b.unit.size == 0 {
			m.matched[index] = n
			m.addMatch(match{index: index, first: int((b.start() - n.start()) / b.unit.size)}, n)
			return
		}
	}
}

func (m *matcher) addMatch(found match, n *node) {
	if n.permanent {
		return
	}
	found.path = m.pathTo(n)
	found.beforeNew = n.existedBeforeNew()
	if n.variable != nil {
		found.variable = n.variable.Name
	}

	// The next version's variable can stand for the object only if both are as their initializers made them.
	if found.beforeNew {
		for part := range m.graph.reach(n, m.graph.isSavedState) {
			if m.graph.hasChanged(part) && !part.hidden {
				found.path = 0
				break
			}
		}
	}
	if found.beforeNew && found.path > 0 {
		found.sum = m.graph.orderedSumOf(n)
	}
	m.ties.matches = append(m.ties.matches, found)
}

// noteBlock adds a blockNote if the block needs one.
func (m *matcher) noteBlock(index int) {
	b := &m.blocks[index]
	if b.count != 1 {
		return
	}
	note := blockNote{index: index}
	if len(b.unit.skipped) > 0 && m.matched[index] == nil {
		note.code = m.plan.skippedCode(b.unit, b.at, 1)
	}

	// A library may cast a pointer to a struct into a pointer to its header. The allocator adds a header word and
	// rounds sizes up, by less than a quarter.
	if heap := m.plan.Heap; heap != nil && b.unit.private && b.unit.class == asStruct {
		base, size := heap.Object(b.at)
		if uintptr(b.at)-uintptr(base) <= wordSize && size > b.unit.size+b.unit.size/4+2*wordSize {
			note.partial = b.field.label
		}
	}
	if note.code != 0 || note.partial != "" {
		m.ties.notes = append(m.ties.notes, note)
	}
}

// savedAs returns the field through which some of the object n is saved, or nil. inPlace reports whether the saved
// part will be the same object after the upgrade, and whole whether that part is all of n.
func (m *matcher) savedAs(n *node) (through *field, inPlace, whole bool) {
	switch {
	case n.at == nil || n.kind == presetNode || n.layout == anchor:
		return nil, false, false
	case n.kind == mapNode && m.syncMaps[n.at]: // it is saved with the struct that it lies in
	case n.kind == mapNode || n.kind == channelNode:
		if i := m.mapIndex[n.at]; i > 0 {
			return m.writer.maps[i-1].field, m.maps[n.at] != nil, true
		}
		return nil, false, false
	}

	inPlace = true
	i := sort.Search(len(m.blocks), func(i int) bool { return m.blocks[i].end() > n.start() })
	for ; i < len(m.blocks) && m.blocks[i].start() < n.end(); i++ {
		b := &m.blocks[i]
		if m.matched[i] == nil && hasIdentity(b.unit) {
			return b.field, false, false
		}
		through = b.field
		whole = m.matched[i] != nil && b.start() <= n.start() && n.end() <= b.end()
	}
	return through, inPlace, whole
}

// isKept reports whether Load gives an object of New its present contents.
func (m *matcher) isKept(n *node) bool {
	_, inPlace, whole := m.savedAs(n)
	return n.permanent || inPlace && whole && !n.existedBeforeNew()
}

// damage returns what an upgrade would do to the objects that start reaches, other than through those for which stop
// is true. ok is false if it does no harm.
func (m *matcher) damage(start *node, stop func(*node) bool) (l loss, ok bool) {
	for n := range m.graph.reach(start, stop) {
		through, inPlace, _ := m.savedAs(n)
		switch {
		case n.hidden:
			return loss{kind: hidden}, true
		case m.graph.hasChanged(n):
			return loss{kind: changed}, true
		case n.unstable:
			l = loss{kind: unstable}
			ok = true
		case through != nil && !inPlace:
			l = loss{kind: shared, detail: through.label}
			ok = true
		}
	}
	return l, ok
}

// presetObstacles completes the sentence "FIELD holds a TYPE, …" for each result of damage.
var presetObstacles = map[lossKind]string{
	changed:  "which cannot be saved, and whose data has changed since New",
	hidden:   "which cannot be saved, and whose data may have changed since New",
	shared:   "which cannot be saved, and shares data with another field",
	unstable: "which cannot be saved, and would work differently in another instance",
}

func (m *matcher) judgePreset(saved *savedPreset, start *node) {
	// The objects of package variables are judged with those.
	if l, harmed := m.damage(start, func(n *node) bool { return n.variable != nil || m.isKept(n) }); harmed {
		*saved = savedPreset{label: saved.label, typ: saved.typ, obstacle: presetObstacles[l.kind]}
		return
	}
	saved.path = m.pathTo(start)
	saved.sum = m.graph.looseSumOf(start)
}

func (m *matcher) judgeVariables(start *Baseline) (losses []loss) {
	for i, v := range m.plan.Variables {
		n := m.graph.variables[i]
		if n == nil || v.Ignored {
			continue
		}

		if l, harmed := m.damage(n, m.isKept); harmed {
			l.name = v.Name
			losses = append(losses, l)
		}
		if isCounter(&v) {
			m.ties.annex.counters = append(m.ties.annex.counters, savedCounter{name: v.Name, value: *v.Pointer.(*uint64)})
		}
		m.ties.variables = append(m.ties.variables, savedVariable{name: v.Name, definition: v.Definition,
			sum: start.initial[i]})
	}
	return losses
}

// hasIdentity reports whether a pointer to s is more than a way to pass a library's value, as a *big.Int is.
func hasIdentity(s *shape) bool {
	return s.size > 0 && !(s.private && s.class.isMarshaled()) && s.typ != locationType
}
