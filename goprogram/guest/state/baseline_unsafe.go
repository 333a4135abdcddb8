package state

import (
	"os"
	"reflect"
	"runtime"
	"slices"
	"time"
	"unsafe"
)

// Baseline describes a program whose initialization has just ended. Save compares the program with it, and Load finds
// the objects of New in it.
type Baseline struct {
	config   *Config
	argument []byte // of New
	root     any
	graph    *graph
	nonzero  []string // the fields within the state's own struct to which New gave data, as TYPE.FIELD
	// initial has the loose sum of each of Config.Variables.
	initial  []looseSum
	migrated bool
	// restarted has the libraries whose metrics start again.
	restarted []string
	warnings  []string

	argumentNames ArgumentNames
}

// NewBaseline calls create, which must run New with the argument, and wait for its goroutines to block. It returns the
// pointer to the state. Settle must follow, after Load if there is a saved state.
func NewBaseline(c Config, argument []byte, create func() any) *Baseline {
	c.Variables = append(slices.Clip(c.Variables), standardVariables()...)
	typesByString = c.TypesByString
	c.savable = map[reflect.Type]bool{}
	layouts := map[reflect.Type]*layout{}
	before := newGraph(&c, nil, layouts)

	endTinyBlock()
	root := create()
	endTinyBlock()

	g := newGraph(&c, root, layouts)
	g.findOwners(before)
	g.findPlain()
	g.watch()

	b := &Baseline{config: &c, argument: argument, root: root, graph: g}
	for _, n := range g.variables {
		var sum looseSum
		if n != nil {
			sum = g.looseSumOf(n)
		}
		b.initial = append(b.initial, sum)
	}
	b.noteFields(newPlan(b, nil, saving).shapes[0].elem, reflect.ValueOf(root).Elem())
	return b
}

// Settle ends initialization. Later changes of package variables fail an upgrade.
func (b *Baseline) Settle() { b.graph.weaken() }

// Complete reports whether Load can fill all objects of New in place. Only then may goroutines of New refer to them.
func (b *Baseline) Complete() bool { return !b.graph.incomplete }

// Migrated reports whether Load has called a migration.
func (b *Baseline) Migrated() bool { return b.migrated }

// standardVariables returns the data of the standard library that a state often points to.
func standardVariables() []Variable {
	// Package time shares the zones of whole hours, so times in them are equal as keys.
	var zones []*time.Location
	for hour := -12; hour <= 14; hour++ {
		zones = append(zones, time.FixedZone("", hour*60*60))
	}
	return []Variable{
		{Name: "time.FixedZone", Pointer: &zones, Ignored: true, Library: true},
		{Name: "os.Stdout", Pointer: &os.Stdout, Ignored: true},
		{Name: "os.Stderr", Pointer: &os.Stderr, Ignored: true},
	}
}

// findOwners sets node.variable from the graph of the time before New.
func (g *graph) findOwners(before *graph) {
	// New may return the address of a variable. That is the state, and so is all that only it reaches. A sync.Map lies
	// in its struct, but its entries do not.
	inRoot := func(n *node) bool {
		return g.root != nil && n.kind != presetNode && n.kind != mapNode &&
			n.start() < g.root.end() && g.root.start() < n.end()
	}
	for i, start := range before.variables {
		if start == nil {
			continue
		}
		v := &g.config.Variables[i]
		for n := range before.reach(start, func(n *node) bool { return inRoot(n) || n.variable != nil }) {
			n.variable = v
		}
	}

	owned := indexOf(before.nodes, func(n *node) bool { return n.variable != nil })
	for _, n := range g.nodes {
		if inRoot(n) {
			n.static = false
			n.permanent = true
		} else if owner := owned.containing(n.start()); owner != nil && n.kind != presetNode {
			n.variable = owner.variable
		}
	}
}

func (g *graph) findPlain() {
	if g.root == nil {
		return
	}
	for n := range g.reach(g.root, func(n *node) bool { return n.kind == presetNode || n.kind == untypedNode }) {
		n.plain = true
	}
}

// isSavedState reports whether New has created an object as a part of the state that can be saved.
func (g *graph) isSavedState(n *node) bool { return n.permanent || n.plain && !n.existedBeforeNew() }

