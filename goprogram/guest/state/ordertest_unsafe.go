package state

import (
	"container/heap"
	"reflect"
	"slices"
	"sort"
	"strings"
	"unsafe"
)

// orderKind is the way in which a container keeps its items in order.
type orderKind uint8

const (
	unordered   orderKind = iota
	sortedSlice           // a sort.Interface of the user's
	binaryHeap            // a heap.Interface of the user's
	bTree                 // of google/btree or tidwall/btree
	godsTree
	godsHeap
	sortedFields // a struct that is no container itself, but has fields with Sorters
)

const (
	googleBTree  = "github.com/google/btree"
	tidwallBTree = "github.com/tidwall/btree"
	gods         = "github.com/emirpasic/gods/"
)

// orderOf returns the kind of container that t is.
func (c *Config) orderOf(t reflect.Type) orderKind {
	path := t.PkgPath()
	switch {
	case path == "":
	case slices.Contains(c.Packages, path):
		switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
		case heap.Interface:
			return binaryHeap
		case sort.Interface:
			return sortedSlice
		}
		if sortersOf(t) != nil {
			return sortedFields
		}
	case path == googleBTree && hasFields(t, "root", "cow"), path == tidwallBTree && hasFields(t, "root", "less"):
		return bTree
	case strings.HasPrefix(path, gods) && hasFields(t, "Root", "Comparator"):
		return godsTree
	case strings.HasPrefix(path, gods) && hasFields(t, "list", "Comparator"):
		return godsHeap
	}
	return unordered
}

func hasFields(t reflect.Type, names ...string) bool {
	for _, name := range names {
		if !slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool { return f.Name == name }) {
			return false
		}
	}
	return true
}

// fieldNamed returns a field of the addressable struct that v is or points to, also an unexported one, or the zero
// Value. Trees are read by their fields, since a call of a method by its name would make the linker keep all methods.
func fieldNamed(v reflect.Value, name string) reflect.Value {
	v = reflect.Indirect(v)
	fields := fieldsOf(v.Type())
	for i := range fields {
		if f := &fields[i]; f.Name == name {
			return fieldAt(v, *f)
		}
	}
	return reflect.Value{}
}

// usedFuel returns the fuel that the message has used so far. Outside a module it returns 0.
var usedFuel = func() uint64 { return 0 }

// orderTest tests containers by the running program's comparisons.
type orderTest struct {
	budget int    // the pairs of items that may still be compared
	fuel   uint64 // the last result of usedFuel

	broken, panicked bool
	skipped          bool // it has met items that it cannot compare
	hasCompared      bool
	partial          bool           // the budget has not sufficed
	compared         []reflect.Type // of the user's containers, and of the items of libraries' containers

	// These belong to the tree that is being read.
	less     func(a, b reflect.Value) bool
	previous reflect.Value
}

// run tests the addressable container v.
func (t *orderTest) run(kind orderKind, v reflect.Value) { t.try(func() { t.container(kind, v) }) }

// try calls a function that calls the program's comparisons, unless the test is over.
func (t *orderTest) try(compare func()) {
	if t.isOver() {
		return
	}
	defer func() {
		if recover() != nil {
			t.panicked = true
		}
	}()

	t.previous = reflect.Value{}
	t.fuel = usedFuel()
	compare()
}

func (t *orderTest) container(kind orderKind, v reflect.Value) {
	switch kind {
	case sortedSlice, binaryHeap:
		t.noteType(v)
		items := v.Addr().Interface().(sort.Interface)
		t.indexed(kind, items.Len(), items.Less)
	case bTree:
		if root := fieldNamed(v, "root"); !root.IsNil() {
			t.less = bTreeLess(v)
			t.bTreeNode(root)
		}
	case godsTree:
		t.less = lessBy(fieldNamed(v, "Comparator"))
		t.godsNode(fieldNamed(v, "Root"))
	case godsHeap:
		t.godsList(fieldNamed(v, "list"), lessBy(fieldNamed(v, "Comparator")))
	}
}

// isOver reports whether the test skips the remaining items, and notes if that is for want of budget.
func (t *orderTest) isOver() bool {
	t.partial = t.partial || t.budget <= 0
	return t.broken || t.panicked || t.budget <= 0
}

// charge takes the last comparison out of the budget, as at least so many pairs.
func (t *orderTest) charge(pairs int) {
	fuel := usedFuel()
	t.budget -= max(pairs, int((fuel-t.fuel+fuelPerPair-1)/fuelPerPair))
	t.fuel = fuel
	t.hasCompared = true
}

// orderVerdict is the result of an orderTest. Its numbers are part of the format.
type orderVerdict int

const (
	nothingToCompare orderVerdict = iota
	inOrder
	outOfOrder // or the comparison panics
	untested
)

