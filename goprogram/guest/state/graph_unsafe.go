package state

import (
	"reflect"
	"slices"
	"sync"
	"time"
	"unsafe"
)

// maxStateNodes limits the graph's part for the result of New. The objects beyond it are treated as if a method had
// created them.
const maxStateNodes = 100_000

// graph has the objects that the state and the package variables reach when initialization has ended. The path to an
// object identifies its counterpart in the next version.
type graph struct {
	config *Config
	top    *node // has an edge to root, and to each variable
	root   *node
	nodes  []*node
	// variables has the node of each of Config.Variables, or nil if it is empty.
	variables []*node

	presets      presetIndex
	skipped      []skippedValue
	dynamicTypes []reflect.Type // in the interfaces of the state
	incomplete   bool           // maxStateNodes was reached
	slogLengths  map[slogLength]bool
	renamed      []renamedEdge

	layouts map[reflect.Type]*layout
	known   map[nodeKey]*node
	visited int              // the number of nodes that have their edges
	untyped []untypedPointer // not yet followed
	visits  int              // the number of traversals

	inState   bool // the result of New is being visited
	inLibrary bool // a library's variable is being visited
}

type nodeKey struct {
	at     unsafe.Pointer
	layout *layout
	count  int
	kind   nodeKind
}

// position is a place in an object.
type position struct {
	node *node
	step uint64
	// trail is nil unless a renamed field leads there.
	trail *trail
	// copied is set if the value there has no address of its own, as in a map or an interface.
	copied bool
}

func (p position) then(step uint64) position {
	p.step = mix(p.step, step)
	if p.trail != nil {
		p.trail = &trail{before: p.trail, step: step}
	}
	return p
}

func (p position) inCopy() position {
	p.copied = true
	return p
}

type untypedPointer struct {
	from position
	to   unsafe.Pointer
}

// newGraph returns the graph of the pointer root, unless it is nil, and of the package variables.
func newGraph(c *Config, root any, layouts map[reflect.Type]*layout) *graph {
	g := &graph{config: c, top: &node{kind: presetNode}, layouts: layouts, known: map[nodeKey]*node{},
		slogLengths: map[slogLength]bool{}}
	if root != nil {
		g.inState = true
		g.root = g.array(position{node: g.top}, reflect.ValueOf(root).UnsafePointer(),
			g.layoutOf(reflect.TypeOf(root).Elem()), 1)
		g.visitQueued()
		g.inState = false
	}

	for _, v := range c.Variables {
		g.inLibrary = v.Library
		at := position{node: g.top, step: mixString(1, v.Name)}
		if v.Library {
			at = at.then(1) // an exported variable may be listed again, with its real type
		}
		pointer := reflect.ValueOf(v.Pointer)
		g.variables = append(g.variables, g.array(at, pointer.UnsafePointer(), g.layoutOf(pointer.Type().Elem()), 1))
		g.visitQueued()
	}
	g.followUntyped()
	return g
}

// link adds an edge to the node with the given key, which it creates and queues if it is new. It returns nil if the
// graph is full.
func (g *graph) link(from position, key nodeKey) *node {
	n := g.known[key]
	if n == nil {
		if g.inState && len(g.nodes) >= maxStateNodes {
			from.node.hidden = true
			g.incomplete = true
			return nil
		}
		n = &node{kind: key.kind, at: key.at, layout: key.layout, count: key.count, parent: from.node, step: from.step,
			static: key.kind != presetNode && g.config.isStatic(key.at)}
		g.known[key] = n
		g.nodes = append(g.nodes, n)
	}
	g.addEdge(from, n)
	return n
}

func (g *graph) addEdge(from position, to *node) {
	if from.trail != nil {
		g.renamed = append(g.renamed, renamedEdge{from: from.node, index: len(from.node.edges), trail: from.trail})
	}
	from.node.edges = append(from.node.edges, edge{step: from.step, to: to})
}

// array adds an edge to n values at p. It returns nil if they cover no memory.
func (g *graph) array(from position, p unsafe.Pointer, l *layout, n int) *node {
	// Saved states refer to these two by name, and Local changes on its first use.
	isWellKnown := p == unsafe.Pointer(time.UTC) || p == unsafe.Pointer(time.Local)
	if p == nil || n == 0 || l.size == 0 || isWellKnown {
		return nil
	}
	unit, units := l.unit()
	return g.link(from, nodeKey{kind: arrayNode, at: p, layout: unit, count: n * units})
}

