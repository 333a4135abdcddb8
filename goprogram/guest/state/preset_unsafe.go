package state

import (
	"path"
	"reflect"
	"runtime"
	"strings"
	"unsafe"
)

// preset is a value that cannot be saved, such as a function, and that initialization has produced. While the state
// holds the same bits and their data is unchanged, the next version's value at the same path stands for it.
type preset struct {
	bits   string
	source unsafe.Pointer // the address of the value, until the baseline is settled
	// own is set if the value is a field of the state's own struct.
	own bool

	judged, intact, shares bool     // cache writer.isIntact
	sum                    looseSum // set only for a migration
}

// presetIndex finds the nodes of presets.
type presetIndex struct {
	byAddress map[uintptr]*node
	byValue   map[presetKey]*node // the first with the value
}

type presetKey struct {
	typ  reflect.Type
	bits string
}

func bitsOf(p unsafe.Pointer, size uintptr) string { return string(unsafe.Slice((*byte)(p), size)) }

// addPreset adds a node with a copy of the value at p, unless that is zero.
func (g *graph) addPreset(at position, l *layout, p unsafe.Pointer) {
	if usedBytes(p, l.size) == 0 {
		return
	}
	n := g.link(at, nodeKey{kind: presetNode, at: g.copyOf(reflect.NewAt(l.typ, p).Elem()).at, layout: l})
	if n == nil {
		return
	}
	n.preset = &preset{bits: bitsOf(p, l.size), source: p}

	x := &g.presets
	if x.byValue == nil {
		*x = presetIndex{byAddress: map[uintptr]*node{}, byValue: map[presetKey]*node{}}
	}
	if key := (presetKey{l.typ, n.preset.bits}); x.byValue[key] == nil {
		x.byValue[key] = n
	}
	if !at.copied {
		x.byAddress[uintptr(p)] = n
	}
}

// find returns the preset that equals the value at p, or nil. unmoved reports whether it was at p from the start.
func (x presetIndex) find(t reflect.Type, p unsafe.Pointer) (n *node, unmoved bool) {
	bits := unsafe.String((*byte)(p), t.Size())
	if n := x.byAddress[uintptr(p)]; n != nil && n.layout.typ == t && n.preset.bits == bits {
		return n, true
	}
	return x.byValue[presetKey{t, bits}], false
}

// codeOf describes the code behind the value at p. A container whose comparison has other code would misread its data.
// ok is false for a hash function of the runtime, whose key is new in each instance.
func (c *Config) codeOf(t reflect.Type, p unsafe.Pointer) (code string, ok bool) {
	v := reflect.NewAt(t, p).Elem()
	switch t.Kind() {
	case reflect.Interface:
		return v.Elem().Type().String(), true
	case reflect.Uintptr:
		return bitsOf(p, t.Size()), true
	case reflect.Func:
	default:
		return "", true
	}

	frame := ownFrame(v.Pointer())
	if usesRuntimeHash(frame.Function) {
		return "", false
	}
	if !isReadOnly(*(*unsafe.Pointer)(p)) {
		return c.Initializer, true // which decides the captured variables too
	}
	if code = innermost(c.Functions[withoutVersion(frame.File)], frame.Line); code == "" {
		code = frame.Function
	}
	return code, true
}

func usesRuntimeHash(function string) bool {
	return strings.HasPrefix(function, "runtime.") || strings.HasPrefix(function, "type:") ||
		strings.HasPrefix(function, "hash/maphash.")
}

// withoutVersion returns the path of a file without the version that a replaced module has in it.
func withoutVersion(file string) string {
	module, rest, ok := strings.Cut(file, "@")
	if !ok {
		return file
	}
	_, rest, _ = strings.Cut(rest, "/")
	return path.Join(module, rest)
}

// innermost returns the hashes of the innermost functions on a line.
func innermost(functions []Function, line int) (hashes string) {
	shortest := 0
	for _, f := range functions {
		lines := f.LastLine - f.FirstLine + 1
		switch {
		case line < f.FirstLine || line > f.LastLine:
		case hashes == "" || lines < shortest:
			hashes = f.Hash
			shortest = lines
		case lines == shortest:
			hashes += f.Hash
		}
	}
	return hashes
}

// ownFrame returns a place in the source of the function that begins at entry. In Wasm, the entry itself may belong
// to an inlined call.
func ownFrame(entry uintptr) runtime.Frame {
	for pc := entry + 1; ; pc++ {
		if frame, _ := runtime.CallersFrames([]uintptr{pc}).Next(); frame.Func != nil || frame.Entry != entry {
			return frame
		}
	}
}

// skippedValue is a function or interface in a skipped field of one of New's objects.
type skippedValue struct {
	node   *node
	offset uintptr
	label  string
	bits   string
}

// noteSkipped notes the value that holds the skipped field f of a struct, if that field is code.
func (g *graph) noteSkipped(at position, owner *layout, f *fieldLayout, v typedValue) {
	isCode := f.kind == reflect.Func || f.kind == reflect.Interface
	if isCode && !at.copied && usedBytes(v.at, v.layout.size) > 0 {
		g.skipped = append(g.skipped, skippedValue{node: at.node, offset: uintptr(v.at) - at.node.start(),
			label: structName(owner.typ) + "." + f.name, bits: bitsOf(v.at, v.layout.size)})
	}
}

// movedFields returns the skipped fields whose structs were moved by assignment, as in a swap or a sort. Load fills
// New's objects in place, so it would leave another struct's function there.
func (g *graph) movedFields() (labels []string) {
	type key struct{ label, bits string }
	initial := map[key]bool{}
	for _, s := range g.skipped {
		initial[key{s.label, s.bits}] = true
	}

	reported := map[string]bool{}
	for _, s := range g.skipped {
		if s.node.at == nil || reported[s.label] {
			continue
		}
		now := bitsOf(unsafe.Add(s.node.at, s.offset), uintptr(len(s.bits)))
		if now != s.bits && initial[key{s.label, now}] {
			reported[s.label] = true
			labels = append(labels, s.label)
		}
	}
	return labels
}

// skippedCode returns a hash of the functions in the skipped fields of the struct at p, or 0 if there is none. If one
// has captured variables, the hash is unequal to any other.
func (c *Config) skippedCode(s *shape, p unsafe.Pointer, salt uint64) (sum uint64) {
	for _, f := range s.skipped {
		field := unsafe.Add(p, f.Offset)
		if f.Type.Kind() != reflect.Func || *(*unsafe.Pointer)(field) == nil {
			continue
		}
		if !isReadOnly(*(*unsafe.Pointer)(field)) {
			return salt
		}
		code, _ := c.codeOf(f.Type, field)
		sum = mixString(mixString(sum, f.Name), code)
	}
	return sum
}
