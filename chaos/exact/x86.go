//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"iter"
	"strings"
	"syscall"
)

// instruction is a decoded amd64 instruction. The decoder knows the lengths of the instructions that Go's compiler
// emits; it is not meant for hand-written assembly.
type instruction struct {
	// at is the instruction's address.
	at uint64
	// next is the address of the following instruction.
	next uint64
	// opcode is 0x0fXX for an opcode of the two-byte map.
	opcode int
	// locked is set if the instruction has the LOCK prefix.
	locked bool
	// wide is set if its operands have 64 bits.
	wide bool
	// memory is set if it has a memory operand.
	memory bool
	// relative is set if the memory operand is relative to the instruction pointer.
	relative bool
	// offset is the memory operand's displacement, or the distance of a call or a jump, in bytes.
	offset int64

	// base is the memory operand's base register, numbered from 1, or 0 for none.
	base byte
	// index is the memory operand's index register, numbered in the same way.
	index byte
	// scale is the number of bits by which the index is shifted.
	scale byte

	// register is the register number, from 0, in the reg field of the ModRM byte.
	register byte
	// operand is the register number in its r/m field. It is meaningful only if there is no memory operand.
	operand byte
}

// The operands of each opcode, 16 in a row: '.' none, 'm' ModRM, '1' an immediate byte, '4' an immediate word, 'b' and
// 'w' ModRM with such an immediate, 'p' a prefix, '8' an immediate of the operand's size, 't' ModRM with an immediate
// for TEST only.
const (
	oneByteOperands = "mmmm14..mmmm14.." + "mmmm14..mmmm14.." + "mmmm14p.mmmm14p." + "mmmm14p.mmmm14p." +
		"pppppppppppppppp" + "................" + "...mpppp4w1b...." + "1111111111111111" +
		"bw.bmmmmmmmmmmmm" + "................" + "........14......" + "1111111188888888" +
		"bb....bw.....1.." + "mmmm....mmmmmmmm" + "1111111144.1...." + "p.pp..tt......mm"
	twoByteOperands = "mmmm.........m.." + "mmmmmmmmmmmmmmmm" + "mmmm....mmmmmmmm" + "........m.b....." +
		"mmmmmmmmmmmmmmmm" + "mmmmmmmmmmmmmmmm" + "mmmmmmmmmmmmmmmm" + "bbbbmmm.mm..mmmm" +
		"4444444444444444" + "mmmmmmmmmmmmmmmm" + "...mbm.....mbmmm" + "mmmmmmmmmmbmmmmm" +
		"mmbmbbbm........" + "mmmmmmmmmmmmmmmm" + "mmmmmmmmmmmmmmmm" + "mmmmmmmmmmmmmmmm"
)

// target returns the address that a call, a jump or a relative operand refers to.
func (in instruction) target() uint64 { return in.next + uint64(in.offset) }

// address returns the address of the memory operand, given the registers before the instruction.
func (in instruction) address(r *syscall.PtraceRegs) uint64 {
	if in.relative {
		return in.target()
	}
	values := [...]uint64{0, r.Rax, r.Rcx, r.Rdx, r.Rbx, r.Rsp, r.Rbp, r.Rsi, r.Rdi,
		r.R8, r.R9, r.R10, r.R11, r.R12, r.R13, r.R14, r.R15}
	return values[in.base] + values[in.index]<<in.scale + uint64(in.offset)
}

// instructions decodes code, which must begin at an instruction boundary. at is the address of code[0].
func instructions(code []byte, at uint64) iter.Seq[instruction] {
	return func(yield func(instruction) bool) {
		for done := 0; done < len(code); {
			var d decoder
			copy(d.code[:], code[done:])
			in := d.decode()
			in.at = at + uint64(done)
			in.next = at + uint64(done+d.read)
			done += d.read
			if !yield(in) {
				return
			}
		}
	}
}

// decoder decodes one instruction.
type decoder struct {
	// code begins with the instruction, and is padded with zeros.
	code [32]byte
	// read is the number of bytes decoded.
	read int
	// high holds the register extension bits of a REX or VEX prefix: bit 0 extends the base register, bit 1 the index,
	// and bit 2 the reg field of ModRM.
	high byte
}

