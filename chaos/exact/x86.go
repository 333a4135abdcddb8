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
	at, next uint64
	opcode   int // 0x0fXX for the two-byte map
	locked   bool
	wide     bool  // its operands have 64 bits
	memory   bool  // it has a memory operand
	relative bool  // that operand is relative to the instruction pointer
	offset   int64 // the operand's displacement, or the distance of a call or a jump

	base, index byte // the operand's registers, numbered from 1; 0 for none
	scale       byte // the index is shifted by this many bits

	// register and operand are the register numbers, from 0, in the reg and r/m fields of the ModRM byte. operand is
	// meaningful only if there is no memory operand.
	register, operand byte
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
			in.at, in.next = at+uint64(done), at+uint64(done+d.read)
			if done += d.read; !yield(in) {
				return
			}
		}
	}
}

// decoder decodes one instruction.
type decoder struct {
	code [32]byte // padded with zeros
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

func (d *decoder) decode() (in instruction) {
	const lock, narrow, rex, rexWide, mostPrefixes = 0xf0, 0x66, 0x40, 0x48, 5
	word := 4
	for oneByteOperands[d.code[d.read]] == 'p' && d.read < mostPrefixes {
		prefix := d.byte()
		in.locked, in.wide = in.locked || prefix == lock, prefix&0xf8 == rexWide
		if prefix&0xf0 == rex {
			d.high = prefix
		}
		if prefix == narrow {
			word = 2
		}
	}
	operands := d.opcode(&in)
	if strings.IndexByte("mbwt", operands) >= 0 {
		if register := d.modRM(&in); operands == 't' && register == 0 {
			operands = "bw"[in.opcode&1]
		}
	}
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
		d.read += word
	}
	return in
}

// opcode reads the opcode and returns its kind of operands.
func (d *decoder) opcode(in *instruction) byte {
	const escape, vex3, vex2, map2, map3 = 0x0f, 0xc4, 0xc5, 0x38, 0x3a
	first := d.byte()
	switch first {
	case escape:
	case vex2:
		d.read++
	case vex3:
		d.high = ^d.code[d.read] >> 5
		opcodeMap := d.byte() & 0x1f
		if d.read++; opcodeMap > 1 {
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
	in.memory, in.relative = mode != direct, mode == 0 && base == noBase
	in.register, in.operand = b>>3&7|d.high&4<<1, base|d.high&1<<3
	if in.memory && base == hasSIB {
		sib := d.byte()
		base, in.scale = sib&7, sib>>6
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
	case mode == 2 || mode == 0 && base == noBase:
		in.offset = d.signed(4)
	}
	return b >> 3 & 7
}
