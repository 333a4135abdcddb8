package state

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// This file finds the counterparts of the old version's initial objects and presets in the running program. All of it
// but loadPreset runs before Load writes to memory.

// counterpart is the object of the running program that stands for a saved block or map.
type counterpart struct {
	match
	node *node // nil if there is none
}

// followPaths returns the node for each number of a path, or nil.
func (l *loader) followPaths() []*node {
	nodes := []*node{l.start.graph.top}
	children := map[*node]map[uint64]*node{}
	for _, path := range l.ties.paths {
		parent := nodes[path.parent]
		if parent != nil && children[parent] == nil {
			children[parent] = childrenOf(parent)
		}
		nodes = append(nodes, children[parent][path.step])
	}
	nodes[0] = nil
	return nodes
}

// childrenOf returns the targets of the edges of n by their steps. The entries of a map whose keys differ only in
// their addresses have equal steps, and no target.
func childrenOf(n *node) map[uint64]*node {
	children := map[uint64]*node{}
	for _, e := range n.edges {
		if _, ambiguous := children[e.step]; ambiguous {
			e.to = nil
		}
		children[e.step] = e.to
	}
	return children
}

// differs reports whether two loose sums show that initialization is nondeterministic, given that its source code is
// the same in both versions.
func (l *loader) differs(old, now looseSum) bool {
	if !bytes.Equal(l.argument, l.start.argument) || now.retyped && !l.ties.annex.present {
		return false
	}
	return old.typed != now.typed || old.untyped != now.untyped && l.ties.build == l.config.Build
}

// isRandom reports whether a field or variable has other data in the new version, and the source shows that it may
// come from the time or from randomness. Untyped memory of two builds is hardly ever equal.
func (l *loader) isRandom(name string, old, now looseSum) bool {
	inClosure, isRandom := l.config.Random[l.currentLabel(name)]
	return isRandom && (old.typed != now.typed || inClosure && old.untyped != now.untyped)
}

// seesOtherArgs reports whether one of the packages reads os.Args, which is empty in modules up to release 0.6.0. Other
// data is then no sign of randomness, as after an edit.
func (l *loader) seesOtherArgs(packages []string) bool {
	reads := func(path string) bool { return slices.Contains(l.config.ArgReaders, path) }
	return !l.ties.annex.scoped && slices.ContainsFunc(packages, reads)
}

// unstableVariables returns the package variables that initialization sets from the time or from randomness.
func (l *loader) unstableVariables() (losses []loss) {
	byName := map[string]int{}
	for i, v := range l.config.Variables {
		if !v.Ignored {
			byName[v.Name] = i
		}
	}
	for _, old := range l.ties.variables {
		i, exists := byName[old.name]
		if !exists {
			continue
		}

		now := l.start.initial[i]
		v := &l.config.Variables[i]
		packages := l.config.Packages
		if v.Library {
			path, _ := splitName(v.Name)
			packages = []string{path}
		}

		// Two releases may choose differently between the hash of a declaration and that of all initialization.
		isSameDefinition := old.definition == v.Definition || old.definition == l.config.Initializer ||
			v.Definition == l.ties.initializer
		isSameCode := isSameDefinition && !l.seesOtherArgs(packages)
		if isSameCode && l.differs(old.sum, now) || l.isRandom(old.name, old.sum, now) {
			losses = append(losses, loss{kind: unstable, name: old.name})
		}
	}
	return losses
}

// carryCounters lets the libraries' counters go on from their saved values, and returns the other losses.
func (l *loader) carryCounters(losses []loss) []loss {
	for _, saved := range l.ties.annex.counters {
		for _, v := range l.config.Variables {
			if v.Name == saved.name && isCounter(&v) {
				counter := v.Pointer.(*uint64)
				*counter = max(*counter, saved.value)
				losses = slices.DeleteFunc(losses, func(l loss) bool { return l.kind == changed && l.name == v.Name })
			}
		}
	}
	return losses
}

// findCounterparts sets the counterparts of the saved blocks and maps.
func (l *loader) findCounterparts(nodes []*node) {
	g := l.start.graph
	var filled []*counterpart
	for _, m := range l.ties.matches {
		c := &counterpart{match: m, node: nodes[m.path]}
		if m.isMap {
			l.maps[m.index].counterpart = c
		} else {
			l.blocks[m.index].counterpart = c
		}

		n := c.node
		switch {
		case n == nil:
		case n.permanent || n.existedBeforeNew() != m.beforeNew:
			c.node = nil
		case m.isMap && n.kind != mapNode && n.kind != channelNode || !m.isMap && n.kind != arrayNode:
			c.node = nil
		case !m.beforeNew:
			filled = append(filled, c)
		case g.orderedSumOf(n) != m.sum:
			c.node = nil // the variable has another value now, and the state keeps the old one
		}
	}

	// Objects that were apart must stay apart, even if the new version's New shares them.
	start := func(c *counterpart) uintptr { return uintptr(c.memory()) }
	slices.SortFunc(filled, func(a, b *counterpart) int { return cmp.Compare(start(a), start(b)) })
	end := uintptr(0)
	for _, c := range filled {
		if start(c) < end {
			c.node = nil
			continue
		}

		end = start(c) + 1
		if !c.isMap {
			end = start(c) + uintptr(l.blocks[c.index].count)*c.node.layout.size
		}
		l.reserved[c.node.at] = true
	}
}

// memory returns the address of the counterpart's first element, which may lie beyond a shorter object.
func (c *counterpart) memory() unsafe.Pointer {
	if c.isMap {
		return c.node.at
	}
	return unsafe.Add(c.node.at, uintptr(min(c.first, c.node.count-1))*c.node.layout.size)
}

