package state

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"unsafe"
	"weak"
)

// node is an object or a preset that existed when initialization ended.
type node struct {
	kind   nodeKind
	at     unsafe.Pointer // nil between upgrades, and once the object has been collected
	handle weak.Pointer[byte]
	layout *layout // of an array's elements; nil for untyped memory
	count  int     // of an array's elements, or of the bytes of untyped memory
	// neighbors has a bit for each byte of a tiny block of untyped memory that belongs to an object of known type.
	neighbors uint16

	// parent and step are the first edge that led to the node. They make up its path.
	parent *node
	step   uint64
	edges  []edge

	// variable is the package variable that reached the object before New ran, if any.
	variable *Variable
	static   bool // it lies outside the heap
	// permanent is set for the result of New and its parts, which Load always fills in place.
	permanent bool
	plain     bool // the state reaches it without passing a preset
	// hidden is set if the graph does not show all that the node refers to.
	hidden bool
	// unstable is set if the object holds a value whose layout is unstable.
	unstable bool

	// watched is set if code can reach the object other than through the saved state. Only then are the sums set.
	watched      bool
	exact, loose uint64
	verdict      verdict // caches graph.hasChanged

	preset *preset
	visit  int // the last traversal that has reached it
}

type nodeKind uint8

const (
	arrayNode   nodeKind = iota // the target of a pointer or slice
	mapNode                     // a map or a sync.Map
	channelNode                 // a channel and its buffer
	untypedNode                 // a heap object that a closure or an unsafe.Pointer reaches
	presetNode
)

type verdict uint8

const (
	unchecked verdict = iota
	same
	differs
)

// edge is a reference. Its step is a hash of its place in the object: of field names, indexes and keys.
type edge struct {
	step uint64
	to   *node
}

func (n *node) start() uintptr { return uintptr(n.at) }

func (n *node) end() uintptr {
	switch n.kind {
	case arrayNode:
		return n.start() + uintptr(n.count)*n.layout.size
	case untypedNode:
		return n.start() + uintptr(n.count)
	}
	return n.start() + 1
}

// existedBeforeNew reports whether the object belongs to a package variable, known or not.
func (n *node) existedBeforeNew() bool { return n.variable != nil || n.static }

// reach yields start and the nodes that it reaches, except those for which stop is true and those behind them. Only one
// traversal can run at a time.
func (g *graph) reach(start *node, stop func(*node) bool) iter.Seq[*node] {
	return func(yield func(*node) bool) {
		g.visits++
		start.visit = g.visits
		for stack := []*node{start}; len(stack) > 0; {
			n := stack[len(stack)-1]
			stack = stack[:len(stack)-1]
			if stop(n) {
				continue
			}
			if !yield(n) {
				return
			}

			for _, e := range n.edges {
				if e.to.visit != g.visits {
					e.to.visit = g.visits
					stack = append(stack, e.to)
				}
			}
		}
	}
}

// weaken lets the collector free the graph's objects. Otherwise the head of a queue that New has created would keep
// every later element alive.
func (g *graph) weaken() {
	for _, n := range g.nodes {
		if n.at == nil || n.static {
			continue
		}
		switch {
		case n.kind == presetNode:
			n.preset.source = nil
		case n.permanent:
			continue
		default:
			n.handle = weak.Make((*byte)(n.at))
		}
		n.at = nil
	}
	g.known = nil
	g.untyped = nil
	g.renamed = nil
}

// strengthen undoes weaken for the objects that still exist.
func (g *graph) strengthen() {
	for _, n := range g.nodes {
		n.verdict = unchecked
		if n.preset != nil {
			n.preset.judged = false
		}
		if n.at == nil {
			n.at = unsafe.Pointer(n.handle.Value())
		}
	}
}

// nodeIndex finds nodes by address.
type nodeIndex struct {
	nodes []*node // by start
	outer []*node // for each of nodes, the one with the highest end up to it
}

// indexOf returns the index of those of nodes that exist and satisfy keep.
func indexOf(nodes []*node, keep func(*node) bool) (x nodeIndex) {
	for _, n := range nodes {
		if n.at != nil && n.kind != presetNode && keep(n) {
			x.nodes = append(x.nodes, n)
		}
	}
	slices.SortStableFunc(x.nodes, func(a, b *node) int { return cmp.Compare(a.start(), b.start()) })

	for i, n := range x.nodes {
		if i > 0 && x.outer[i-1].end() >= n.end() {
			n = x.outer[i-1]
		}
		x.outer = append(x.outer, n)
	}
	return x
}

// containing returns the node that contains the address p and reaches furthest, or nil.
func (x nodeIndex) containing(p uintptr) *node {
	i := sort.Search(len(x.nodes), func(i int) bool { return x.nodes[i].start() > p })
	if i == 0 || x.outer[i-1].end() <= p {
		return nil
	}
	return x.outer[i-1]
}

// overlapping yields containing(start), and the nodes that begin between start and end. It may yield a node twice.
func (x nodeIndex) overlapping(start, end uintptr) iter.Seq[*node] {
	return func(yield func(*node) bool) {
		if n := x.containing(start); n != nil && !yield(n) {
			return
		}
		i := sort.Search(len(x.nodes), func(i int) bool { return x.nodes[i].start() >= start })
		for i < len(x.nodes) && x.nodes[i].start() < end && yield(x.nodes[i]) {
			i++
		}
	}
}
