//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"slices"
	"syscall"
)

// A flag loop is a loop that spins until a flag is set. A ptrace stop in each of its laps (iterations) would cost ten
// thousand times as much as the lap. So one instruction of each such loop is replaced by a jump to counting code. That
// code decrements a word in the clock page, traps at zero, and otherwise runs the replaced instruction and jumps back.
// All loops share the word, since only one thread runs at a time.
const (
	// lapsLeft is the address of the word that counts the laps until the next trap.
	lapsLeft = clockPage + 40
	// counterSize is the number of bytes of counting code for one loop.
	counterSize = 64
	// counterArea is the number of bytes reserved for the counting code of one process.
	counterArea = 1 << 18
)

// counter is the code patch that counts the laps (iterations) of one flag loop, a loop that waits for a flag to be set.
type counter struct {
	// at is the address of the replaced instruction.
	at uint64
	// original holds the bytes at that address without the counter.
	original []byte
	// jump holds the jump to the counting code, which replaces them.
	jump []byte
	// removed is set while the original bytes are in place.
	removed bool
	// traps counts how often the counter has trapped in the current test.
	traps int
	// cost is the estimated time of a lap, in picoseconds (laps.go), or 0 if it is unknown.
	cost uint64
}

// counters holds the flag-loop counters of one process, in the order in which their code lies in memory.
type counters struct {
	area uint64 // the address of the counting code; 0 if laps are not counted
	all  []*counter
}

func (c *clock) laps() uint32     { return binary.LittleEndian.Uint32(c.page[lapsLeft-clockPage:]) }
func (c *clock) setLaps(n uint32) { binary.LittleEndian.PutUint32(c.page[lapsLeft-clockPage:], n) }

// reserve maps memory for the counting code just below the program's code, which begins at text, so that a 32-bit jump
// reaches it. If that fails, laps are not counted.
func (cs *counters) reserve(m *image, text uint64) {
	at := text&^(counterArea-1) - 4*counterArea
	got, err := m.in.call(syscall.SYS_MMAP, at, counterArea, syscall.PROT_READ|syscall.PROT_EXEC,
		syscall.MAP_PRIVATE|syscall.MAP_ANONYMOUS|mapFixedNoReplace, ^uint64(0), 0)
	if err == nil && got == at {
		cs.area = at
	}
}

// contains reports whether an address is in the code of a counter.
func (cs *counters) contains(at uint64) bool { return at-cs.area < uint64(len(cs.all))*counterSize }

// addCounters writes counting code for each flag loop that lies in the address range r of function f, and returns the
// new counters. The caller activates them by writing each counter's jump into its loop.
func (p *process) addCounters(t *thread, f function, r addressRange) []*counter {
	cs := &p.breakpoints.counters
	if cs.area == 0 {
		return nil
	}

	before := len(cs.all)
	for _, in := range f.flagLoops(p.breakpoints.at) {
		entry := cs.area + uint64(len(cs.all))*counterSize

		// An inner loop may have taken the same instruction.
		taken := slices.ContainsFunc(cs.all[before:], func(c *counter) bool { return c.at == in.at })
		if in.at < r.from || in.next > r.to || taken || entry == cs.area+counterArea {
			continue
		}

		original := slices.Clone(f.code()[in.at-f.entry : in.next-f.entry])
		t.writeCode(entry, counterCode(entry, original, in.next))
		cs.all = append(cs.all, &counter{at: in.at, original: original[:jumpSize], jump: jump(in.at, entry)})
	}
	return cs.all[before:]
}

// counterCode returns the machine code of a loop counter, to be placed at the address entry. The code decrements
// lapsLeft and traps at zero; otherwise it runs the replaced instruction and jumps to back. It preserves all registers
// and flags. Pushing a register is safe, because Go keeps nothing below the stack pointer.
func counterCode(entry uint64, replaced []byte, back uint64) []byte {
	word := binary.LittleEndian.AppendUint64(nil, lapsLeft)
	code := slices.Concat(
		[]byte{0x51, 0x48, 0x91}, //                               push rcx; xchg rcx, rax
		[]byte{0xa1}, word,       //                                     movabs eax, [lapsLeft]
		[]byte{0x8d, 0x40, 0xff}, //                               lea eax, [rax-1]
		[]byte{0xa3}, word,       //                                     movabs [lapsLeft], eax
		[]byte{0x48, 0x91}, //                                     xchg rcx, rax
		[]byte{0xe3, byte(1 + len(replaced) + jumpSize), 0x59}, // jrcxz trap; pop rcx
		replaced)
	return slices.Concat(code, jump(entry+uint64(len(code)), back), []byte{0x59, int3}) // trap: pop rcx; int3
}

// jump returns the machine code of a jump that is placed at the address from.
func jump(from, to uint64) []byte {
	return binary.LittleEndian.AppendUint32([]byte{opJump}, uint32(to-from-jumpSize))
}

// remove restores the instruction that the jump to the counter replaced. The counting code stays in place, so threads
// that are executing it still return to the loop.
func (c *counter) remove(t *thread) {
	_ = poke(t.id, c.at, c.original) // fails only if the process was killed
	c.removed = true
}

// resetCounters clears the statistics of all lap counters and reinstalls the removed ones, except where a mocking
// library has patched the code.
func (p *process) resetCounters() {
	for _, c := range p.breakpoints.counters.all {
		if c.removed && p.isOriginal(c.at) {
			_ = poke(p.stoppedThread(), c.at, c.jump) // fails only if the process was killed
			c.removed = false
		}
		c.traps = 0
		c.cost = 0
	}
}
