package image

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// walker builds one image. It follows unexported fields, pointers and cycles, and skips process-local values:
// functions, channels, locks, loggers and connections.
type walker struct {
	modulePath string // the machine's module path; containers from other modules are read through their methods
	seen       map[place]*Image
	locks      locks
	parts      int
	// survey, if not nil, records the type of each value.
	survey *Survey
}

// place identifies an object in memory by address and type, since a struct and its first field share an address.
type place struct {
	typ     reflect.Type
	address uintptr
	length  int // the length, for a slice or map
}

const MaxParts = 3_000_000

// TooLarge is the panic value that aborts a walk after MaxParts values: the state machine is too large to compare.
type TooLarge struct{}

// Of returns a comparable deep copy of everything that is reachable from value, a state machine or a response. The
// copy omits process-local values (see walker), and holds only the text of an error. modulePath is the state machine's
// module path.
func Of(value any, modulePath string) *Image {
	if value == nil {
		return NewLeaf(Leaf, "nil", true)
	}
	if text := errorImage(reflect.ValueOf(value)); text != nil {
		return text
	}
	var out *Image
	retryWalk(func(ignoreLocks bool) {
		w := walker{modulePath: modulePath, seen: map[place]*Image{}, locks: locks{ignore: ignoreLocks}}
		defer w.locks.release()
		out = w.walkAny(value)
	})
	return out
}

// errorImage returns the image of an error's text. It returns nil if v is no error, or if its method Error panics, as
// that of a struct which embeds a nil error does.
func errorImage(v reflect.Value) *Image {
	if !v.Type().Implements(reflect.TypeFor[error]()) || v.Kind() == reflect.Pointer && v.IsNil() {
		return nil
	}
	defer func() { _ = recover() }()
	return NewLeaf(Leaf, "error "+strconv.Quote(v.Interface().(error).Error()), false)
}

// walk returns the image of v, which must be addressable and free of reflect's read-only flag; see open.
func (w *walker) walk(v reflect.Value) *Image {
	if w.parts++; w.parts > MaxParts {
		panic(TooLarge{})
	}
	w.survey.recordType(v.Type())
	switch how := layoutOf(v.Type()); {
	case how.stateless:
		return NewLeaf(Leaf, "", true)
	case how.special != nil:
		return how.special(w, v)
	}
	if v.Kind() == reflect.Struct {
		if out := w.container(v); out != nil {
			return out
		}
		return w.fields(v)
	}
	return w.value(v)
}

