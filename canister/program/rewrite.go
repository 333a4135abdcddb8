package program

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
)

// rewriter holds the additions to the original module.
type rewriter struct {
	*module
	p          *Program
	newTypes   []FuncType
	added      map[string]uint32 // the index of each of newTypes, by FuncType.String
	depth      uint32            // index of the global that counts the call stack's depth
	helpers    []helper          // functions that come after the module's own
	charge     uint32            // index of the helper that charges fuel for an i32 length
	chargeWide uint32            // like charge, for a length of the memory's address type
	grow       uint32            // index of the helper that replaces memory.grow
	callback   uint32            // index of the helper that calls callbacks
}

// helper is a function that preparation adds.
type helper struct {
	typ  uint32
	code []byte
}

// help adds a helper function and returns its index.
func (w *rewriter) help(typ FuncType, code []byte) uint32 {
	w.helpers = append(w.helpers, helper{w.typeOf(typ), code})
	return uint32(w.funcCount() + len(w.helpers) - 1)
}

// addHelpers adds the helper functions for bulk memory charges, memory.grow and callbacks.
func (w *rewriter) addHelpers() {
	if w.p.HasMemory {
		length := FuncType{Params: []ValType{I32}, Results: []ValType{I32}}
		w.charge = w.help(length, w.chargeBody())
		w.chargeWide = w.charge
		address := length
		if w.wide() {
			address = FuncType{Params: []ValType{I64}, Results: []ValType{I64}}
			w.chargeWide = w.help(address, w.chargeWideBody())
		}
		w.grow = w.help(address, w.growBody())
	}
	if w.p.HasTable {
		w.callback = w.help(FuncType{Params: []ValType{I64, I64}}, w.callbackBody())
	}
}

// rewrite writes the prepared module and fills in p.Globals.
func (m *module) rewrite(p *Program) ([]byte, error) {
	w := &rewriter{module: m, p: p, added: make(map[string]uint32), depth: uint32(len(m.globals))}
	w.addHelpers()
	code, err := w.codeSection()
	if err != nil {
		return nil, err
	}
	out := append([]byte(nil), magic...)
	out = appendSection(out, typeSection, w.typeSection())
	out = appendSection(out, importSection, w.importSection())
	out = appendSection(out, functionSection, w.functionSection())
	out = appendSection(out, tableSection, w.tableSection())
	out = appendSection(out, memorySection, w.memorySection())
	out = appendSection(out, globalSection, w.globalSection())
	out = appendSection(out, exportSection, w.exportSection())
	out = appendSection(out, elementSection, m.elements)
	if m.dataCount >= 0 {
		out = appendSection(out, dataCountSection, appendU32(nil, uint32(m.dataCount)))
	}
	const heads = 12 // room for two section headers
	data := w.dataSection()
	out = appendSection(slices.Grow(out, len(code)+len(data)+heads), codeSection, code)
	return appendSection(out, dataSection, data), nil
}

func appendSection(out []byte, id sectionID, contents []byte) []byte {
	if len(contents) == 0 {
		return out
	}
	out = appendU32(append(out, byte(id)), uint32(len(contents)))
	return append(out, contents...)
}

// typeOf returns an index for the function type t. The first call for a type appends it to the module's types, even if
// the original module has an equal one.
func (w *rewriter) typeOf(t FuncType) uint32 {
	key := t.String()
	if i, ok := w.added[key]; ok {
		return i
	}
	i := uint32(len(w.types) + len(w.newTypes))
	w.newTypes, w.added[key] = append(w.newTypes, t), i
	return i
}

func (w *rewriter) typeSection() []byte {
	out := appendU32(nil, uint32(len(w.types)+len(w.newTypes)))
	for _, list := range [][]FuncType{w.types, w.newTypes} {
		for _, t := range list {
			out = appendValTypes(append(out, 0x60), t.Params)
			out = appendValTypes(out, t.Results)
		}
	}
	return out
}

func appendValTypes(out []byte, types []ValType) []byte {
	out = appendU32(out, uint32(len(types)))
	for _, t := range types {
		out = append(out, byte(t))
	}
	return out
}

func (w *rewriter) importSection() []byte {
	if len(w.imports) == 0 {
		return nil
	}
	out := appendU32(nil, uint32(len(w.imports)))
	for _, imp := range w.imports {
		out = appendName(appendName(out, imp.module), imp.name)
		out = appendU32(append(out, 0), imp.typ)
	}
	return out
}