// fits reports whether the counterpart can hold n values of the type t, or is a map of that type.
func (c *counterpart) fits(t reflect.Type, n int) bool {
	if c == nil || c.node == nil {
		return false
	}
	return sameLayout(c.node.layout.typ, t) && (c.isMap || c.first+n <= c.node.count)
}

// findPresets sets l.presets, and returns the fields that hold values for which nothing can stand.
func (l *loader) findPresets(nodes []*node) (lost []string) {
	for i := range l.ties.presets {
		saved := &l.ties.presets[i]
		n := nodes[saved.path]
		if n != nil && n.kind != presetNode {
			n = nil
		}
		l.presets = append(l.presets, n)

		switch {
		case saved.isNamedFunction():
			l.findFunction(saved)
		case saved.obstacle == "" && saved.marker == noMarker:
			saved.isSuspect = l.isUnwatchedSyncMap(saved)
			saved.obstacle = l.presetObstacle(i)
			if saved.obstacle != "" {
				l.findMovedFunction(saved)
			}
		}
		if saved.obstacle != "" {
			lost = append(lost, saved.label)
		}
	}
	return lost
}

// isUnwatchedSyncMap reports whether a preset is a sync.Map in the state's own struct that an earlier release has
// saved. That took it for unchanged, whatever it held.
func (l *loader) isUnwatchedSyncMap(saved *savedPreset) bool {
	if l.ties.annex.present || saved.typ != syncMapType.String() || saved.path == 0 {
		return false
	}
	parent := l.ties.paths[saved.path-1].parent
	return parent > 0 && l.ties.paths[parent-1] == savedPath{}
}

// presetObstacle returns why the new version's preset cannot stand for the saved one with this index, or "".
func (l *loader) presetObstacle(index int) string {
	saved, n := &l.ties.presets[index], l.presets[index]
	if saved.isSuspect {
		return "whose entries, if it has any, the release that built the old module does not save"
	}
	if n == nil && saved.own {
		return ""
	}
	if n == nil {
		return "which cannot be saved, and which the new version's New does not set in the same place"
	}

	value := reflect.NewAt(n.layout.typ, n.at).Elem()
	if l.isSameClosure(index, value) || l.isUnusedMetric(n, saved.label) {
		return ""
	}

	sum := l.start.graph.looseSumOf(n)
	isSameCode := l.ties.initializer == l.config.Initializer && !l.seesOtherArgs(l.config.Packages)
	switch {
	case isSameCode && l.differs(saved.sum, sum) || l.isRandom(saved.label, saved.sum, sum):
		return "which cannot be saved, and which New builds from the time or from randomness"
	case saved.own:
		return ""
	case saved.typ == schemaType && saved.sum.typed != sum.typed:
		return "which differs in the new version"
	}

	code, _ := l.config.codeOf(n.layout.typ, n.at)
	if code != saved.code || isClosure(value) && !bytes.Equal(l.argument, l.start.argument) {
		return "which cannot be saved, and which may behave differently in the new version: its code, a name in it, " +
			"or what it has captured may have changed"
	}
	return ""
}

// isSameClosure reports whether value has the code and the data of the saved preset with this index.
func (l *loader) isSameClosure(index int, value reflect.Value) bool {
	digests := l.ties.annex.digests
	if len(digests) == 0 || digests[index] == 0 || !isClosure(value) {
		return false
	}
	if l.closures == nil { // the old version has checked that the objects are kept
		l.closures = newDigester(l.start.graph, func(*node) bool { return true })
	}
	return l.closures.closureDigest(value) == digests[index]
}

// loadPreset stores the preset with the given number, which is not 0, at p.
func (l *loader) loadPreset(number int, t reflect.Type, p unsafe.Pointer) {
	switch saved := &l.ties.presets[number-1]; {
	case saved.marker != noMarker:
		l.loadMarked(saved, t, p)
	case l.loadFunction(saved, t, p):
	case l.standIns != nil:
		l.loadStandIn(number, t, p)
	case saved.obstacle != "":
		// A migration can read a container without its functions.
		isNestedPreset := saved.path > 0 && !saved.own
		inContainer := saved.function != nil || l.library != nil || l.origin == allocated || isNestedPreset
		switch kind := t.Kind(); {
		case kind == reflect.Func && inContainer, saved.typ == schemaType:
			l.needsMigration()
		case !saved.isUntouched() && (kind == reflect.UnsafePointer || kind == reflect.Uintptr):
			l.migrated[l.top] = false // the data behind it was not saved
		}
		l.refuseLost(l.beingRead(saved.label), "%s holds %s, %s", withArticle(saved.typ), saved.obstacle)
	case saved.own: // the field has New's value already
	case l.presets[number-1] == nil || saved.function != nil || !l.presets[number-1].valueAs(t).IsValid():
		l.refuseSaved(l.beingRead(saved.label), "%s holds %s, which has another type in the new version",
			withArticle(saved.typ))
	default:
		reflect.NewAt(t, p).Elem().Set(l.presets[number-1].valueAs(t))
	}
}

// valueAs returns the value of the preset n for a variable of the type t, or the zero Value if it does not fit.
func (n *node) valueAs(t reflect.Type) reflect.Value {
	switch {
	case sameLayout(n.layout.typ, t):
		return reflect.NewAt(t, n.at).Elem()
	case n.layout.typ == errorType && t == anyType: // see sentinelIn
		return reflect.NewAt(errorType, n.at).Elem()
	}
	return reflect.Value{}
}

func withArticle(typeName string) string {
	if strings.IndexAny(typeName, "aeio") == 0 {
		return "an " + typeName
	}
	return "a " + typeName
}
