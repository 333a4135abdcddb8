//go:build cgo

package canister

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// The size of a native frame cannot be bounded well from the Wasm code. The optimiser moves instructions without side
// effects to their first use, hoists them out of loops and copies them into branches. Any value can so stay live
// across a call, however shallow the operand stack is. This file reads the sizes from the compiled code instead, which
// is exact for every optimisation level and CPU.
//
// Cranelift begins each function with a check that adds the size of its frame to the stack limit, and compares the sum
// with the stack pointer (gen_prologue and insert_stack_check in cranelift/codegen/src/machinst/abi.rs). The size
// covers spill slots, saved registers, the arguments and results of calls, and the callee's return address and frame
// pointer. Only a function with neither a frame nor a call has no check.

// frameSizes returns the frame size in bytes of each function of a compiled module, by function index. image is the
// engine's ELF file.
func frameSizes(image []byte) ([]uint32, error) {
	file, err := elf.NewFile(bytes.NewReader(image))
	if err != nil {
		return nil, err
	}
	frameSize := map[elf.Machine]func([]byte) uint32{elf.EM_X86_64: frameAMD64, elf.EM_AARCH64: frameARM64}[file.Machine]
	text := file.Section(".text")
	if frameSize == nil || text == nil {
		return nil, fmt.Errorf("no code for amd64 or arm64 in a file for %v", file.Machine)
	}
	symbols, err := file.Symbols()
	if err != nil && !errors.Is(err, elf.ErrNoSymbols) { // a module may have no functions
		return nil, err
	}
	var sizes []uint32
	for _, s := range symbols {
		name, isFunction := strings.CutPrefix(s.Name, "wasm[0]::function[")
		if !isFunction {
			continue
		}
		number, _, _ := strings.Cut(name, "]")
		index, err := strconv.Atoi(number)
		if err != nil {
			return nil, fmt.Errorf("symbol %q: %w", s.Name, err)
		}
		for len(sizes) <= index {
			sizes = append(sizes, 0)
		}
		sizes[index] = frameSize(image[text.Offset+s.Value:][:s.Size])
	}
	return sizes, nil
}

// frameAMD64 returns the size in a function's stack check, or 0 if it has none.
//
//	push rbp; mov rbp, rsp
//	mov r10, [vmctx+a]; mov r10, [r10+b]
//	cmp r10, rsp; ja overflow        only for 32 KiB or more
//	add r10, SIZE
//	cmp r10, rsp; ja overflow
func frameAMD64(code []byte) uint32 {
	const (
		setup            = 12 // bytes up to the second load's end
		compare, jump    = "\x4c\x3b\xd4", 6
		addByte, addLong = "\x49\x83\xc2", "\x49\x81\xc2"
	)
	at := func(i int, instruction string) bool {
		return i+len(instruction) <= len(code) && string(code[i:i+len(instruction)]) == instruction
	}
	i := setup
	if at(i, compare) {
		i += len(compare) + jump
	}
	operand := i + len(addByte)
	switch {
	case at(i, addByte) && at(operand+1, compare):
		return uint32(code[operand])
	case at(i, addLong) && at(operand+4, compare):
		return binary.LittleEndian.Uint32(code[operand:])
	}
	return 0
}

// frameARM64 returns the size in a function's stack check, or 0 if it has none.
//
//	paciasp or bti                   only if enabled
//	stp fp, lr, [sp, -16]!; mov fp, sp
//	ldur x16, [vmctx, a]; ldur x16, [x16, b]
//	cmp sp, x16; b.lo overflow       only for 32 KiB or more
//	add x16, x16, SIZE               or SIZE in x17, by movz, movz and movk, or orr; add x16, x16, x17
//	cmp sp, x16; b.lo overflow
func frameARM64(code []byte) (size uint32) {
	const (
		longest = 11 // instructions up to the last cmp
		compare = 0xeb3063ff
	)
	for i := 0; i < longest && 4*i+4 <= len(code); i++ {
		in := binary.LittleEndian.Uint32(code[4*i:])
		field := func(low, width int) uint32 { return in >> low & (1<<width - 1) }
		switch {
		case in&0xff8003ff == 0x91000210: // add x16, x16, imm12, optionally shifted by 12
			size = field(10, 12) << (12 * field(22, 1))
		case in&0x5f80001f == 0x52800011: // movz or movk x17, imm16, shifted by a multiple of 16
			size |= field(5, 16) << (16 * field(21, 2))
		case in&0xffc003ff == 0xb24003f1: // orr x17, xzr, a rotated run of ones
			size = uint32(bits.RotateLeft64(1<<(field(10, 6)+1)-1, -int(field(16, 6))))
		case in == compare && size > 0:
			return size
		}
	}
	return 0
}
