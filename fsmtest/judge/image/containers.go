package image

import (
	"container/heap"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// containerOf returns a function that reads a third-party container, such as a B-tree, through its methods. Its memory
// layout depends on the insertion order, so walking its fields would show false differences. It returns nil if the
// struct t is not such a container.
//
// No list of containers is complete, so any struct of another module counts that has a length and an iteration method
// with a usual name. A difference in its other fields is then missed. A container with other methods,
// or in the machine's own module, is compared by its fields, without the layouts of shape.go.
func (r *compiledRule) containerOf(t reflect.Type) func(*walker, reflect.Value) *Image {
	from := t.PkgPath()
	if from == library.MemDB && t.Name() == "MemDB" {
		return memDBImage
	}
	if r.isInModules(from) || reflect.PointerTo(t).NumMethod() == 0 {
		return nil
	}

	// An immutable radix tree has its iteration method on its root node.
	self := reflect.New(t)
	radix := strings.Contains(from, "radix")
	root := self.MethodByName("Root")
	if radix && root.IsValid() && root.Type().NumIn() == 0 && root.Type().NumOut() == 1 {
		return func(w *walker, v reflect.Value) *Image { return w.walkIterator(radixWalk(v.Addr()), true) }
	}

	// A container around a Go map has no layout. Its methods would list a set in map order, lose the order of an
	// ordered map, and hide the entries of a cache that have expired.
	isMap := func(f reflect.StructField) bool { return f.PkgPath == from && f.Type.Kind() == reflect.Map }
	if !hasLenMethod(self) || !iteratorOf(self).IsValid() || r.isOwn(from) || anyField(t, 2, isMap) {
		return nil
	}
	return func(w *walker, v reflect.Value) *Image { return w.walkIterator(iteratorOf(v.Addr()), radix) }
}

// iteratorOf returns the iteration method of a container, or the zero Value.
func iteratorOf(self reflect.Value) reflect.Value {
	for _, each := range []reflect.Value{
		self.MethodByName("Walk"), self.MethodByName("Ascend"), self.MethodByName("Scan"), self.MethodByName("Range"),
		self.MethodByName("Each"), self.MethodByName("IterCb"),
	} {
		if each.IsValid() && isIterator(each.Type()) {
			return each
		}
	}
	return reflect.Value{}
}

// radixWalk returns the iteration method of an immutable radix tree, or of a transaction on one.
func radixWalk(tree reflect.Value) reflect.Value {
	return tree.MethodByName("Root").Call(nil)[0].MethodByName("Walk")
}

// hasLenMethod reports whether a container has a method Len, Size or Count that returns an int.
func hasLenMethod(self reflect.Value) bool {
	for _, size := range []reflect.Value{
		self.MethodByName("Len"), self.MethodByName("Size"), self.MethodByName("Count"),
	} {
		if size.IsValid() && size.Type().NumIn() == 0 && size.Type().NumOut() == 1 &&
			size.Type().Out(0).Kind() == reflect.Int {
			return true
		}
	}
	return false
}

// isIterator reports whether t is the type of an iteration method: one whose only parameter is a callback for an
// element, or for a key and a value.
func isIterator(t reflect.Type) bool {
	if t.NumIn() != 1 || t.NumOut() != 0 || t.In(0).Kind() != reflect.Func {
		return false
	}
	f := t.In(0)
	return (f.NumIn() == 1 || f.NumIn() == 2) && (f.NumOut() == 0 || f.NumOut() == 1 && f.Out(0).Kind() == reflect.Bool)
}

// walkIterator calls the iteration method each and returns an image of the elements that it passes to its callback.
// stopAt is the callback result that would end the iteration: true for radix trees, false for other containers.
func (w *walker) walkIterator(each reflect.Value, stopAt bool) *Image {
	var parts []mapEntry
	visitor := each.Type().In(0)
	each.Call([]reflect.Value{reflect.MakeFunc(visitor, func(args []reflect.Value) []reflect.Value {
		if len(args) == 1 {
			parts = append(parts, mapEntry{value: args[0]})
		} else {
			parts = append(parts, w.newMapEntry(args[0], args[1]))
		}
		if visitor.NumOut() == 0 {
			return nil
		}
		return []reflect.Value{reflect.ValueOf(!stopAt).Convert(visitor.Out(0))}
	})})

	// A callback with two parameters gets keys and values, as from a map.
	if visitor.NumIn() == 2 {
		return w.walkEntries(parts)
	}

	elements := make([]Part, len(parts))
	for i, e := range parts {
		elements[i].Image = w.walkCopy(e.value)
	}
	return join(List, elements)
}

// isHeap reports whether t implements heap.Interface, and so has its elements in an order that follows the insertions.
// A stack or a queue with those methods counts too, so a difference in its order is missed.
func isHeap(t reflect.Type) bool {
	return t.Name() != "" && reflect.PointerTo(t).Implements(reflect.TypeFor[heap.Interface]())
}
