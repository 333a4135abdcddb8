package state

import (
	"bytes"
	"reflect"
	"slices"
	"sort"
	"unsafe"
)

// A hook is the marshaler of one of the user's types. This file finds what hooks would lose, although an upgrade could
// have kept it. The name of such a loss is TYPE.METHOD.

// hookedValue is a value that a hook has saved.
type hookedValue struct {
	shape *shape
	field *field
	place addressRange  // where the value was, which may be a buffer
	copy  reflect.Value // a pointer
	// data is the marshaler's result, if hasData is set. keptBytes counts that of the binary hooks up to this value.
	data      []byte
	hasData   bool
	keptBytes int
}

// maxKeptBytes bounds the memory from which the round trips of binary hooks choose their sample.
const maxKeptBytes = 16 << 20

func (s *shape) hookName() string { return structName(s.typ) + "." + marshalers[s.class-asBinary].name }

// hookName names the hook that has saved the value, with the new version's name of the type.
func (c *conversion) hookName() string {
	return structName(c.to.typ) + "." + marshalers[c.from.class-asBinary].name
}

// noteHooked notes the value at v, for which the hook has returned data.
func (w *writer) noteHooked(s *shape, v reflect.Value, data []byte) {
	h := hookedValue{shape: s, field: w.field, place: addressRange{v.Addr().UnsafePointer(), s.size},
		copy: reflect.New(s.typ)}
	h.copy.Elem().Set(v)
	if n := len(w.hooked); n > 0 {
		h.keptBytes = w.hooked[n-1].keptBytes
	}

	if s.class == asText {
		h.hasData = true
	} else if len(data) <= roundTripBytes && h.keptBytes+len(data) <= maxKeptBytes {
		h.hasData = true
		h.keptBytes += len(data)
	}
	if h.hasData {
		h.data = bytes.Clone(data)
	}
	w.hooked = append(w.hooked, h)
}

// hookLoss returns a loss by the hook of h, and notes the hook's package, which the loss's name lacks.
func (w *writer) hookLoss(h hookedValue, effect string) loss {
	name := h.shape.hookName()
	w.ties.annex.lossyHooks = append(w.ties.annex.lossyHooks, member{h.shape.pkg, name})
	return loss{kind: other, name: name, detail: h.field.label + " is saved by " + name + ", " + effect}
}

// hookLosses returns the losses of all hooks. It runs unmarshalers, so the state must have been written.
func (w *writer) hookLosses(start *Baseline, blocks []span) (losses []loss) {
	if len(w.hooked) == 0 {
		return nil
	}

	if isAlone := w.plan.shapes[0].elem.class.isMarshaled(); !isAlone {
		losses = w.splitObjects(start, blocks)
	}

	for _, values := range w.hookedByShape() {
		w.noteFilled(values)
		losses = append(losses, w.omissions(values)...)
	}
	return losses
}

// hookedByShape returns the values of each hook. Tests that run out of budget should have seen data in every field, so
// a value comes early if it is the first with data in one.
func (w *writer) hookedByShape() (all [][]*hookedValue) {
	type group struct {
		unseen      []reflect.StructField
		early, late []*hookedValue
	}
	groups := make([]*group, len(w.plan.shapes))
	for i := range w.hooked {
		h := &w.hooked[i]
		g := groups[h.shape.index]
		if g == nil {
			g = &group{unseen: slices.Clone(fieldsOf(h.shape.typ))}
			groups[h.shape.index] = g
		}

		unseen := len(g.unseen)
		g.unseen = slices.DeleteFunc(g.unseen, func(f reflect.StructField) bool {
			return usedBytes(unsafe.Add(h.copy.UnsafePointer(), f.Offset), f.Type.Size()) > 0
		})
		if len(g.unseen) < unseen {
			g.early = append(g.early, h)
		} else {
			g.late = append(g.late, h)
		}
	}

	for _, g := range groups {
		if g != nil {
			all = append(all, append(g.early, g.late...))
		}
	}
	return all
}

// splitObjects returns a loss for each hook that reaches an object that the rest of the state reaches too. The
// unmarshaler would make a second one.
func (w *writer) splitObjects(start *Baseline, blocks []span) (losses []loss) {
	probe := newProbe(start, w.plan.byFields)
	variables := indexOf(w.graph.nodes, (*node).existedBeforeNew)
	reported := map[*shape]bool{}

	for _, h := range w.hooked {
		if reported[h.shape] {
			continue
		}
		report := func(at unsafe.Pointer, beside *field) {
			if reported[h.shape] || variables.containing(uintptr(at)) != nil || w.plan.isStatic(at) {
				return // an unmarshaler can refer to a variable again
			}
			reported[h.shape] = true
			losses = append(losses,
				w.hookLoss(h, "and shares an object with "+beside.label+": an upgrade would make two objects of it"))
		}

		// The probe keeps the spans of the earlier hooks.
		earlier := len(probe.spans.list)
		probe.visitSpan = func(s *span, index int) {
			isData := hasIdentity(s.unit) && !(s.unit.size == 1 && s.count > 1) // bytes are shared to save copying
			i := sort.Search(len(blocks), func(i int) bool { return blocks[i].end() > s.start() })
			switch {
			case !isData:
			case s.start() >= uintptr(h.place.at) && s.end() <= uintptr(h.place.at)+h.place.size: // as in a list.List
			case i < len(blocks) && blocks[i].start() < s.end():
				report(s.at, blocks[i].field)
			case index < earlier && s.unit.class == asStruct && !s.unit.library: // a library may share its nodes
				report(s.at, probe.spans.list[index].field)
			}
		}

		maps := len(probe.maps)
		probe.field = h.field
		probe.scan(probe.plan.add(h.shape.typ, h.field.label), h.copy.UnsafePointer(), 1)
		probe.walkOn()
		for _, m := range probe.maps[maps:] {
			if i := w.mapIndex[m.at]; i > 0 {
				report(m.at, w.maps[i-1].field)
			}
		}
	}
	return losses
}
