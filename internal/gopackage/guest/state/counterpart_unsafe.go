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
	if !bytes.Equal(l.argument, l.start.argument) {
		return false
	}
	return old.typed != now.typed || old.untyped != now.untyped && l.ties.build == l.config.Build
}

// unstableVariables returns the package variables that the same code has initialized differently.
func (l *loader) unstableVariables() (losses []loss) {
	byName := map[string]int{}
	for i, v := range l.config.Variables {
		if !v.Ignored {
			byName[v.Name] = i
		}
	}
	for _, old := range l.ties.variables {
		i, exists := byName[old.name]
		if exists && l.config.Variables[i].Definition == old.definition && l.differs(old.sum, l.start.initial[i]) {
			losses = append(losses, loss{kind: unstable, name: old.name})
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
		case m.isMap && n.kind != mapNode || !m.isMap && n.kind != arrayNode:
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

		if saved.obstacle == "" {
			saved.obstacle = l.presetObstacle(saved, n)
		}
		if saved.obstacle != "" {
			lost = append(lost, saved.label)
		}
	}
	return lost
}

// presetObstacle returns why the preset n, which may be nil, cannot stand for a saved one, or "".
func (l *loader) presetObstacle(saved *savedPreset, n *node) string {
	if n != nil && l.ties.initializer == l.config.Initializer && l.differs(saved.sum, l.start.graph.looseSumOf(n)) {
		return "which cannot be saved, and which New builds from the time or from randomness"
	}
	if saved.own {
		return ""
	}

	if n == nil {
		return "which cannot be saved, and which the new version's New does not set in the same place"
	}
	hasData := n.layout.kind == reflect.Func && !isReadOnly(*(*unsafe.Pointer)(n.at))
	code, _ := l.config.codeOf(n.layout.typ, n.at)
	if code != saved.code || hasData && !bytes.Equal(l.argument, l.start.argument) {
		return "which cannot be saved, and which may behave differently in the new version"
	}
	return ""
}

// checkPreset fails if nothing can stand for the saved preset with the given number.
func (l *loader) checkPreset(number int) {
	if number == 0 {
		return
	}
	if saved := &l.ties.presets[number-1]; saved.obstacle != "" {
		fail("%s holds %s, %s. %s", saved.label, withArticle(saved.typ), saved.obstacle, discardAdvice(saved.label))
	}
}

// loadPreset stores the preset with the given number, which is not 0, at p.
func (l *loader) loadPreset(number int, t reflect.Type, p unsafe.Pointer) {
	l.checkPreset(number)
	saved, n := &l.ties.presets[number-1], l.presets[number-1]
	switch {
	case saved.own: // the field has New's value already
	case !sameLayout(n.layout.typ, t):
		fail("%s holds %s, which has another type in the new version. %s", saved.label, withArticle(saved.typ),
			discardAdvice(saved.label))
	default:
		reflect.NewAt(t, p).Elem().Set(reflect.NewAt(t, n.at).Elem())
	}
}

func withArticle(typeName string) string {
	if strings.IndexAny(typeName, "aeio") == 0 {
		return "an " + typeName
	}
	return "a " + typeName
}

func discardAdvice(label string) string {
	if label == rootField.label {
		return "Only MarshalBinary and UnmarshalBinary in the old version could have kept it"
	}
	return "To discard the field's data and keep the rest, write this line in the new version: //lockstep:drop " + label
}