func (d *decoder) byte() byte {
	d.read++
	return d.code[d.read-1]
}

// signed reads a number of 1 or 4 bytes.
func (d *decoder) signed(size int) int64 {
	if size == 1 {
		return int64(int8(d.byte()))
	}
	d.read += 4
	return int64(int32(binary.LittleEndian.Uint32(d.code[d.read-4:])))
}

// decode reads the prefixes, the opcode, the ModRM byte and the immediate. It leaves in.at and in.next to the caller.
func (d *decoder) decode() (in instruction) {
	const lock, narrow, rex, rexWide, mostPrefixes = 0xf0, 0x66, 0x40, 0x48, 5
	immediateSize := 4
	for oneByteOperands[d.code[d.read]] == 'p' && d.read < mostPrefixes {
		prefix := d.byte()
		in.locked = in.locked || prefix == lock
		in.wide = prefix&0xf8 == rexWide
		if prefix&0xf0 == rex {
			d.high = prefix
		}
		if prefix == narrow {
			immediateSize = 2
		}
	}

	// In the opcodes 0xf6 and 0xf7, the reg field selects the operation. Only TEST, number 0, has an immediate.
	operands := d.opcode(&in)
	if strings.IndexByte("mbwt", operands) >= 0 {
		if register := d.modRM(&in); operands == 't' && register == 0 {
			operands = "bw"[in.opcode&1]
		}
	}

	// Only the distance of a jump or a call is kept. Other immediates are skipped.
	switch {
	case in.jumps() && operands == '1':
		in.offset = d.signed(1)
	case in.jumps() || in.opcode == opCall:
		in.offset = d.signed(4)
	case operands == '1' || operands == 'b':
		d.read++
	case operands == '8' && in.wide:
		d.read += 8
	case operands == '4' || operands == 'w' || operands == '8':
		d.read += immediateSize
	}
	return in
}

// opcode reads the opcode and returns its kind of operands, as a character of oneByteOperands.
func (d *decoder) opcode(in *instruction) byte {
	const escape, vex3, vex2, map2, map3 = 0x0f, 0xc4, 0xc5, 0x38, 0x3a
	first := d.byte()
	switch first {
	case escape: // the second byte follows at once
	case vex2:
		d.read++
	case vex3:
		// A VEX prefix stores the extension bits inverted.
		d.high = ^d.code[d.read] >> 5
		// The three-byte maps need no table: all their instructions have ModRM, and those of map 3 also an immediate.
		opcodeMap := d.byte() & 0x1f
		d.read++
		if opcodeMap > 1 {
			d.read++
			in.opcode = escape<<8 | map2
			return "mb"[opcodeMap&1]
		}
	default:
		in.opcode = int(first)
		return oneByteOperands[first]
	}

	second := d.byte()
	if second == map2 || second == map3 {
		d.read++
	}
	in.opcode = escape<<8 | int(second)
	return twoByteOperands[second]
}

// modRM reads the ModRM byte and the address that follows it. It returns the register field.
func (d *decoder) modRM(in *instruction) byte {
	const direct, hasSIB, noIndex, noBase = 3, 4, 4, 5
	b := d.byte()
	mode, base := b>>6, b&7
	in.memory = mode != direct
	in.relative = mode == 0 && base == noBase
	in.register = b>>3&7 | d.high&4<<1
	in.operand = base | d.high&1<<3

	if in.memory && base == hasSIB {
		sib := d.byte()
		base = sib & 7
		in.scale = sib >> 6
		if index := sib>>3&7 | d.high&2<<2; index != noIndex {
			in.index = index + 1
		}
	}
	if mode != 0 || base != noBase {
		in.base = (base | d.high&1<<3) + 1
	}

	switch {
	case mode == 1:
		in.offset = d.signed(1)
	case mode == 2 || (mode == 0 && base == noBase):
		in.offset = d.signed(4)
	}
	return b >> 3 & 7
}
