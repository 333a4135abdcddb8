package state

import (
	"slices"
	"time"
	"unsafe"
)

// reuse decides whether an object of New takes the contents of a saved object that is not its counterpart, but stands
// at its place. That gives values to the skipped fields of an object that a method has replaced. For version 1, which
// identifies no objects, it is the only way to keep skipped fields valid.
type reuse struct {
	allowed  bool
	taken    []addressRange          // memory that must not be reused
	reserved map[unsafe.Pointer]bool // the counterparts
	initial  nodeIndex               // the objects of New that nothing else refers to
}

type addressRange struct {
	at   unsafe.Pointer
	size uintptr
}

func (r addressRange) overlaps(other addressRange) bool {
	return uintptr(r.at) < uintptr(other.at)+other.size && uintptr(other.at) < uintptr(r.at)+r.size
}

func (l *loader) prepareReuse(create func() *Baseline) {
	l.reserved = map[unsafe.Pointer]bool{}
	l.allowed = l.plan.skips && l.plan.shapes[0].elem.refers
	if !l.allowed {
		return
	}
	if l.version > 1 {
		l.initial = indexOf(l.start.graph.nodes, func(n *node) bool { return !n.watched && !n.permanent })
		return
	}

	// All that the first result of New reaches is taken, and a second result is filled.
	w := newWriter(l.start, nil)
	w.walk(l.start.root)
	for _, s := range w.spans.list {
		l.taken = append(l.taken, addressRange{s.at, s.end() - s.start()})
	}
	for _, m := range w.maps {
		l.taken = append(l.taken, addressRange{m.at, 1})
	}
	l.start = create()
}

// reusesBlock reports whether b, whose values c converts, is loaded into the object current, and then reserves that.
func (l *loader) reusesBlock(b *savedBlock, c *conversion, current unsafe.Pointer) bool {
	if current == nil || l.origin == allocated || b.unit != c.from || b.count != 1 || b.static || b.counterpart != nil {
		return false
	}
	if l.version == 1 {
		return l.claim(current, c.to.size)
	}

	// The skipped fields of a reused object may refer to the objects behind it, so those are reused too.
	if len(c.to.skipped) == 0 && l.origin != reused {
		return false
	}
	// New's functions must be those that the saved object had.
	if b.note != nil && b.note.code != 0 && b.note.code != l.config.skippedCode(c.to, current, 2) {
		return false
	}
	return l.claim(current, c.to.size)
}

// reusesMap is like reusesBlock, for a map.
func (l *loader) reusesMap(m *savedMap, current unsafe.Pointer) bool {
	inReused := l.origin == reused || l.version == 1 && l.origin != allocated
	return current != nil && m.counterpart == nil && inReused && l.claim(current, 1)
}

// claim reports whether memory that was reachable from the root before Load is free, and then reserves it.
func (l *loader) claim(p unsafe.Pointer, size uintptr) bool {
	if !l.allowed || size == 0 || p == unsafe.Pointer(time.UTC) || p == unsafe.Pointer(time.Local) {
		return false
	}
	if l.version > 1 {
		if n := l.initial.containing(uintptr(p)); n == nil || l.reserved[n.at] || l.reserved[p] {
			return false
		}
	}

	r := addressRange{p, size}
	if slices.ContainsFunc(l.taken, r.overlaps) {
		return false
	}
	l.taken = append(l.taken, r)
	return true
}
