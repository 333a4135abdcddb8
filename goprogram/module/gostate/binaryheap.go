package gostate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// isHeap reports whether t is a slice that implements heap.Interface.
//
// The order in a heap follows that of the insertions. Only the names of the methods are checked, not that order, which
// errs towards a warning for a stack or a queue that has them too.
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
	// slice stands for the type of the elements' slice, and has the shape of a heap.
	slice *goType
	// indirect is set if the field points to a list, which has the slice at offset.
	indirect bool
	offset   uint64
}

// heapFieldOf returns the field with the elements, if the struct t implements heap.Interface, or is a library's type
// that is called a heap and holds a function to order them. Otherwise it returns nil.
//
// The name finds the heaps that do without package heap. It errs towards a warning, as isHeap does.
func (sc *shapeClassifier) heapFieldOf(t *goType) *heapField {
	name, _, _ := strings.Cut(t.name, "[")
	isCalledHeap := !t.shape.own && strings.HasSuffix(strings.ToLower(name), "heap")
	_, hasOrder := sc.types.onlyField(t, reflect.Func)
	if !sc.hasHeapMethods(t) && !(isCalledHeap && hasOrder) {
		return nil
	}

	f, found := sc.types.onlyField(t, reflect.Slice)
	h := &heapField{name: f.name}
	if list, ok := sc.types.onlyField(t, reflect.Pointer); !found && ok && isCalledHeap {
		// as in github.com/emirpasic/gods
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

func (sc *shapeClassifier) markHeapElements(heap *goType) {
	elem := sc.types.elem(heap)
	if elem.kind == reflect.Pointer {
		elem = sc.types.elem(elem)
	}
	sc.shapeOf(elem).inHeap = true
}

// exposeHeap makes the field h among the fields of a struct read as a heap.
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
	w := tv.containers.slice(slice)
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
			return cmp.Compare(tv.heapIndex(a.elem), tv.heapIndex(b.elem)) // it may be data, and the texts omit it
		})
		for _, e := range elements {
			if !yield(value{}, e.elem) {
				return
			}
		}
	}}
}
