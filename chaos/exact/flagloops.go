//go:build linux && amd64

package exact

import (
	"cmp"
	"slices"
	"strings"
)

// A flag loop spins until another goroutine sets a flag. Its only exit is a branch that compares a loaded value, or the
// result of a call, with a constant. This file finds such loops in the code, and laps.go runs them. A false positive
// does no harm, apart from the cost of its counter.

// flow holds the decoded instructions of a function, for control-flow analysis.
type flow struct {
	table *functions
	// code lists the function's instructions in address order.
	code []instruction
}

// deadEnds lists name prefixes of functions that panic, grow the stack or fail a test. The control-flow analysis stops
// at a call of one of them, so that such a path does not count as an exit from a loop.
var deadEnds = []string{"runtime.panic", "runtime.gopanic", "runtime.goPanic", "runtime.morestack",
	"testing.(*common).Error", "testing.(*common).Fa"}

// flagLoops finds the loops of a function that wait for a flag, and returns for each an instruction that a jump to its
// counter can replace. Instructions that have a breakpoint in taken are not chosen.
func (f function) flagLoops(taken map[uint64]*breakpoint) (sites []instruction) {
	w := flow{f.table, slices.Collect(f.instructions())}

	// A backward jump closes a loop. An unconditional jump to the entry is left out: it ends the path that grows the
	// stack.
	var loops []addressRange
	for _, in := range w.code {
		if in.jumps() && in.target() <= in.at && (in.target() > f.entry || in.branches()) {
			loops = append(loops, addressRange{in.target(), in.next})
		}
	}

	// Each conditional jump inside a loop may be the test of a flag.
	for i, in := range w.code {
		contains := func(r addressRange) bool { return r.from <= in.at && in.at < r.to }
		if !in.branches() || !slices.ContainsFunc(loops, contains) {
			continue
		}
		if read, found := w.flagRead(i); found {
			if stay, found := w.loopSuccessor(i, read); found {
				sites = append(sites, w.counterSite(stay, i, taken)...)
			}
		}
	}
	return sites
}

// counterSite returns an instruction that a jump to the loop's counter can replace, as a slice of length 0 or 1. The
// instruction must be movable, run in every iteration, and have no breakpoint in taken. branch is the index of the
// loop's conditional jump, and stay is the address of that jump's successor inside the loop.
func (w flow) counterSite(stay uint64, branch int, taken map[uint64]*breakpoint) []instruction {
	body, _ := w.reach(stay, branch, -1)
	for i, in := range w.code {
		if body[i] && in.movable() && taken[in.at] == nil {
			// The instruction runs in every iteration if no path reaches the branch without it.
			if others, _ := w.reach(stay, branch, i); !others[branch] {
				return w.code[i : i+1]
			}
		}
	}
	return nil
}

// flagRead returns the load or call whose result decides the conditional jump with index branch. found is false unless
// the jump depends on comparing such a result with a constant.
func (w flow) flagRead(branch int) (read instruction, found bool) {
	const farthest = 6 // maximum instructions between the read and the comparison, such as spills and padding
	i := branch - 1
	for i > 0 && (w.code[i].pads() || w.code[i].loads() || w.code[i].movable()) { // these keep the CPU's flags
		i--
	}
	if i < 0 || !w.code[i].comparesWithConstant() {
		return read, false
	}

	compare := w.code[i]
	if compare.memory {
		return compare, true
	}

	// The comparison is of a register. Find the load or call that has set it. Of the runtime's functions, only the
	// receive of a select with a default case reads a flag.
	for _, in := range slices.Backward(w.code[max(i-farthest, 0):i]) {
		switch {
		case in.opcode == opCall:
			name := w.table.nameAt(in.target())
			return in, compare.operand == rax &&
				(name == "runtime.selectnbrecv" || !strings.HasPrefix(name, "runtime."))
		case in.calls():
			return in, compare.operand == rax
		case in.loads() && in.register == compare.operand:
			return in, true
		case !in.loads() && !in.pads() && !(in.stores() && in.onStack()):
			return read, false
		}
	}
	return read, false
}

// loopSuccessor checks that the conditional jump with index branch is the only exit of a loop that waits for a flag. If
// so, it returns the address of the jump's successor inside the loop. read is the instruction that reads the flag.
func (w flow) loopSuccessor(branch int, read instruction) (stay uint64, found bool) {
	in := w.code[branch]
	// Either successor may be the one inside the loop. It must always lead back to the branch, and the other one must
	// be able to leave the function.
	for _, way := range [][2]uint64{{in.next, in.target()}, {in.target(), in.next}} {
		body, leaves := w.reach(way[0], branch, -1)
		if leaves || !body[branch] {
			continue
		}
		if _, leaves := w.reach(way[1], branch, -1); leaves && w.flagIsShared(body, read) {
			return way[0], true
		}
	}
	return 0, false
}

// flagIsShared guesses whether the flag that a loop reads is shared with another goroutine. That is assumed if the loop
// calls a mutex method, or if the read looks atomic: a separate load that is not from the stack. The compiler folds a
// plain load into its comparison, but never an atomic one.
func (w flow) flagIsShared(body []bool, read instruction) bool {
	for i, in := range w.code {
		if body[i] && strings.Contains(w.callee(in), "Mutex).") {
			return true
		}
	}
	return !read.comparesWithConstant() && !read.onStack()
}

// reach returns which instructions are reachable from the address from, without continuing past the instructions with
// the indexes end and avoid. leaves reports whether some path leaves the function instead; reached is then incomplete.
func (w flow) reach(from uint64, end, avoid int) (reached []bool, leaves bool) {
	reached = make([]bool, len(w.code))
	for todo := []uint64{from}; len(todo) > 0; {
		i, found := slices.BinarySearchFunc(w.code, todo[len(todo)-1], func(in instruction, at uint64) int {
			return cmp.Compare(in.at, at)
		})
		todo = todo[:len(todo)-1]
		if !found || w.code[i].leaves() {
			return reached, true
		}

		in, seen := w.code[i], reached[i]
		reached[i] = true
		if seen || i == end || i == avoid || in.opcode == int3 || w.endsPath(in) {
			continue
		}

		if in.jumps() {
			todo = append(todo, in.target())
		}
		if !in.jumps() || in.branches() {
			todo = append(todo, in.next)
		}
	}
	return reached, false
}

// endsPath reports whether the instruction calls one of deadEnds.
func (w flow) endsPath(in instruction) bool {
	name := w.callee(in)
	return name != "" && slices.ContainsFunc(deadEnds, func(prefix string) bool {
		return strings.HasPrefix(name, prefix)
	})
}

// callee returns the name of the function that an instruction calls directly, or "".
func (w flow) callee(in instruction) string {
	if in.opcode != opCall {
		return ""
	}
	return w.table.nameAt(in.target())
}
