//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"slices"
)

// Many races lie between two lines that make no system call, such as an Unlock and the next Lock. So the seed sets
// breakpoints on some lines of the program's own code, and a thread that hits one may be delayed. The kernel can
// preempt at any instruction, so a correct program stays correct. A breakpoint is removed after a few hits, so hot
// loops run at full speed.

const lackOfLines = "interruptions between lines (the table of functions of Go 1.20 to 1.27)"

// maxHits is the maximum number of times that a breakpoint is hit before it is removed.
const maxHits = 16

// breakpoint is a breakpoint on one source line, at which the seed may delay a goroutine.
type breakpoint struct {
	line
	// hits counts the hits in the current test.
	hits uint64
	// left is the number of hits until the breakpoint is removed. It is 0 if that is not chosen yet.
	left int
	// removed is set while the original code is in place.
	removed bool
}

// breakpoints holds one process's line breakpoints, and its counters for the iterations of busy-wait loops
// (counters.go).
type breakpoints struct {
	// at maps an address to its breakpoint. It is nil if the program's code is not patched.
	at       map[uint64]*breakpoint
	counters counters
	// used lists the breakpoints that were hit in the current test.
	used []*breakpoint
	// removed lists the breakpoints that were removed, and that explorer.rearm may set again.
	removed []*breakpoint
	// holding is the number of threads that are now held at a breakpoint.
	holding int
	// protected lists the code that is still non-executable, and gets its breakpoints at its first fault (pages.go).
	protected []addressRange
}

// breakpointPolicy describes how a seed uses breakpoints.
type breakpointPolicy struct {
	// syncLineOdds is n if one in n lines near a synchronisation operation gets a breakpoint. 0 means that there are no
	// breakpoints.
	syncLineOdds int
	// plainLineFactor is the factor by which any other line is less likely to get a breakpoint.
	plainLineFactor int
	// hitOdds is n if one in n hits of a breakpoint preempts the thread.
	hitOdds int
	// holdDoublings limits the delay at a breakpoint, which is below shortestHold << holdDoublings.
	holdDoublings int
	// ranked makes delayed goroutines resume in the order of random priorities (ranks.go).
	ranked bool
	// noLineTable is set if the seed asks for breakpoints, but the Go program's line table was not found.
	noLineTable bool
}

func newBreakpointPolicy(random *rand.Rand) breakpointPolicy {
	return breakpointPolicy{syncLineOdds: 1 << random.IntN(4), plainLineFactor: 2 << random.IntN(4),
		hitOdds: 1 + random.IntN(4), holdDoublings: 4 + random.IntN(maxHoldDoublings-3)}
}

// restore sets a breakpoint again if it was removed, and resets its count of remaining hits. id is a stopped thread.
func (s *breakpoint) restore(id int) {
	if s.removed {
		_ = poke(id, s.at, []byte{int3}) // fails only if the process was killed
	}
	s.left = 0
	s.removed = false
}

// resetBreakpoints returns the breakpoints to their initial state, except where a mocking library has patched the code.
func (p *process) resetBreakpoints() {
	b, id := &p.breakpoints, p.stoppedThread()
	for _, s := range b.used {
		s.hits = 0
		if !s.head || !s.removed || p.isOriginal(s.at) {
			s.restore(id)
		}
	}
	b.used = nil
	b.removed = nil
	p.resetCounters()
}

// isOriginal reports whether the function that contains the address at is unmodified from its entry up to that address,
// apart from breakpoints.
func (p *process) isOriginal(at uint64) bool {
	for f := range p.functions().within(addressRange{at, at + 1}) {
		code := make([]byte, at+1-f.entry)
		return readMemory(p.id, f.entry, code) &&
			slices.EqualFunc(code, f.code()[:len(code)], func(now, was byte) bool { return now == was || now == int3 })
	}
	return false
}