// watch hashes the objects that presets and variables reach, unless it has done so before.
func (g *graph) watch() {
	add := func(start *node) {
		for n := range g.reach(start, func(n *node) bool { return n.watched || n.permanent }) {
			n.watched = true
			n.exact = hasher{graph: g, mode: exact}.node(n)
			n.loose = hasher{graph: g, mode: loose}.node(n)
		}
	}
	for _, n := range g.nodes {
		if n.kind == presetNode || n.existedBeforeNew() {
			add(n)
		}
	}
}

// hasChanged reports whether a watched object may differ from the baseline.
func (g *graph) hasChanged(n *node) bool {
	if n.hidden || n.kind == presetNode {
		return n.hidden
	}
	if n.verdict == unchecked {
		n.verdict = differs
		if n.at != nil && n.exact == (hasher{graph: g, mode: exact}).node(n) {
			n.verdict = same
		}
	}
	return n.verdict == differs
}

// forgiveVariables takes the present values of the package variables as the baseline. Unmarshalers that rebuild a
// library's container change its variables, and do so again in the next upgrade. A migration does not.
func (g *graph) forgiveVariables() {
	g.inLibrary = true // no new presets
	for _, n := range g.nodes {
		if n.variable == nil || n.hidden || !g.hasChanged(n) {
			continue
		}

		known := len(g.nodes)
		n.edges = nil
		n.watched = false
		g.addEdges(n)
		g.visitQueued()
		for _, added := range g.nodes[known:] {
			added.variable = n.variable
		}
	}
	g.followUntyped()
	g.watch()
}

// noteFields adds the fields of v that hold data to b.nonzero, and reports whether v holds any. It follows no pointer:
// behind one, an added field is zero, so a renamed zero keeps its value.
func (b *Baseline) noteFields(s *shape, v reflect.Value) (holds bool) {
	switch {
	case s.class == asOpaque || s.open:
		return false // a preset is no data
	case s.class == asStruct:
		for _, f := range s.fields {
			value := reflect.NewAt(f.shape.typ, unsafe.Add(v.Addr().UnsafePointer(), f.offset)).Elem()
			if !f.replaceable && b.noteFields(f.shape, value) {
				if holds = true; !slices.Contains(b.nonzero, f.label) {
					b.nonzero = append(b.nonzero, f.label)
				}
			}
		}
		return holds
	case s.class == asSlice || s.class == asMap:
		return v.Len() > 0
	case v.IsZero():
		return false
	case s.class == asArray && !s.elem.class.isScalar():
		for i := range s.length {
			holds = b.noteFields(s.elem, v.Index(i)) || holds
		}
		return holds
	}
	return true
}

// tinyBlock is the size of the blocks into which the allocator packs small objects without pointers.
const tinyBlock = 16

// lastByte makes the allocations of endTinyBlock escape.
var lastByte *byte

// endTinyBlock makes the allocator begin a new tiny block. Untyped memory is hashed in whole blocks, so a block must not
// have objects of both the baseline and a later time.
func endTinyBlock() {
	for range tinyBlock {
		if lastByte = new(byte); uintptr(unsafe.Pointer(lastByte))%tinyBlock == 0 {
			return
		}
	}
}

// isReadOnly reports whether p points to a constant, such as a function without captured variables. The linker puts
// those below the variables.
func isReadOnly(p unsafe.Pointer) bool {
	return uintptr(unsafe.Pointer(&firstVariable))-uintptr(p)-1 < maxImageSize
}

const maxImageSize = 1 << 30

// firstVariable has a value and no pointers, so it lies in the first section of writable data.
var firstVariable = 1

// isStatic reports whether p points to a constant, or into a package variable or its static initializer.
func (c *Config) isStatic(p unsafe.Pointer) bool {
	if c.Heap != nil {
		_, size := c.Heap.Object(p)
		return size == 0
	}
	if isReadOnly(p) {
		return true
	}

	// Static memory is never freed, so AddCleanup registers nothing for it.
	cleanup := runtime.AddCleanup((*byte)(p), func(int) {}, 0)
	cleanup.Stop()
	return cleanup == runtime.Cleanup{}
}
