package gostate

import (
	"cmp"
	"math"
	"slices"
)

// This file reads the spans of Go's allocator, to learn the sizes of objects in the heap. A closure has no type
// descriptor, so only the allocator knows its size.

// heapSpan is a range of the heap whose objects have one size.
type heapSpan struct{ start, end, objectSize uint64 }

// The offsets of fields in a runtime.mspan, in bytes.
const (
	spanStart, spanPages, spanObjects = 24, 32, 50
	spanDivisor, spanState            = 92, 99
	spanAllocated, spanClass          = 96, 98
	spanObjectSize                    = 104
)

const (
	spanInUse    = 1 // a runtime.mSpanState
	heapPageSize = 8192
	// spanListCapacity is the least capacity of the runtime's list of all spans.
	spanListCapacity = 8192
	// moduleVariablesEnd is the word of a runtime.moduledata at which the variables without pointers end.
	moduleVariablesEnd = moduleVariables + 3
)

// objectSize returns the size of the heap's object that begins at an address, or 0 if that is not known.
func (r *runtimeReader) objectSize(at uint64) uint64 {
	if r.spans == nil {
		r.spans = r.findSpans()
	}

	// Only the last span that starts at or before the address can hold the object.
	i, _ := slices.BinarySearchFunc(r.spans, at+1, func(h heapSpan, at uint64) int { return cmp.Compare(h.start, at) })
	if i == 0 {
		return 0
	}
	if h := r.spans[i-1]; at < h.end && (at-h.start)%h.objectSize == 0 {
		return h.objectSize
	}
	return 0
}

// findSpans searches the runtime's variables for its list of all spans (mheap.allspans). It returns the spans of small
// objects sorted by address, and sets spanList and spanCount.
func (r *runtimeReader) findSpans() []heapSpan {
	spans := []heapSpan{}
	from, to := r.variablesStart(), r.mem.word(r.sections.module+moduleVariablesEnd*wordSize)
	for at := from; at < to && len(spans) == 0; at += wordSize {
		// The variable has no name in the memory. A candidate is a large slice whose array lies beyond the variables.
		list := r.mem.word(at)
		if list < to || list >= r.mem.size() || list%wordSize != 0 {
			continue
		}
		length, capacity := r.mem.word(at+wordSize), r.mem.word(at+2*wordSize)
		if length == 0 || length > capacity || capacity < spanListCapacity || capacity > (r.mem.size()-list)/wordSize {
			continue
		}

		// The list is the first candidate whose elements all point beyond the variables too, and include a valid span.
		r.spanList, r.spanCount = list, length
		for i := range length {
			span := r.mem.word(list + i*wordSize)
			if span < to || span > r.mem.size()-spanObjectSize-wordSize { // it is another slice
				spans = spans[:0]
				break
			}
			if h, ok := r.readSpan(span); ok {
				spans = append(spans, h)
			}
		}
	}
	slices.SortFunc(spans, func(x, y heapSpan) int { return cmp.Compare(x.start, y.start) })
	return spans
}

// readSpan reads a span that is in use for small objects. Its fields must agree with each other, so that another layout
// gives no span rather than a wrong one.
func (r *runtimeReader) readSpan(at uint64) (h heapSpan, ok bool) {
	h.start, h.objectSize = r.mem.word(at+spanStart), r.mem.word(at+spanObjectSize)
	if r.mem.uint(at+spanState, 1) != spanInUse || h.objectSize == 0 || h.objectSize > math.MaxUint16 {
		return h, false
	}

	bytes := r.mem.uint(at+spanObjects, 2) * h.objectSize
	h.end = h.start + bytes
	fits := h.start%heapPageSize == 0 && bytes <= r.mem.word(at+spanPages)*heapPageSize
	return h, fits && r.mem.uint(at+spanDivisor, 4) == math.MaxUint32/h.objectSize+1
}