func (t *orderTest) verdict() orderVerdict {
	switch {
	case t.broken || t.panicked:
		return outOfOrder
	case t.skipped:
		return untested
	case t.hasCompared:
		return inOrder
	}
	return nothingToCompare
}

func (t *orderTest) noteType(v reflect.Value) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.IsValid() && !slices.Contains(t.compared, v.Type()) {
		t.compared = append(t.compared, v.Type())
	}
}

// indexed tests n items of a slice or heap. It begins at the end, where a program appends before it sorts.
func (t *orderTest) indexed(kind orderKind, n int, less func(i, j int) bool) {
	cost := 1
	if kind == godsHeap {
		cost = reflectedPair
	}

	step := max(n-2, 0)*cost/t.budget + 1
	t.partial = t.partial || step > 1
	for i := n - 1; i > 0 && !t.isOver(); i -= step {
		before := i - 1
		if kind != sortedSlice {
			before /= 2
		}
		t.broken = less(i, before) && !less(before, i) // a Less with <= holds both ways for equal items
		t.charge(cost)
	}
}

// next tests the next item of a tree. Equal items break the order too, since a search finds only one of them.
func (t *orderTest) next(item reflect.Value) {
	if t.previous.IsValid() && !t.isOver() {
		t.noteType(item)
		t.broken = !t.less(t.previous, item)
		t.charge(reflectedPair)
	}
	t.previous = item
}

func (t *orderTest) bTreeNode(node reflect.Value) {
	items := fieldNamed(node, "items")
	t.interleave(reflect.Indirect(fieldNamed(node, "children")), t.bTreeNode, items.Len(), items.Index)
}

// interleave reads the n items of a node between its children, if it has any.
func (t *orderTest) interleave(children reflect.Value, descend func(reflect.Value), n int,
	item func(int) reflect.Value) {
	for i := 0; i <= n && !t.isOver(); i++ {
		if children.IsValid() && i < children.Len() {
			descend(children.Index(i))
		}
		if i < n {
			t.next(item(i))
		}
	}
}

func (t *orderTest) godsNode(node reflect.Value) {
	if node.IsNil() || t.isOver() {
		return
	}

	switch key, children := fieldNamed(node, "Key"), fieldNamed(node, "Children"); {
	case !children.IsValid(): // a red-black tree
		t.godsNode(fieldNamed(node, "Left"))
		t.next(key)
		t.godsNode(fieldNamed(node, "Right"))
	case key.IsValid(): // an AVL tree
		t.interleave(children, t.godsNode, 1, func(int) reflect.Value { return key })
	default:
		entries := fieldNamed(node, "Entries")
		t.interleave(children, t.godsNode, entries.Len(), func(i int) reflect.Value {
			return fieldNamed(entries.Index(i), "Key")
		})
	}
}

func (t *orderTest) godsList(list reflect.Value, less func(a, b reflect.Value) bool) {
	if list.IsNil() {
		return
	}

	items := fieldNamed(list, "elements")
	n := items.Len()
	if size := fieldNamed(list, "size"); size.IsValid() {
		n = int(size.Int())
	}
	t.indexed(godsHeap, n, func(i, j int) bool {
		t.noteType(items.Index(i))
		return less(items.Index(i), items.Index(j))
	})
}

// lessBy adapts a function that returns a bool as Less does, or an int as Compare does.
func lessBy(compare reflect.Value) func(a, b reflect.Value) bool {
	return func(a, b reflect.Value) bool {
		result := compare.Call([]reflect.Value{a, b})[0]
		if result.Kind() == reflect.Bool {
			return result.Bool()
		}
		return result.Int() < 0
	}
}

func bTreeLess(tree reflect.Value) func(a, b reflect.Value) bool {
	if cow := fieldNamed(tree, "cow"); cow.Kind() == reflect.Pointer && !hasFields(tree.Type(), "less") {
		tree = cow
	}
	if less := fieldNamed(tree, "less"); less.IsValid() {
		return lessBy(less)
	}
	return itemLess
}

// itemWords is the layout of an interface with one method.
type itemWords struct {
	table *struct {
		methodTable
		entry uintptr
	}
	data unsafe.Pointer
}

// itemLess returns a.Less(b) for two Items of google/btree 1.0, whose trees hold no function. A function value is the
// address of an entry point, so the method table has one.
func itemLess(a, b reflect.Value) bool {
	receiver := (*itemWords)(a.Addr().UnsafePointer())
	method := &receiver.table.entry
	less := *(*func(unsafe.Pointer, itemWords) bool)(unsafe.Pointer(&method))
	return less(receiver.data, *(*itemWords)(b.Addr().UnsafePointer()))
}