// visitQueued adds the edges of the new nodes, breadth first.
func (g *graph) visitQueued() {
	for ; g.visited < len(g.nodes); g.visited++ {
		g.addEdges(g.nodes[g.visited])
	}
}

func (g *graph) addEdges(n *node) {
	at := position{node: n}
	switch n.kind {
	case arrayNode:
		if n.parent == g.top && n != g.root && !g.inLibrary && n.count == 1 && g.config.isReplaceable(n.layout.typ) {
			g.addPreset(at.then(0), n.layout, n.at)
			return
		}
		g.values(at, n.layout, n.at, n.count)
	case mapNode:
		keys := hasher{graph: g, mode: ordered}
		for key, value := range g.entries(n) {
			entry := at.then(keys.value(0, key.layout, key.at)).inCopy()
			g.value(entry.then(0), key.layout, key.at)
			g.value(entry.then(1), value.layout, value.at)
		}
	case channelNode:
		c := (*channel)(n.at)
		g.values(at.inCopy(), n.layout.elem, c.buffer, c.capacity) // the runtime clears the free slots
	case presetNode:
		g.parts(at.inCopy(), n.layout, n.at)
	}
}

func (g *graph) values(at position, l *layout, p unsafe.Pointer, n int) {
	if l.flat || l.size == 0 {
		return
	}
	for i := range l.used(p, n) {
		g.value(at.then(uint64(i)), l, unsafe.Add(p, i*l.size))
	}
}

// used returns how many of the n values at p remain without the trailing zeros.
func (l *layout) used(p unsafe.Pointer, n int) uintptr {
	if l.untrimmed {
		return uintptr(n)
	}
	return (usedBytes(p, uintptr(n)*l.size) + l.size - 1) / l.size
}

// value adds the edges of the value at p.
func (g *graph) value(at position, l *layout, p unsafe.Pointer) {
	if l.typ == syncMapType {
		(*sync.Map)(p).Load(nil) // its first use changes its bits, which identify a preset
	}
	if l.preset && !g.inLibrary {
		g.addPreset(at, l, p)
	} else {
		g.parts(at, l, p)
	}
}

// parts is like value, but does not treat the value itself as a preset.
func (g *graph) parts(at position, l *layout, p unsafe.Pointer) {
	if l.unstable {
		at.node.unstable = true
	}

	switch l.kind {
	case reflect.Array:
		g.values(at, l.elem, p, l.typ.Len())
	case reflect.Struct:
		g.fields(at, l, p)
	case reflect.Pointer:
		g.array(at, *(*unsafe.Pointer)(p), l.elem, 1)
	case reflect.Slice:
		g.array(at, (*sliceHeader)(p).at, l.elem, (*sliceHeader)(p).cap)
	case reflect.Map:
		if m := *(*unsafe.Pointer)(p); m != nil {
			g.link(at, nodeKey{kind: mapNode, at: m, layout: l})
		}
	case reflect.Chan:
		if c := *(*unsafe.Pointer)(p); c != nil {
			g.link(at, nodeKey{kind: channelNode, at: c, layout: l})
		}
	case reflect.Interface:
		g.dynamicValue(at, l, p)
	case reflect.Func, reflect.UnsafePointer:
		if to := *(*unsafe.Pointer)(p); to != nil && !isReadOnly(to) {
			g.untyped = append(g.untyped, untypedPointer{from: at, to: to})
		}
	}
}

func (g *graph) fields(at position, l *layout, p unsafe.Pointer) {
	if l.typ == syncMapType {
		if at.node.kind == presetNode {
			p = at.node.preset.source // the node must outlive the preset's copy
		}
		g.link(at, nodeKey{kind: mapNode, at: p, layout: l})
		return
	}

	isState := at.node == g.root && l.typ == g.root.layout.typ && g.root.count == 1
	edges := len(at.node.edges)
	for i := range l.fields {
		f := &l.fields[i]
		fieldAt, field := at.inField(l, f), unsafe.Add(p, f.offset)
		known := len(g.nodes)
		switch {
		case f.flat:
		case f.skipped && g.inState:
			g.noteSkipped(fieldAt, l, f, typedValue{f.layout, field})
		case f.replaceable && !g.inLibrary:
			g.addPreset(fieldAt, f.layout, field)
		default:
			g.value(fieldAt, f.layout, field)
		}

		if isState && (f.preset || f.replaceable) && len(g.nodes) > known {
			g.nodes[known].preset.own = true
		}
	}

	if l.typ == slogValue.typ && len(at.node.edges) > edges {
		g.slogLengths[slogLength{first: at.node.edges[len(at.node.edges)-1].to, n: *(*uint64)(p)}] = true
	}
}