func (w *rewriter) functionSection() []byte {
	out := appendU32(nil, uint32(len(w.funcTypes)+len(w.helpers)))
	for _, t := range w.funcTypes {
		out = appendU32(out, t)
	}
	for _, h := range w.helpers {
		out = appendU32(out, h.typ)
	}
	return out
}

func (w *rewriter) tableSection() []byte {
	if len(w.tables) == 0 {
		return nil
	}
	out := appendU32(nil, uint32(len(w.tables)))
	for _, t := range w.tables {
		out = append(out, t.raw...)
	}
	return out
}

func (w *rewriter) memorySection() []byte {
	if !w.p.HasMemory {
		return nil
	}
	flags := byte(1) // the limits include a maximum
	if w.p.Wide {
		flags |= 4
	}
	out := []byte{1, flags}
	return binary.AppendUvarint(binary.AppendUvarint(out, w.p.MemoryMin), w.p.MemoryMax)
}

func (w *rewriter) globalSection() []byte {
	added := uint32(1)
	if w.p.HasClock {
		added++
	}
	out := appendU32(nil, uint32(len(w.globals))+added)
	for _, g := range w.globals {
		mutable := byte(0)
		if g.mutable {
			mutable = 1
			w.p.Globals = append(w.p.Globals, g.typ)
		}
		out = append(append(out, byte(g.typ), mutable), g.init...)
	}
	out = append(out, byte(I32), 1, opI32Const, 0, opEnd) // the stack depth global: a mutable i32, initially 0
	if w.p.HasClock {
		w.p.Globals = append(w.p.Globals, I64)
		out = append(out, byte(I64), 1, opI64Const, 0, opEnd)
	}
	return out
}

func (w *rewriter) exportSection() []byte {
	var out []byte
	count := 0
	add := func(name string, kind exportKind, index uint32) {
		out = appendU32(append(appendName(out, name), byte(kind)), index)
		count++
	}
	for _, e := range w.exports {
		add(e.name, e.kind, e.index)
	}
	add(DepthExport, exportGlobal, w.depth)
	n := 0
	for i, g := range w.globals {
		if g.mutable {
			add(GlobalExport(n), exportGlobal, uint32(i))
			n++
		}
	}
	if w.p.HasClock {
		add(GlobalExport(n), exportGlobal, w.depth+1)
	}
	if w.p.HasMemory {
		add(MemoryExport, exportMemory, 0)
	}
	if w.start != nil {
		add(StartExport, exportFunc, *w.start)
	}
	if w.p.HasTable {
		add(CallbackExport, exportFunc, w.callback)
	}
	return append(appendU32(nil, uint32(count)), out...)
}

// dataSection returns the new data section: passive segments are kept, and each active one is replaced by an empty
// segment.
func (w *rewriter) dataSection() []byte {
	if len(w.segments) == 0 {
		return nil
	}
	out := appendU32(nil, uint32(len(w.segments)))
	for _, seg := range w.segments {
		out = append(out, 1)
		if !seg.passive {
			out = append(out, 0)
			continue
		}
		out = append(appendU32(out, uint32(len(seg.bytes))), seg.bytes...)
	}
	return out
}

func (w *rewriter) codeSection() ([]byte, error) {
	out := make([]byte, 0, 2*len(w.data)) // twice the module's size is usually enough
	out = appendU32(out, uint32(len(w.bodies)+len(w.helpers)))
	w.p.weights = make([]uint32, w.funcCount())
	work, maxWork := 0, maxModuleWork(w.rules)
	var scratch []byte
	for i, b := range w.bodies {
		code, cost, err := w.body(scratch[:0], b, len(w.imports)+i)
		scratch = code
		if work += cost; err == nil && work > maxWork {
			err = &Refusal{Section: sections[codeSection].name, Offset: b.start, Reason: fmt.Sprintf("the functions up to here are more than %d units of work for the compiler together", maxWork)}
		}
		if err != nil {
			err.Reason += " (function " + strconv.Itoa(len(w.imports)+i) + ")"
			return nil, err
		}
		out = append(appendU32(out, uint32(len(code))), code...)
	}
	for _, h := range w.helpers {
		out = append(appendU32(out, uint32(len(h.code))), h.code...)
	}
	return out, nil
}
