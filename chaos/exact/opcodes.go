//go:build linux && amd64

package exact

import "slices"

// This file classifies decoded instructions (x86.go), for the search for flag loops and synchronising lines.

// Opcodes, as in instruction.opcode. The suffix Byte marks an operand of 8 bits.
const (
	opExchangeByte, opExchange           = 0x86, 0x87     // XCHG
	opStoreByte, opStore                 = 0x88, 0x89     // MOV r/m, register
	opLoadByte, opLoad                   = 0x8a, 0x8b     // MOV register, r/m
	opStoreConstantByte, opStoreConstant = 0xc6, 0xc7     // MOV r/m, immediate
	opLoadZeroByte, opLoadZeroWord       = 0x0fb6, 0x0fb7 // MOVZX
	opTestByte, opTest                   = 0x84, 0x85     // TEST
	opCompareAL, opCompareEAX            = 0x3c, 0x3d     // CMP with an immediate
	opNop, opLongNop                     = 0x90, 0x0f1f   // NOP
	opJump, opShortJump                  = 0xe9, 0xeb     // JMP by a distance of 32 or 8 bits

	opCall         = 0xe8 // CALL of a fixed target
	opReturn       = 0xc3 // RET
	opIndirect     = 0xff // indirect CALL and JMP, among others; ModRM selects the operation
	opLoadConstant = 0xb8 // MOV register, immediate; the register's number is added

	// These are arithmetic with an immediate, such as CMP. ModRM selects the operation.
	opConstantByte, opConstant, opShortConstant = 0x80, 0x81, 0x83
)

// jumpSize is the length of opJump with its operand.
const jumpSize = 5

// Registers, as ModRM numbers them.
const rax, rsp = 0, 4

// atomic reports whether the instruction is an atomic write.
func (in instruction) atomic() bool {
	return in.locked || (in.memory && (in.opcode == opExchange || in.opcode == opExchangeByte))
}

// branches reports whether the instruction is a conditional jump.
func (in instruction) branches() bool { return in.opcode&^0xf == 0x70 || in.opcode&^0xf == 0x0f80 }

// jumps reports whether the instruction is a jump to a fixed target, conditional or not.
func (in instruction) jumps() bool {
	return in.branches() || in.opcode == opJump || in.opcode == opShortJump
}

// calls reports whether the instruction is a call, direct or indirect.
func (in instruction) calls() bool {
	return in.opcode == opCall || (in.opcode == opIndirect && in.register&7 == 2)
}

// leaves reports whether the instruction returns, or jumps to a computed address.
func (in instruction) leaves() bool {
	return in.opcode == opReturn || (in.opcode == opIndirect && in.register&7 == 4)
}

// pads reports whether the instruction is a NOP.
func (in instruction) pads() bool { return in.opcode == opNop || in.opcode == opLongNop }

// onStack reports whether the instruction has a memory operand that is based on the stack pointer.
func (in instruction) onStack() bool { return in.memory && in.base == rsp+1 }

func (in instruction) loads() bool {
	return in.memory && slices.Contains([]int{opLoadByte, opLoad, opLoadZeroByte, opLoadZeroWord}, in.opcode)
}

func (in instruction) stores() bool {
	return in.memory && slices.Contains([]int{opStoreByte, opStore, opStoreConstantByte, opStoreConstant,
		opExchangeByte, opExchange}, in.opcode)
}

// comparesWithConstant reports whether the instruction compares its operand with a constant, or tests it for zero.
func (in instruction) comparesWithConstant() bool {
	const compare = 7
	switch in.opcode {
	case opTestByte, opTest:
		return !in.memory && in.register == in.operand
	case opConstantByte, opConstant, opShortConstant:
		return in.register&7 == compare
	}
	return in.opcode == opCompareAL || in.opcode == opCompareEAX
}

// movable reports whether a jump fits in the instruction's place, and the instruction can run anywhere else: it cannot
// fault, and does not depend on its own address.
func (in instruction) movable() bool {
	return in.next-in.at >= jumpSize &&
		(in.opcode&^7 == opLoadConstant || in.opcode == opLongNop || (in.onStack() && (in.loads() || in.stores())))
}
