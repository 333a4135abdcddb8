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

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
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
//
// Winch begins every function with such a check (check_stack in winch/codegen/src/isa/x64/masm.rs). Its size is the
// lowest that the stack pointer gets, without the return address and the frame pointer.

// frameDecoder returns the frame size of the function with the given machine code. ok is false if it cannot tell.
type frameDecoder func(code []byte) (size uint32, ok bool)

// decoderFor returns the frameDecoder for a compiler's code, or nil if there is none.
func decoderFor(compiler wasmtime.Strategy, machine elf.Machine) frameDecoder {
	switch {
	case machine == elf.EM_X86_64 && compiler == winch:
		return frameWinchAMD64
	case machine == elf.EM_X86_64:
		return frameAMD64
	case machine == elf.EM_AARCH64 && compiler == cranelift:
		return frameARM64
	}
	return nil
}

// frameSizes returns the frame size in bytes of each function of a compiled module, by function index. image is the
// engine's ELF file.
func frameSizes(image []byte, compiler wasmtime.Strategy) ([]uint32, error) {
	file, err := elf.NewFile(bytes.NewReader(image))
	if err != nil {
		return nil, err
	}
	frameSize := decoderFor(compiler, file.Machine)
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
			return nil, frozen.Errorf("symbol %q: %w", s.Name, err)
		}

		code := image[text.Offset+s.Value:][:s.Size]
		size, ok := frameSize(code)
		if !ok {
			return nil, fmt.Errorf("function %d has an unknown prologue: %x", index, code[:min(len(code), 32)])
		}

		for len(sizes) <= index {
			sizes = append(sizes, 0)
		}
		sizes[index] = size
	}
	return sizes, nil
}

// frameAMD64 is the frameDecoder for Cranelift on amd64. A function that needs no check does not load the stack limit.
//
//	push rbp; mov rbp, rsp
//	mov r10, [vmctx+a]; mov r10, [r10+b]
//	cmp r10, rsp; ja overflow        only for 32 KiB or more
//	add r10, SIZE
//	cmp r10, rsp; ja overflow
func frameAMD64(code []byte) (size uint32, ok bool) {
	const (
		loadLimit        = "\x4c\x8b\x57\x08\x4d\x8b\x52\x18"
		compare, jump    = "\x4c\x3b\xd4", 6
		addByte, addLong = "\x49\x83\xc2", "\x49\x81\xc2"
	)
	if !hasAt(code, 0, enterAMD64) {
		return 0, false
	}
	if !hasAt(code, len(enterAMD64), loadLimit) {
		return 0, !hasAt(code, len(enterAMD64), loadLimit[:4])
	}

	i := len(enterAMD64 + loadLimit)
	if hasAt(code, i, compare) {
		i += len(compare) + jump
	}
	operand := i + len(addByte)
	switch {
	case hasAt(code, i, addByte) && hasAt(code, operand+1, compare):
		return uint32(code[operand]), true
	case hasAt(code, i, addLong) && hasAt(code, operand+4, compare):
		return binary.LittleEndian.Uint32(code[operand:]), true
	}
	return 0, false
}

// frameWinchAMD64 is the frameDecoder for Winch on amd64.
//
//	push rbp; mov rbp, rsp
//	mov r11, [vmctx+a]; mov r11, [r11+b]     vmctx is in rdi, or in rsi if results are returned through memory
//	add r11, SIZE                            always with four bytes
//	cmp r11, rsp; ja overflow
func frameWinchAMD64(code []byte) (size uint32, ok bool) {
	const (
		fromRDI, fromRSI = "\x4c\x8b\x5f\x08", "\x4c\x8b\x5e\x08"
		loadAndAdd       = "\x4d\x8b\x5b\x18\x49\x81\xc3"
		compare          = "\x4c\x3b\xdc"
		operand          = len(enterAMD64 + fromRDI + loadAndAdd)
		linkage          = 16 // the return address and the frame pointer
	)
	adds := hasAt(code, 0, enterAMD64+fromRDI+loadAndAdd) || hasAt(code, 0, enterAMD64+fromRSI+loadAndAdd)
	if !adds || !hasAt(code, operand+4, compare) {
		return 0, false
	}
	return binary.LittleEndian.Uint32(code[operand:]) + linkage, true
}

// enterAMD64 is push rbp; mov rbp, rsp.
const enterAMD64 = "\x55\x48\x89\xe5"

// hasAt reports whether code has the given instructions at offset i.
func hasAt(code []byte, i int, instructions string) bool {
	return i+len(instructions) <= len(code) && string(code[i:i+len(instructions)]) == instructions
}

// frameARM64 is the frameDecoder for Cranelift on arm64. A function that needs no check does not compare with sp.
//
//	paciasp or bti                   only if enabled
//	stp fp, lr, [sp, -16]!; mov fp, sp
//	ldur x16, [vmctx, a]; ldur x16, [x16, b]
//	cmp sp, x16; b.lo overflow       only for 32 KiB or more
//	add x16, x16, SIZE               or SIZE in x17, by movz, movz and movk, or orr; add x16, x16, x17
//	cmp sp, x16; b.lo overflow
func frameARM64(code []byte) (size uint32, ok bool) {
	const (
		longest = 11 // instructions up to the last cmp
		compare = 0xeb3063ff
	)
	checks := false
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
			return size, true
		case in == compare:
			checks = true
		}
	}
	return 0, !checks
}
