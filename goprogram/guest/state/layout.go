package state

import (
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// layout caches what reflection reports of a type, for the graph. Unlike a shape, it ignores marshalers and tags.
type layout struct {
	typ  reflect.Type
	kind reflect.Kind // Invalid for an inert type
	size uintptr
	flat bool // the bytes are the whole value
	// preset is set if each value of the type is a preset, wherever it stands.
	preset bool
	// untrimmed is set if the bits do not show whether a value is empty, as for a sync.Map or a sync.Pool. Trailing
	// zeros of other types are skipped.
	untrimmed bool
	// unstable is set if a value of the type behaves differently in another instance of the module.
	unstable bool
	// template is set for an html/template.Template.
	template bool
	// retyped is set for a struct with a field whose type realType has replaced.
	retyped bool

	key, elem *layout
	fields    []fieldLayout
}

type fieldLayout struct {
	*layout
	name        string
	former      []string // the names in its tag
	step        uint64   // the hash of name
	offset      uintptr
	skipped     bool
	replaceable bool
}

// anchor is the layout of a node that only shows whether its object still exists.
var anchor = &layout{typ: reflect.TypeFor[struct{ _ byte }](), size: 1}

func (g *graph) layoutOf(t reflect.Type) *layout {
	if l := g.layouts[t]; l != nil {
		return l
	}
	l := &layout{typ: t, kind: t.Kind(), size: t.Size(), preset: isOpaque(t) || g.config.isOpenInterface(t),
		unstable: t == seedType || t == timerType}
	g.layouts[t] = l

	switch c, elem := classOf(t); {
	case isInertStruct(t):
		l.kind = reflect.Invalid
		l.template = fullName(t) == "html/template.Template"
		l.untrimmed = true
	case t == syncMapType:
		l.untrimmed = true
	case l.kind == reflect.Pointer:
		l.elem = g.layoutOf(t.Elem())
	case c == asPointer: // an atomic.Pointer
		l.kind = reflect.Pointer
		l.elem = g.layoutOf(elem)
	case l.kind == reflect.Struct:
		g.addFieldLayouts(l)
	case l.kind == reflect.Map:
		l.key = g.layoutOf(t.Key())
		l.elem = g.layoutOf(elem)
	case l.kind == reflect.Array || l.kind == reflect.Slice || l.kind == reflect.Chan:
		l.elem = g.layoutOf(t.Elem())
		l.flat = l.kind == reflect.Array && l.elem.flat
		l.untrimmed = l.kind == reflect.Array && l.elem.untrimmed
	default:
		l.flat = c.isScalar()
	}
	return l
}

// isInertStruct reports whether t is inert as a whole. A sync.Pool and a sync.Cond are not: fieldsOf leaves out their
// inert fields, and the others may be presets.
func isInertStruct(t reflect.Type) bool {
	name := fullName(t)
	return Inert(name) && name != "sync.Pool" && name != "sync.Cond"
}

func (g *graph) addFieldLayouts(l *layout) {
	isUsers := !g.config.isLibraryType(l.typ)
	l.untrimmed = len(fieldsOf(l.typ)) < l.typ.NumField()
	flatBytes := uintptr(0)
	for _, f := range fieldsOf(l.typ) {
		if l.typ == locationType && strings.HasPrefix(f.Name, "cache") {
			continue // it depends on the time at which the zone was loaded
		}

		part := g.layoutOf(f.Type)
		l.fields = append(l.fields, fieldLayout{layout: part, name: f.Name, step: mixString(0, f.Name), offset: f.Offset,
			former: rename.Former(f.Tag), skipped: Skipped(f.Tag),
			replaceable: isUsers && g.config.isReplaceable(f.Type) || isSchema(l.typ, f)})
		l.untrimmed = l.untrimmed || part.untrimmed
		l.retyped = l.retyped || part.retyped || f.Type != l.typ.Field(f.Index[0]).Type
		if part.flat {
			flatBytes += part.size
		}
	}
	l.flat = flatBytes == l.size && !l.unstable // padding may hold anything
}

// unit is like shape.unit.
func (l *layout) unit() (*layout, int) {
	n := 1
	for ; l.kind == reflect.Array; l = l.elem {
		n *= l.typ.Len()
	}
	return l, n
}
