package image

import (
	"container/heap"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/library"
)

// container returns the image of a third-party container, such as a B-tree, by iterating over its elements through its
// methods. Its memory layout depends on the insertion order, so walking its fields would show false differences. It
// returns nil if v is not such a container.
//
// No list of containers is complete, so any struct of another module counts that has a length and an iteration method
// with a usual name. That errs towards a pass, since its other fields are not compared. A container with other methods,
// or in the machine's own module, is compared by its layout, which errs towards a failure.
func (w *walker) container(v reflect.Value) *Image {
	from := v.Type().PkgPath()
	if from == w.modulePath || strings.HasPrefix(from, w.modulePath+"/") {
		return nil
	}
	self := v.Addr()
	if from == library.MemDB && v.Type().Name() == "MemDB" {
		return w.memdb(self)
	}
	radix := strings.Contains(from, "radix")
	if root := self.MethodByName("Root"); radix && root.IsValid() && root.Type().NumIn() == 0 && root.Type().NumOut() == 1 {
		return w.visit(root.Call(nil)[0].MethodByName("Walk"), true)
	}
	if !hasLenMethod(self) {
		return nil
	}
	for _, each := range []reflect.Value{
		self.MethodByName("Walk"), self.MethodByName("Ascend"), self.MethodByName("Scan"), self.MethodByName("Range"),
		self.MethodByName("Each"), self.MethodByName("IterCb"),
	} {
		if each.IsValid() && isIterator(each.Type()) {
			return w.visit(each, radix)
		}
	}
	return nil
}

func hasLenMethod(self reflect.Value) bool {
	for _, size := range []reflect.Value{self.MethodByName("Len"), self.MethodByName("Size"), self.MethodByName("Count")} {
		if size.IsValid() && size.Type().NumIn() == 0 && size.Type().NumOut() == 1 && size.Type().Out(0).Kind() == reflect.Int {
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

// visit calls the iteration method each and returns an image of the elements that it passes to its callback. stopAt is
// the callback result that would end the iteration: true for radix trees, false for other containers.
func (w *walker) visit(each reflect.Value, stopAt bool) *Image {
	var parts []mapEntry
	visitor := each.Type().In(0)
	each.Call([]reflect.Value{reflect.MakeFunc(visitor, func(args []reflect.Value) []reflect.Value {
		if len(args) == 1 {
			parts = append(parts, mapEntry{"", args[0]})
		} else {
			parts = append(parts, mapEntry{w.key(args[0]), args[1]})
		}
		if visitor.NumOut() == 0 {
			return nil
		}
		return []reflect.Value{reflect.ValueOf(!stopAt).Convert(visitor.Out(0))}
	})})
	if visitor.NumIn() == 2 {
		return w.table(parts)
	}
	elements := make([]Part, len(parts))
	for i, e := range parts {
		elements[i].Image = w.walkCopy(e.value)
	}
	return join(List, elements)
}

// memdb captures the contents of a go-memdb database, which has a radix tree for each index of each table. It uses a
// single read transaction.
func (w *walker) memdb(db reflect.Value) *Image {
	txn := db.MethodByName("Txn").Call([]reflect.Value{reflect.ValueOf(false)})[0]
	return w.walk(open(txn.Elem().FieldByName("rootTxn")))
}

// isHeap reports whether t implements heap.Interface, and so has its elements in an order that follows the insertions.
// That errs towards a pass for a stack or a queue with those methods: a change of its order is not seen.
func isHeap(t reflect.Type) bool {
	return t.Name() != "" && reflect.PointerTo(t).Implements(reflect.TypeFor[heap.Interface]())
}
