package program

import (
	"encoding/binary"
	"math/bits"
)

// Most instructions are simple: they cost one unit of work, do not branch, and are not rewritten, except loads under
// pricedLoads. To decode one takes several branches that the CPU cannot predict, so walk steps over them by a table.

// simpleOp describes the opcode of a simple instruction.
type simpleOp struct {
	isSimple   bool
	pops, push uint8
	// aligns is 1 if an alignment follows the opcode, and numbers is 1 if a LEB128 ends the instruction.
	aligns, numbers uint8
	// sets is 1 if the instruction assigns to a local.
	sets uint8
	// namesGlobal is set if its number is the index of a global.
	namesGlobal bool
}

var simpleOps = describeSimpleOps()

// describeSimpleOps asks the decoder about each simple opcode, with immediates that are zero.
func describeSimpleOps() (table [256]simpleOp) {
	m := &module{globals: make([]global, 1)}
	for _, span := range [][2]byte{{opDrop, opSelect}, {opLocalGet, opGlobalSet}, {opI32Load, opLastStore},
		{opI32Const, opI64Const}, {opI32Eqz, opLastNumeric}} {
		for op := span[0]; op <= span[1]; op++ {
			var in instruction
			m.next(&reader{data: []byte{op, 0, 0}, end: 3}, &in)

			immediates := uint8(in.end - 1)
			table[op] = simpleOp{isSimple: true, pops: uint8(in.pops), push: uint8(in.push), aligns: immediates / 2,
				numbers: min(immediates, 1), namesGlobal: op == opGlobalGet || op == opGlobalSet}
		}
	}
	table[opLocalSet].sets = 1
	table[opLocalTee].sets = 1
	return table
}

// skipSimple applies up to limit simple instructions to w, and returns their number. It stops before any instruction
// that the decoder might refuse, so that all errors come from there.
func (m *module) skipSimple(r *reader, w *walker, limit int) (n int) {
	code := r.data[r.pos:r.end]
	globals := uint64(min(len(m.globals), 0x80))

	for ; n < limit && len(code) >= 8; n++ {
		op := &simpleOps[code[0]]
		immediates := binary.LittleEndian.Uint64(code) >> 8

		// A number of up to four bytes fits into any type. An alignment from 0x40 on is long, or names a memory.
		numberBytes := bits.TrailingZeros32(^uint32(immediates>>(8*op.aligns))&0x80808080)/8 + 1
		numberBytes *= int(op.numbers)
		isUsual := numberBytes <= 4 && uint8(immediates)*op.aligns < 0x40
		if !op.isSimple || !isUsual || (op.namesGlobal && immediates&0xff >= globals) {
			break
		}

		w.apply(int(op.pops), int(op.push))
		w.sets += int(op.sets)
		code = code[1+int(op.aligns)+numberBytes:]
	}
	r.pos = r.end - len(code)
	return n
}
