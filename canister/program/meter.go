package program

import (
	"math"
	"slices"
)

const (
	// FuelExport names the i64 global of a metered module that holds the remaining fuel. The host sets it before a
	// call. The code checks it only at function entries and loop headers, so it can become negative; the host reads
	// that as 0.
	FuelExport = reservedPrefix + "fuel"

	// GrowExport names the global of a metered module that holds the result of the last memory.grow. Its type is
	// Program.Address. Recording it costs no fuel.
	GrowExport = reservedPrefix + "grow"

	// FuelExhausted is the value that the code stores in the FuelExport global just before it traps for lack of fuel.
	// It lets the host distinguish that trap from any other unreachable instruction.
	FuelExhausted = math.MinInt64

	// MeterVersion is the version of the fuel instrumentation. It must change whenever code that was compiled from
	// Metered's earlier output may no longer be used. It is part of the cache key of compiled code, but not of the
	// replicated state: all versions count the same fuel under one rule set.
	MeterVersion = 2
)

// Metered returns the module that the engine runs: p.Wasm with a fuel counter and flattened element segments. Each call
// builds it again, since only compilation needs it. The result is unspecified unless p.Wasm is valid.
func (p *Program) Metered() []byte { return p.metered(nil) }

// metered is Metered, with probes unless pr is nil.
func (p *Program) metered(pr *prober) []byte {
	m := &meter{module: &module{}, p: p, added: make(map[string]uint32), prober: pr}
	var order []sectionID
	var contents [len(sections)][]byte
	for r := (&reader{data: p.Wasm, pos: len(magic), end: len(p.Wasm)}); r.left() > 0; {
		id, s := r.part()
		order, contents[id] = append(order, sectionID(id)), m.section(sectionID(id), &s)
	}
	if pr != nil {
		pr.extend(&contents)
	}
	m.addInitHelpers(&contents)
	contents[typeSection] = m.typeSection() // written last, since the steps above add types
	out := slices.Clone(magic)
	for _, id := range order {
		out = appendSection(out, id, contents[id])
	}
	return out
}

// appendItems returns an encoded vector with count more items, which are already encoded.
func appendItems(vector []byte, count int, items []byte) []byte {
	r := reader{data: vector, end: len(vector)}
	count += int(r.u32())
	return slices.Concat(appendU32(nil, uint32(count)), r.data[r.pos:], items)
}

// Address returns the type of the memory's addresses.
func (p *Program) Address() ValType {
	if p.Wide {
		return I64
	}
	return I32
}

// meter adds the fuel counter to a rewritten module. It decodes only the sections that instructions refer to. It
// applies no size limits: those apply to the original module, which is smaller.
type meter struct {
	rewriter
	fuel  variable // the global of FuelExport
	grown variable // the global of GrowExport
	spare variable // holds the running fuel count of functions that are at the limit of locals

	inits  initHelpers
	prober *prober // nil without probes
}

// section returns the contents of the section at s, rewritten for fuel metering. It must be called in the module's
// section order, because it records declarations that later sections refer to.
func (m *meter) section(id sectionID, s *reader) []byte {
	count := s.u32()
	items := s.data[s.pos:]
	switch id {
	case typeSection:
		for range count {
			m.types = append(m.types, s.funcType())
		}
	case importSection:
		m.imports = make([]importedFunc, count)
	case functionSection:
		for range count {
			m.funcTypes = append(m.funcTypes, s.u32())
		}
	case tableSection:
		m.decodeTables(&reader{data: s.data, end: s.end})
	case globalSection:
		m.globals = make([]global, count)
		m.fuel, m.spare = variable{opGlobalGet, opGlobalSet, count}, variable{opGlobalGet, opGlobalSet, count + 1}
		zero := []byte{byte(I64), 1, opI64Const, 0, opEnd}
		m.grown = variable{opGlobalGet, opGlobalSet, count + 2}
		address := zero
		if m.p.Address() == I32 {
			address = []byte{byte(I32), 1, opI32Const, 0, opEnd}
		}
		return slices.Concat(appendU32(nil, count+3), items, zero, zero, address)
	case exportSection:
		export := appendU32(append(appendName(nil, FuelExport), byte(exportGlobal)), m.fuel.index)
		export = appendU32(append(appendName(export, GrowExport), byte(exportGlobal)), m.grown.index)
		return slices.Concat(appendU32(nil, count+2), items, export)
	case elementSection:
		return m.flattenElements(s, count)
	case dataCountSection:
		m.dataCount = int(count)
	case codeSection:
		return m.code(s)
	}
	return s.data
}

// code reads the function bodies from s and returns a code section in which each function counts its fuel.
func (m *meter) code(s *reader) []byte {
	out := appendU32(make([]byte, 0, 2*len(s.data)), uint32(len(m.funcTypes)))
	m.inits.first = uint32(m.funcCount())
	if m.prober != nil {
		m.prober.begin(m)
		m.inits.first = m.prober.logFunc + 1
	}
	var buffer []byte
	for i, typ := range m.funcTypes {
		code := s.take(uint64(s.u32()))
		f := meteredFunc{meter: m, r: reader{data: code, end: len(code)}, out: buffer[:0]}
		f.probes = m.prober.function(len(m.imports) + i)
		buffer = f.write(m.types[typ])
		out = append(appendU32(out, uint32(len(buffer))), buffer...)
	}
	return out
}
