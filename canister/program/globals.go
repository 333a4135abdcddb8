package program

import "encoding/binary"

// SnapshotGlobal describes a global as the Internet Computer lists it in the metadata of a canister snapshot.
type SnapshotGlobal struct {
	Type ValType
	// Mutable is the global's index in Program.Globals, or -1 for a constant.
	Mutable int
	// Lo and Hi are the bits of a constant. Only a v128 uses Hi.
	Lo, Hi uint64
}

// SnapshotGlobals returns the exported globals of a module in the order of their exports, followed by its other mutable
// globals. It omits references and the clock (Program.HasClock).
//
// Preconditions: the engine has accepted the module under the given rule set.
func SnapshotGlobals(wasm []byte, rules uint64) ([]SnapshotGlobal, error) {
	unpacked, err := unpack(wasm, rules)
	if err != nil {
		return nil, err
	}
	m, err := decode(unpacked)
	if err != nil {
		return nil, err
	}
	all, mutable := make([]SnapshotGlobal, len(m.globals)), 0
	for i, g := range m.globals {
		all[i] = SnapshotGlobal{Type: g.typ, Mutable: -1}
		if g.mutable {
			all[i].Mutable = mutable
			mutable++
		} else if !g.typ.isRef() {
			all[i].Lo, all[i].Hi = constantBits(g, all[:i])
		}
	}
	var list []SnapshotGlobal
	exported := make([]bool, len(all))
	for _, e := range m.exports {
		if e.kind == exportGlobal && !all[e.index].Type.isRef() {
			list, exported[e.index] = append(list, all[e.index]), true
		}
	}
	for i, g := range all {
		if g.Mutable >= 0 && !exported[i] {
			list = append(list, g)
		}
	}
	return list, nil
}

// constantBits evaluates the valid initializer of a global that is no reference. earlier holds the globals before it.
func constantBits(g global, earlier []SnapshotGlobal) (lo, hi uint64) {
	r := &reader{data: g.init, end: len(g.init)}
	var stack []uint64 // the low words; nothing computes with a v128, so it is the only value of its expression
	for op := r.u8(); op != opEnd; op = r.u8() {
		switch op {
		case opI32Const, opI64Const:
			lo = uint64(r.sleb(64))
		case opF32Const:
			lo = uint64(binary.LittleEndian.Uint32(r.take(4)))
		case opF64Const:
			lo = binary.LittleEndian.Uint64(r.take(8))
		case prefixSIMD:
			r.u32() // simdConst
			lo, hi = binary.LittleEndian.Uint64(r.take(8)), binary.LittleEndian.Uint64(r.take(8))
		case opGlobalGet:
			from := earlier[r.u32()]
			lo, hi = from.Lo, from.Hi
		default:
			if g.typ == I64 {
				op = narrowed[op]
			}
			n := len(stack) - 2
			lo, stack = arith(op, stack[n], stack[n+1]), stack[:n]
		}
		stack = append(stack, lo)
	}
	if g.typ == I32 {
		lo = uint64(uint32(lo))
	}
	return lo, hi
}
