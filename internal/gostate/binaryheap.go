package gostate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// isHeap reports whether t is a slice that implements heap.Interface.
func (s *State) isHeap(t *goType) bool {
	isNamedSlice := t.kind == reflect.Slice && !strings.HasPrefix(t.name, "[]")
	return isNamedSlice && s.declaresPair(t, "Push", "Pop") && s.declaresPair(t, "Less", "Swap")
}

// sortedView returns the view of a slice with its elements in the order of their texts.
func (s *State) sortedView(slice value) view {
	w := s.slice(slice)
	if w.each == nil {
		return w
	}

	each := w.each
	return view{form: listForm, each: func(yield func(_, elem value) bool) {
		var elements []entry
		matching := s.matching
		for _, elem := range each {
			if matching { // an element may lead back to the heap
				break
			}
			elements = append(elements, entry{s.matchText(elem, tieLimits), elem})
		}
		slices.SortStableFunc(elements, func(a, b entry) int {
			if a.key != b.key {
				return cmp.Compare(a.key, b.key)
			}
			return cmp.Compare(s.heapIndex(a.elem), s.heapIndex(b.elem)) // it may be data, and the texts omit it
		})
		for _, e := range elements {
			if !yield(value{}, e.elem) {
				return
			}
		}
	}}
}