func (g *graph) dynamicValue(at position, l *layout, p unsafe.Pointer) {
	v := reflect.NewAt(l.typ, p).Elem().Elem()
	if !v.IsValid() {
		return
	}
	if g.inState && !slices.Contains(g.dynamicTypes, v.Type()) {
		g.dynamicTypes = append(g.dynamicTypes, v.Type())
	}

	// The bits of a preset identify it only while its box exists: the address may be used again.
	if at.node.kind == presetNode && at.step == 0 && v.Kind() != reflect.Pointer {
		g.array(at.then(0), (*[2]unsafe.Pointer)(p)[1], anchor, 1)
	}
	copied := g.copyOf(v)
	for i := range copied.layout.fields { // a struct in an interface moves with the interface
		if f := &copied.layout.fields[i]; f.skipped && g.inState {
			g.noteSkipped(at, copied.layout, f, typedValue{l, p})
		}
	}
	g.value(at.then(1).inCopy(), copied.layout, copied.at)
}

// followUntyped adds the edges of closures and unsafe pointers. It runs last, so that an object with a known type gets
// no second node.
func (g *graph) followUntyped() {
	heap := g.config.Heap
	typed := indexOf(g.nodes, func(n *node) bool { return n.kind != untypedNode && n.layout != anchor })
	for len(g.untyped) > 0 {
		u := g.untyped[0]
		g.untyped = g.untyped[1:]
		if n := typed.containing(uintptr(u.to)); n != nil {
			g.addEdge(u.from, n)
			continue
		}
		if heap == nil {
			u.from.node.hidden = true
			continue
		}

		base, size := heap.Object(u.to)
		known := len(g.nodes)
		if size == 0 {
			continue // a constant, or a variable of the standard library
		}
		if n := g.link(u.from, nodeKey{kind: untypedNode, at: base, count: int(size)}); len(g.nodes) > known {
			for i := uintptr(0); size == tinyBlock && i < size; i++ {
				if typed.containing(uintptr(base)+i) != nil {
					n.neighbors |= 1 << i
				}
			}
			for _, offset := range heap.Pointers(base, size) {
				if to := *(*unsafe.Pointer)(unsafe.Add(base, offset)); to != nil {
					g.untyped = append(g.untyped, untypedPointer{from: position{node: n, step: uint64(offset)}, to: to})
				}
			}
		}
	}
	g.visited = len(g.nodes)
}

// typedValue is the address of a value.
type typedValue struct {
	layout *layout
	at     unsafe.Pointer
}

func (g *graph) copyOf(v reflect.Value) typedValue {
	box := reflect.New(v.Type())
	box.Elem().Set(v)
	return typedValue{layout: g.layoutOf(v.Type()), at: box.UnsafePointer()}
}

// entries yields copies of the keys and values of a map, which are valid until the next entry.
func (g *graph) entries(n *node) func(yield func(key, value typedValue) bool) {
	return func(yield func(key, value typedValue) bool) {
		l := n.layout
		if l.typ == syncMapType { // its nodes are behind untyped pointers
			boxed := g.layoutOf(reflect.TypeFor[any]())
			(*sync.Map)(n.at).Range(func(key, value any) bool {
				// Libraries cache what reflection reports in such maps, and fill them again.
				if _, isType := key.(reflect.Type); isType && n.variable != nil && n.variable.Library {
					return true
				}
				return yield(typedValue{boxed, unsafe.Pointer(&key)}, typedValue{boxed, unsafe.Pointer(&value)})
			})
			return
		}

		key, value := reflect.New(l.key.typ), reflect.New(l.elem.typ)
		for entry := reflect.NewAt(l.typ, unsafe.Pointer(&n.at)).Elem().MapRange(); entry.Next(); {
			key.Elem().SetIterKey(entry)
			value.Elem().SetIterValue(entry)
			if !yield(typedValue{l.key, key.UnsafePointer()}, typedValue{l.elem, value.UnsafePointer()}) {
				return
			}
		}
	}
}
