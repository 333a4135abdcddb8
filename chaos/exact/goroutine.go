//go:build linux && amd64

package exact

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
)

// Go's sysmon can preempt only a running goroutine. Most system calls are made by Go's scheduler or during a
// stop-the-world pause, when no goroutine runs. Preempting only at system calls would miss a program whose goroutines
// make none. A thread whose time slice is over therefore continues until it next enters a goroutine, where it stops at
// a breakpoint in the runtime. The two instructions at which a thread enters a goroutine are called switch points.

// Byte offsets in Go's runtime structures. The runtime's own assembly depends on the same offsets.
const (
	gOffsetM  = 48 // g.m, the thread that runs a goroutine
	mOffsetG0 = 0  // m.g0, the goroutine on which a thread runs Go's scheduler
)

// tlsSearchBytes is the number of bytes of thread-local storage that thread.goroutine searches.
const tlsSearchBytes = 512

// switchPatterns lists the machine code patterns that locate the switch points.
var switchPatterns = [...]struct {
	kind   int    // the index into switchPoints.at
	before []byte // the code that precedes the switch point
	begins []byte // the first bytes of the switch point's instruction
}{
	// The jump at the end of gogo.
	{0, []byte{0, 0, 0, 0, 0x48, 0x8b, 0x5b, 0x08}, []byte{0xff, 0xe3}},
	// The instruction after the call in systemstack.
	{1, []byte{0x48, 0x89, 0xfa, 0x48, 0x8b, 0x3f, 0xff, 0xd7}, []byte{0x64}},
	// The same with -buildmode=pie.
	{1, []byte{0x48, 0x89, 0xfa, 0x48, 0x8b, 0x3f, 0xff, 0xd7}, []byte{0x48, 0xc7, 0xc1}},
}

// switchPoints holds the addresses at which a program's threads enter goroutines.
type switchPoints struct {
	// at[0] is the jump at the end of runtime.gogo. at[1] follows the call in runtime.systemstack. 0 means not found.
	at [2]uint64
	// original holds the first byte of code at each address, which a breakpoint replaces.
	original [2]byte
}

// findSwitchPoints searches the executable of process id for the machine code patterns in switchPatterns, and returns
// their addresses in the process. start is the address of the program's entry point in the process.
func findSwitchPoints(id int, start uint64) (*switchPoints, error) {
	f, err := elf.Open(fmt.Sprintf("/proc/%d/exe", id))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text := f.Section(".text")
	if text == nil {
		return nil, fmt.Errorf("process %d has no code", id)
	}

	const size = 1 << 17
	e, code := new(switchPoints), make([]byte, size)
	for from := uint64(0); from < text.Size; from += size - 16 { // overlap, so that no pattern spans two chunks
		n, err := text.ReadAt(code, int64(from))
		if err != nil && err != io.EOF {
			return nil, err
		}
		for _, pattern := range switchPatterns {
			if e.at[pattern.kind] != 0 {
				continue
			}
			if i, at := pattern.kind, bytes.Index(code[:n], slices.Concat(pattern.before, pattern.begins)); at >= 0 {
				at += len(pattern.before)
				e.at[i] = text.Addr + from + uint64(at) + start - f.Entry
				e.original[i] = code[at]
			}
		}
		if e.at[0] != 0 && e.at[1] != 0 {
			return e, nil
		}
	}
	return nil, fmt.Errorf("process %d has another scheduler", id)
}

// int3 is the opcode of the x86 breakpoint instruction.
const int3 = 0xcc

// setBreakpoints sets breakpoints at the addresses where the threads of process id enter goroutines, or removes them if
// set is false.
func (e *switchPoints) setBreakpoints(id int, set bool) {
	for i, at := range e.at {
		code := e.original[i]
		if set {
			code = int3
		}
		_ = poke(id, at, []byte{code}) // fails only if the process was killed
	}
}

// goroutine returns the address of the thread's current g, or 0 if it is unknown. Go keeps it in thread-local storage.
func (t *thread) goroutine() uint64 {
	p := t.proc
	var words [tlsSearchBytes]byte
	if !p.isGo || !readMemory(p.id, t.regs.Fs_base-tlsSearchBytes, words[:]) {
		return 0
	}

	// The slot's offset is not known, so each word is tried. A word is a g if g.m.g0.m equals g.m.
	for at := len(words) - 8; at >= 0; at -= 8 {
		g := binary.LittleEndian.Uint64(words[at:])
		if g == 0 || g%8 != 0 {
			continue
		}
		if m := p.word(g + gOffsetM); m != 0 && p.word(p.word(m+mOffsetG0)+gOffsetM) == m {
			return g
		}
	}
	return 0
}

// onG0 reports whether the thread is running Go's scheduler (g0) rather than a goroutine.
func (t *thread) onG0() bool {
	g := t.goroutine()
	return g != 0 && t.proc.word(t.proc.word(g+gOffsetM)+mOffsetG0) == g
}

// dumpStacks makes a Go program print all goroutine stacks, this thread's first. If the thread is just entering a
// goroutine, the stack starts in that goroutine's code rather than the scheduler's.
func (t *thread) dumpStacks() {
	if e := t.proc.switches; e != nil && t.regsDirty && t.regs.Rip == e.at[0] {
		t.regs.Rip = t.regs.Rbx // emulate the jump
	}
	t.sendSignal(syscall.SIGQUIT)
}

// trapNextSwitch sets breakpoints that stop the next thread to enter a goroutine.
func (p *process) trapNextSwitch() {
	if !p.trapsSwitch {
		p.trapsSwitch = true
		p.switches.setBreakpoints(p.id, true)
	}
}

// switchPoints returns the addresses at which the process's threads enter goroutines, or nil if they are unknown.
func (p *process) switchPoints() *switchPoints {
	if p.isGo && !p.switchesSearched {
		p.switchesSearched = true
		p.switches, _ = findSwitchPoints(p.id, p.entryPoint)
	}
	return p.switches
}

// inSystemStack reports whether the thread is running runtime code under runtime.systemstack on behalf of a goroutine,
// as it does when the runtime has stopped the world.
func (t *thread) inSystemStack() bool {
	const deepest = 12
	e, frame := t.proc.switchPoints(), t.regs.Rbp
	if e == nil {
		return false
	}

	for range deepest {
		var words [16]byte // the previous frame pointer and the return address
		if !readMemory(t.proc.id, frame, words[:]) {
			return false
		}
		if binary.LittleEndian.Uint64(words[8:]) == e.at[1] {
			return true
		}
		frame = binary.LittleEndian.Uint64(words[:])
	}
	return false
}

// entersRuntimeGoroutine reports whether a thread at the end of gogo is entering a goroutine that has only runtime code
// on its stack.
func (t *thread) entersRuntimeGoroutine() bool {
	p := t.proc
	table := p.functions()
	if table == nil {
		return false
	}

	at, frame := t.regs.Rbx, t.regs.Rbp // gogo jumps to the address in rbx
	for strings.HasPrefix(table.nameAt(at), "runtime.") {
		if frame == 0 {
			return true
		}
		at, frame = p.word(frame+8), p.word(frame)
	}
	return false
}
