package program

import "slices"

// The engine precomputes a table only from active segments that list function indices at a constant offset within the
// table. For every other element it compiles start-up code, at about 40 µs each, which work.go does not count. Since
// no instruction may write a table, flattenElements can compute the tables and write them in the cheap form.

// Flags that begin an element segment.
const (
	elemInactive = 1 << iota
	elemExplicit // an active segment names its table; an inactive one only declares functions
	elemExprs    // the elements are expressions, not function indices
)

// tableImage is the contents of a module's tables after instantiation.
type tableImage struct {
	*module
	entries  [][]uint32 // by table: function index + 1, or 0 for null
	declared []uint32   // functions that segments name, and that code may therefore refer to
	overflow int        // a table that a segment does not fit, or -1
}

// flattenElements returns an element section with the same effect as the count segments at s.
func (m *module) flattenElements(s *reader, count uint32) []byte {
	t := &tableImage{module: m, overflow: -1}
	for _, table := range m.tables {
		t.entries = append(t.entries, make([]uint32, table.min))
	}
	for range count {
		if !t.apply(s) {
			return s.data
		}
	}
	segments := t.segments()
	if len(segments) > maxSegments { // too many gaps for the engine: slow to compile, but still valid
		return s.data
	}
	return append(appendU32(nil, uint32(len(segments))), slices.Concat(segments...)...)
}

// apply applies the segment at s. It reports false for an invalid one.
func (t *tableImage) apply(s *reader) (ok bool) {
	flags, table, offset := s.u32(), 0, uint64(0)
	active := flags&elemInactive == 0
	if active {
		if flags&elemExplicit != 0 {
			table = int(s.u32())
		}
		if table >= len(t.tables) {
			return false
		}
		typ := I32
		if t.tables[table].wide {
			typ = I64
		}
		if offset, ok = t.evaluate(s.constExpr(t.module, 0), typ, true); !ok {
			return false
		}
	}
	if flags&(elemInactive|elemExplicit) != 0 {
		s.u8() // the kind or type of the elements
	}
	values := make([]uint32, s.count("elements", maxElements))
	for i := range values {
		values[i] = t.element(s, flags)
	}
	switch {
	case !active:
	case offset > t.tables[table].min || uint64(len(values)) > t.tables[table].min-offset:
		t.overflow = table
	default:
		copy(t.entries[table][offset:], values)
	}
	return s.err == nil
}

// element reads an element and returns it as an entry.
func (t *tableImage) element(s *reader, flags uint32) uint32 {
	if flags&elemExprs != 0 {
		expr := s.constExpr(t.module, 0)
		if s = (&reader{data: expr, end: len(expr)}); s.u8() != opRefFunc {
			return 0
		}
	}
	function := s.u32()
	t.declared = append(t.declared, function)
	return function + 1
}

// segments returns one segment that declares functions, and one for each run of entries that are not null.
func (t *tableImage) segments() [][]byte {
	slices.Sort(t.declared)
	out := [][]byte{appendFunctions([]byte{elemInactive | elemExplicit}, slices.Compact(t.declared), 0)}
	if t.overflow >= 0 { // an empty segment beyond the end fails the instantiation in the same way
		table := t.tables[t.overflow]
		return append(out, append(t.activeHead(elemExprs, t.overflow, int(table.min)+1), byte(table.ref), 0))
	}
	for table, entries := range t.entries {
		for at := 0; at < len(entries); at++ {
			n := slices.Index(entries[at:], 0)
			if n < 0 {
				n = len(entries) - at
			}
			if n > 0 {
				out = append(out, appendFunctions(t.activeHead(0, table, at), entries[at:at+n], 1))
			}
			at += n
		}
	}
	return out
}

// activeHead returns an active segment up to the end of its offset.
func (t *tableImage) activeHead(flags byte, table, offset int) []byte {
	constant := byte(opI32Const)
	if t.tables[table].wide {
		constant = opI64Const
	}
	out := append(appendU32([]byte{flags | elemExplicit}, uint32(table)), constant)
	return append(appendS64(out, int64(offset)), opEnd)
}

// appendFunctions appends the element kind and the function indices, which are the values less bias.
func appendFunctions(out []byte, values []uint32, bias uint32) []byte {
	out = appendU32(append(out, 0), uint32(len(values)))
	for _, v := range values {
		out = appendU32(out, v-bias)
	}
	return out
}