func (w *walker) value(v reflect.Value) *Image {
	switch v.Kind() {
	case reflect.Bool:
		return NewLeaf(Leaf, strconv.FormatBool(v.Bool()), !v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if v.Type() == reflect.TypeFor[time.Duration]() {
			return NewLeaf(Leaf, time.Duration(v.Int()).String(), v.Int() == 0)
		}
		return NewLeaf(Leaf, strconv.FormatInt(v.Int(), 10), v.Int() == 0)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return NewLeaf(Leaf, strconv.FormatUint(v.Uint(), 10), v.Uint() == 0)
	case reflect.Float32, reflect.Float64:
		return NewLeaf(Leaf, strconv.FormatFloat(v.Float(), 'g', -1, 64), v.Float() == 0)
	case reflect.Complex64, reflect.Complex128:
		return NewLeaf(Leaf, strconv.FormatComplex(v.Complex(), 'g', -1, 128), v.Complex() == 0)
	case reflect.String:
		return NewLeaf(Quoted, strings.Clone(v.String()), v.Len() == 0)
	case reflect.Pointer:
		return w.walkPointer(v)
	case reflect.Interface:
		if v.IsNil() {
			return NewLeaf(Leaf, "nil", true)
		}
		return w.walkDynamic(v.Elem())
	case reflect.Array:
		return w.elements(v)
	case reflect.Slice:
		return w.acyclic(v, w.elements)
	case reflect.Map:
		return w.acyclic(v, w.entries)
	}
	panic(fmt.Sprintf("fsmtest: cannot look into a %s", v.Type()))
}

// walkDynamic captures the value in an interface. Errors are compared by text, since they may carry stack traces that
// snapshots do not restore.
func (w *walker) walkDynamic(v reflect.Value) *Image {
	if text := errorImage(v); text != nil {
		return text
	}
	in := w.walkCopy(v)
	if layoutOf(v.Type()).stateless {
		return in
	}
	return withType(in, v.Type())
}

// walkCopy is like walk, but v need not be addressable: it may be a map element or the contents of an interface.
func (w *walker) walkCopy(v reflect.Value) *Image {
	if !v.CanAddr() {
		there := reflect.New(v.Type()).Elem()
		there.Set(v)
		v = there
	}
	return w.walk(v)
}

// walkPointer returns the image of a pointer's target, visiting each target once. A pointer that closes a cycle is not
// followed.
func (w *walker) walkPointer(v reflect.Value) *Image {
	if v.IsNil() {
		return NewLeaf(Leaf, "nil", true)
	}
	at := place{typ: v.Type(), address: v.Pointer()}
	if known, ok := w.seen[at]; ok {
		return known
	}
	w.seen[at] = cycleImage
	out := w.walk(v.Elem())
	w.seen[at] = out
	return out
}

// acyclic returns look(v), the image of the map or slice v. If the walk is already inside v, it returns the cycle
// placeholder instead. This is needed because a map or slice can contain itself without a pointer.
func (w *walker) acyclic(v reflect.Value, look func(reflect.Value) *Image) *Image {
	switch v.Type().Elem().Kind() {
	case reflect.Interface, reflect.Map, reflect.Slice, reflect.Struct, reflect.Array:
		at := place{v.Type(), v.Pointer(), v.Len()}
		if known, ok := w.seen[at]; ok {
			return known
		}
		w.seen[at] = cycleImage
		defer delete(w.seen, at)
	}
	return look(v)
}

var cycleImage = NewLeaf(Leaf, "(back)", false)

func (w *walker) fields(v reflect.Value) *Image {
	how := layoutOf(v.Type())
	for _, i := range how.locks {
		w.locks.take(open(v.Field(i)))
	}
	parts := make([]Part, 0, len(how.fields))
	for _, f := range how.fields {
		parts = append(parts, Part{f.name, w.walk(open(v.Field(f.index)))})
	}
	return join(Record, parts)
}

func (w *walker) elements(v reflect.Value) *Image {
	if v.Type().Elem().Kind() == reflect.Uint8 && v.Type().Elem().PkgPath() == "" {
		return NewLeaf(Quoted, string(v.Bytes()), v.Len() == 0)
	}
	parts := make([]Part, v.Len())
	for i := range parts {
		parts[i].Image = w.walk(open(v.Index(i)))
	}
	if isHeap(v.Type()) { // the order of a heap's elements depends on the insertion order
		slices.SortFunc(parts, func(a, b Part) int { return cmp.Compare(a.Sum, b.Sum) })
	}
	return join(List, parts)
}

func (w *walker) entries(v reflect.Value) *Image {
	var parts []mapEntry
	for entries := v.MapRange(); entries.Next(); {
		parts = append(parts, mapEntry{w.key(entries.Key()), entries.Value()})
	}
	return w.table(parts)
}

// mapEntry is a map entry whose value has not been walked yet.
type mapEntry struct {
	name  string
	value reflect.Value
}

// table returns the image of a map with the given entries. It walks them sorted by name, because the image of a cycle
// depends on where the walk enters it.
func (w *walker) table(entries []mapEntry) *Image {
	slices.SortStableFunc(entries, func(a, b mapEntry) int { return strings.Compare(a.name, b.name) })
	parts := make([]Part, len(entries))
	for i, e := range entries {
		if parts[i] = (Part{e.name, w.walkCopy(e.value)}); i > 0 && strings.TrimRight(parts[i-1].Name, "'") == e.name {
			parts[i].Name = parts[i-1].Name + "'" // distinct keys can have one name, such as pointers to equal values
		}
	}
	return join(Table, parts)
}

// key returns the name of a map entry in a path.
func (w *walker) key(v reflect.Value) string {
	switch v.Kind() {
	case reflect.String:
		return "[" + strconv.Quote(v.String()) + "]"
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return "[" + strconv.FormatInt(v.Int(), 10) + "]"
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return "[" + strconv.FormatUint(v.Uint(), 10) + "]"
	case reflect.Slice: // a radix tree has bytes as keys, often with a zero at the end
		return "[" + strconv.Quote(strings.TrimRight(string(v.Bytes()), "\x00")) + "]"
	}
	m := w.walkCopy(v)
	if text := m.format(3); len(text) < 80 && !strings.Contains(text, "...") && !strings.Contains(text, " entries") {
		return "[" + text + "]"
	}
	return fmt.Sprintf("[%s #%x]", v.Type(), m.Sum)
}
