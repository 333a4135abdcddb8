//go:build linux && amd64

package exact

import "slices"

// Opcodes.
const (
	opExchangeByte, opExchange, opStore, opLoadByte, opLoad = 0x86, 0x87, 0x89, 0x8a, 0x8b
	opStoreByte, opStoreConstantByte, opStoreConstant       = 0x88, 0xc6, 0xc7
	opLoadZeroByte, opLoadZeroWord                          = 0x0fb6, 0x0fb7
	opCall, opJump, opShortJump, opReturn, opIndirect       = 0xe8, 0xe9, 0xeb, 0xc3, 0xff
	opTestByte, opTest, opNop, opLongNop                    = 0x84, 0x85, 0x90, 0x0f1f
	opCompareAL, opCompareEAX                               = 0x3c, 0x3d
	opLoadConstant                                          = 0xb8             // plus the register
	opConstantByte, opConstant, opShortConstant             = 0x80, 0x81, 0x83 // ModRM selects the operation
)

// jumpSize is the length of opJump with its operand.
const jumpSize = 5

// Registers, as ModRM numbers them.
const rax, rsp = 0, 4

// atomic reports whether the instruction is an atomic write.
func (in instruction) atomic() bool {
	return in.locked || in.memory && (in.opcode == opExchange || in.opcode == opExchangeByte)
}

// branches reports whether the instruction is a conditional jump.
func (in instruction) branches() bool { return in.opcode&^0xf == 0x70 || in.opcode&^0xf == 0x0f80 }

// jumps reports whether the instruction is a jump to a fixed target, conditional or not.
func (in instruction) jumps() bool {
	return in.branches() || in.opcode == opJump || in.opcode == opShortJump
}

func (in instruction) calls() bool {
	return in.opcode == opCall || in.opcode == opIndirect && in.register&7 == 2
}

// leaves reports whether the instruction returns, or jumps to a computed address.
func (in instruction) leaves() bool {
	return in.opcode == opReturn || in.opcode == opIndirect && in.register&7 == 4
}

func (in instruction) pads() bool { return in.opcode == opNop || in.opcode == opLongNop }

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
		(in.opcode&^7 == opLoadConstant || in.opcode == opLongNop || in.onStack() && (in.loads() || in.stores()))
}
