package gostate

import (
	"errors"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// Census describes the size of a program's heap, without visiting all of it.
type Census struct {
	// Bytes is the size of all objects. Like the next two fields, it comes from the allocator's counters, and includes
	// garbage that has not been swept yet. It leaves out saved data that an upgrade has also loaded; see
	// duplicatedBytes.
	Bytes uint64
	// PointerObjects is the number of objects that may hold pointers.
	PointerObjects uint64
	// PointerBytes is the size of the objects that may hold pointers.
	PointerBytes uint64
	// PlainObjects is the number of plain objects, which hold no pointers, without strings. The allocator does not know
	// their types, so this field and the next are estimated from samples of the state.
	PlainObjects uint64
	// PlainValues is the number of struct fields and map entries in the plain objects.
	PlainValues uint64
}

// LeastCensusBytes is the size of the smallest memory whose heap a replica counts, and whose upgrade it estimates.
const LeastCensusBytes = 16 << 20

const (
	// censusValues bounds the number of values that are sampled.
	censusValues = 50_000
	// censusDepth bounds the nesting of the sampled values.
	censusDepth = 32
	// censusSample bounds the sampled items of one container.
	censusSample = 16
	// entryValues is the number of values for which a map's entry counts, apart from its key and element.
	entryValues = 4
	// leastSavedBytes is the size of the smallest saved state that Census looks for.
	leastSavedBytes = 1 << 20
	// savedPrefix is the number of leading bytes that identify a saved state.
	savedPrefix = 32
)

// Census counts the heap. Its cost is proportional to the heap's spans, which have at least 8 KiB each.
func (s *State) Census() (c Census, err error) {
	s.begin(Options{Steps: openSteps})
	err = catchFailure(func() {
		var objects, saved uint64
		c, objects, saved = s.runtime.countSpans()

		// An object that all elements share is scaled up with the sample that reaches it, and so counted far too often.
		// The allocator's counters therefore cap the estimates.
		counter := &plainCounter{mem: &s.mem, types: &s.types, containers: &s.containers, seen: map[uint64]bool{}}
		sampled := counter.count(s.root, censusValues, censusDepth)
		c.PlainObjects = uint64(min(sampled.objects, float64(objects-c.PointerObjects)))
		c.Bytes -= duplicatedBytes(c, saved, sampled.text)
		c.PlainValues = uint64(min(sampled.values, float64(c.Bytes-c.PointerBytes)))
	})
	return c, err
}

// duplicatedBytes estimates the bytes that the heap holds twice: in the serialized state that the last upgrade has
// saved, and in the values loaded from it. Loaded strings point into the saved state, so a single string keeps all of
// it alive.
//
// saved is the size of the saved state, and text estimates the bytes of all strings, which exist only once. Since the
// samples may miss long strings, the result is at most the size of the other objects without pointers.
func duplicatedBytes(c Census, saved uint64, text float64) uint64 {
	others := c.Bytes - c.PointerBytes - saved
	return min(saved-uint64(min(text, float64(saved))), others)
}

// countSpans sums the allocator's counters over all spans. It also returns the number of all objects, and the bytes of
// the objects that are a saved state.
func (r *runtimeReader) countSpans() (c Census, objects, saved uint64) {
	if r.spans = r.findSpans(); len(r.spans) == 0 {
		fail("the memory has no list of the heap's spans")
	}
	for i := range r.spanCount {
		span := r.mem.word(r.spanList + i*wordSize)
		if r.mem.uint(span+spanState, 1) != spanInUse {
			continue
		}

		n := r.mem.uint(span+spanAllocated, 2)
		bytes := n * r.mem.word(span+spanObjectSize)
		objects += n
		c.Bytes += bytes
		if hasPointers := r.mem.uint(span+spanClass, 1)&1 == 0; hasPointers {
			c.PointerObjects += n
			c.PointerBytes += bytes
		} else if bytes >= leastSavedBytes && r.isSavedForm(r.mem.word(span+spanStart)) {
			saved += bytes
		}
	}
	return c, objects, saved
}

// isSavedForm reports whether the object at an address begins like the state that an upgrade saves.
func (r *runtimeReader) isSavedForm(at uint64) bool {
	_, err := state.ReadHeader(r.mem.bytes(at, savedPrefix))
	return !errors.Is(err, state.ErrNoState)
}

// plainData is an estimate of the data without pointers that a value leads to.
type plainData struct {
	objects float64 // as Census.PlainObjects
	values  float64 // as Census.PlainValues
	text    float64 // the bytes of all strings
}

// plainCounter estimates plainData from samples.
type plainCounter struct {
	mem        *reader
	types      *typeReader
	containers *containerReader
	seen       map[uint64]bool // the addresses of the objects that were counted
}

// count estimates the data without pointers that v leads to. It visits at most about budget values.
func (s *plainCounter) count(v value, budget, depth int) (sum plainData) {
	if v.t == nil || !v.t.pointers || budget == 0 || depth == 0 {
		return sum
	}

	var parts []value
	var total uint64                                              // the number of all parts, of which parts is a sample
	_ = catchUnreadable(func() { sum, parts, total = s.open(v) }) // an unreadable value counts as empty

	// Each sampled part stands for an equal share of all parts.
	for _, part := range parts {
		share := float64(total) / float64(len(parts))
		one := s.count(part, budget/len(parts), depth-1)
		sum.objects += share * one.objects
		sum.values += share * one.values
		sum.text += share * one.text
	}
	return sum
}

// open returns the plain data that v refers to directly. If v leads to further pointers, it returns a sample of v's
// fields or items instead, and their total number.
func (s *plainCounter) open(v value) (direct plainData, parts []value, total uint64) {
	switch v.t.kind {
	case reflect.Struct:
		for _, f := range v.t.fields {
			if t := s.types.typeAt(f.typeAt); t.pointers {
				parts = append(parts, value{t, v.at + f.offset})
			}
		}
		return direct, parts, uint64(len(parts))
	case reflect.String:
		return plainData{text: float64(s.mem.word(v.at + wordSize))}, nil, 0
	case reflect.Interface:
		return direct, []value{s.types.dynamic(v)}, 1
	case reflect.Array:
		n := s.types.kindWord(v.t, 2)
		return direct, sampleOf(s.types.elem(v.t), v.at, n), n
	case reflect.Pointer, reflect.Slice, reflect.Map:
	default:
		return direct, nil, 0
	}

	// The object behind a pointer, slice or map may be shared, and counts once.
	at, n := s.mem.word(v.at), uint64(1)
	if at == 0 || s.seen[at] {
		return direct, nil, 0
	}
	s.seen[at] = true
	if v.t.kind == reflect.Map {
		return s.openMap(v, s.mem.word(at+mapCount))
	}

	if v.t.kind == reflect.Slice {
		n = s.mem.word(v.at + wordSize)
	}
	if elem := s.types.elem(v.t); !elem.pointers {
		return plainData{objects: 1, values: float64(n) * s.fieldsIn(elem)}, nil, 0
	}
	return direct, sampleOf(s.types.elem(v.t), at, n), n
}

// openMap is like open for a map of n entries.
func (s *plainCounter) openMap(v value, n uint64) (direct plainData, parts []value, total uint64) {
	key, elem := s.types.typeAt(s.types.kindWord(v.t, 0)), s.types.typeAt(s.types.kindWord(v.t, 1))
	if !key.pointers && !elem.pointers {
		each := entryValues + max(1, s.fieldsIn(key)) + max(1, s.fieldsIn(elem))
		return plainData{values: float64(n) * each}, nil, 0
	}

	if entries := s.containers.mapView(v).each; entries != nil {
		for _, elem := range entries {
			if parts = append(parts, elem); len(parts) == censusSample {
				break
			}
		}
	}
	return direct, parts, n
}

// sampleOf returns evenly spaced elements of an array.
func sampleOf(elem *goType, at, n uint64) (parts []value) {
	for i, k := uint64(0), min(n, censusSample); i < k; i++ {
		parts = append(parts, value{elem, at + i*n/k*elem.size})
	}
	return parts
}

// fieldsIn returns the number of fields in a value of type t, nested ones included.
func (s *plainCounter) fieldsIn(t *goType) (n float64) {
	s.mem.spend(1)
	if t.kind == reflect.Array {
		return float64(s.types.kindWord(t, 2)) * s.fieldsIn(s.types.elem(t))
	}
	for _, f := range t.fields {
		n += 1 + s.fieldsIn(s.types.typeAt(f.typeAt))
	}
	return n
}
