package gostate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// Two priority queues with the same elements may hold them in different orders, since the order within a binary heap
// depends on the order of insertion. This file recognizes heaps, so that twins are compared by their sorted elements.

// isHeap reports whether t is a slice that implements heap.Interface.
//
// Only the names of the methods are checked, and not the heap's invariant. So a stack or a queue with such methods
// counts as a heap, and a difference in its order causes only a warning.
func (sc *shapeClassifier) isHeap(t *goType) bool {
	isNamedSlice := t.kind == reflect.Slice && !strings.HasPrefix(t.name, "[]")
	return isNamedSlice && sc.hasHeapMethods(t)
}

func (sc *shapeClassifier) hasHeapMethods(t *goType) bool {
	return sc.types.declaresPair(t, "Push", "Pop") && sc.types.declaresPair(t, "Less", "Swap")
}

// heapField is the field in which a struct keeps the elements of a heap.
type heapField struct {
	name string
	// slice is a copy of the type of the elements' slice, marked as a heap. Other slices of that type stay unmarked.
	slice *goType
	// indirect is set if the field points to a struct that holds the slice.
	indirect bool
	// offset is the offset of the slice in that struct, if indirect is set.
	offset uint64
}

// heapFieldOf returns the field with the elements if the struct t is a heap, and otherwise nil. A struct is a heap if
// it implements heap.Interface, or if it is a library's, has a name that ends in "heap", and has one function field.
//
// The test by name finds the heaps that do not use container/heap. As with isHeap, a wrong guess causes a warning in
// place of a violation.
func (sc *shapeClassifier) heapFieldOf(t *goType) *heapField {
	name, _, _ := strings.Cut(t.name, "[")
	isCalledHeap := !t.shape.own && strings.HasSuffix(strings.ToLower(name), "heap")
	_, hasOrder := sc.types.onlyField(t, reflect.Func)
	if !sc.hasHeapMethods(t) && !(isCalledHeap && hasOrder) {
		return nil
	}

	// The elements are in the only slice. In github.com/emirpasic/gods, that slice is behind the only pointer.
	f, found := sc.types.onlyField(t, reflect.Slice)
	h := &heapField{name: f.name}
	if list, ok := sc.types.onlyField(t, reflect.Pointer); !found && ok && isCalledHeap {
		f, found = sc.types.onlyField(sc.types.elem(sc.types.typeAt(list.typeAt)), reflect.Slice)
		h = &heapField{name: list.name, indirect: true, offset: f.offset}
	}
	if !found {
		return nil
	}

	h.slice = new(*sc.types.typeAt(f.typeAt))
	h.slice.shape = &shape{heap: true}
	sc.markHeapElements(h.slice)
	return h
}

// markHeapElements records that the elements of the slice type heap lie in a heap, so that their index fields may count
// as layout.
func (sc *shapeClassifier) markHeapElements(heap *goType) {
	elem := sc.types.elem(heap)
	if elem.kind == reflect.Pointer {
		elem = sc.types.elem(elem)
	}
	sc.shapeOf(elem).inHeap = true
}

// exposeHeap changes the field h among the fields of a struct, so that it reads as a slice that is a heap.
func (tv *twinViewer) exposeHeap(fields []namedValue, h *heapField) {
	for i, f := range fields {
		switch {
		case f.name != h.name:
		case !h.indirect:
			fields[i].t = h.slice
		case tv.mem.word(f.at) != 0:
			fields[i].value = value{h.slice, tv.mem.word(f.at) + h.offset}
		}
	}
}

// sortedView returns the view of a slice with its elements in the order of their texts.
func (tv *twinViewer) sortedView(slice value) view {
	w := tv.containers.sliceView(slice)
	if w.each == nil {
		return w
	}

	each := w.each
	return view{form: listForm, each: func(yield func(_, elem value) bool) {
		var elements []entry
		for _, elem := range each {
			if tv.views.matching && tv.shapes.shapeOf(slice.t).heap { // an element may lead back to the heap
				break
			}
			elements = append(elements, entry{tv.format.matchText(elem, tieLimits), elem})
		}

		slices.SortStableFunc(elements, func(a, b entry) int {
			if a.key != b.key {
				return cmp.Compare(a.key, b.key)
			}
			// The texts omit the index field, which may be data, so it breaks ties.
			return cmp.Compare(tv.heapIndex(a.elem), tv.heapIndex(b.elem))
		})

		for _, e := range elements {
			if !yield(value{}, e.elem) {
				return
			}
		}
	}}
}
