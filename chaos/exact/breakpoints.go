//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"slices"
	"syscall"
)

// Many races lie between two lines that make no system call, such as an Unlock and the next Lock. So the seed sets
// breakpoints on some lines of the program's own code, and a thread that hits one may be delayed. The kernel can
// preempt at any instruction, so a correct program stays correct. A breakpoint is removed after a few hits, so hot
// loops run at full speed.

const lackOfLines = "interruptions between lines (the table of functions of Go 1.20 to 1.27)"

// mostHits is the maximum number of times that a breakpoint is hit before it is removed.
const mostHits = 16

// breakpoint is a breakpoint on one source line, at which the seed may delay a goroutine.
type breakpoint struct {
	line
	hits    uint64 // number of hits in the current test
	left    int    // remaining hits until it is removed; 0 if that is not chosen yet
	removed bool
}

// breakpoints holds one process's line breakpoints, and its counters for the iterations of busy-wait loops
// (counters.go).
type breakpoints struct {
	at       map[uint64]*breakpoint
	counters counters
	used     []*breakpoint // breakpoints that were hit in the current test
	lifted   []*breakpoint // breakpoints that were removed, and may be set again
	holding  int           // number of threads now delayed at a breakpoint
	// protected lists the code that is still non-executable, and gets its breakpoints at its first fault (pages.go).
	protected []addresses
}

// breakpointPolicy describes how a seed uses breakpoints.
type breakpointPolicy struct {
	// sparse is n if one in n lines near a synchronisation operation gets a breakpoint. 0 means that there are no
	// breakpoints.
	sparse int
	// plain is the factor by which any other line is less likely to get a breakpoint.
	plain int
	// rare is n if one in n hits of a breakpoint preempts the thread.
	rare int
	// longest limits the delay at a breakpoint, which is below shortestHold << longest.
	longest int
	// ranked makes delayed goroutines resume in the order of random priorities (ranks.go).
	ranked  bool
	unknown bool // the Go program's line table was not found
}

func newBreakpointPolicy(random *rand.Rand) breakpointPolicy {
	return breakpointPolicy{sparse: 1 << random.IntN(4), plain: 2 << random.IntN(4), rare: 1 + random.IntN(4),
		longest: 4 + random.IntN(longestHold-3)}
}

// prepareBreakpoints arranges for a Go program's line breakpoints to be set when main.main begins. It is called before
// the program starts. If the program has no usable function table, the seed preempts at system calls instead.
func (sc *scheduler) prepareBreakpoints(m *image, p *process) {
	o := &sc.orders
	p.breakpoints = breakpoints{}
	if !p.isGo || o.breakpointPolicy.sparse == 0 && !sc.countsLaps() {
		return
	}
	if table := p.functions(); table != nil {
		if main, found := table.named("main.main"); found {
			p.breakpoints.at = map[uint64]*breakpoint{}
			if sc.countsLaps() {
				p.breakpoints.counters.reserve(m, table.textAt)
			}
			p.hookOnce(main.entry, sc.protectCode)
			return
		}
	}
	o.breakpointPolicy.unknown = o.breakpointPolicy.sparse != 0
	o.rare = max(o.rare, 2*o.breakpointPolicy.rare) // system calls are the only preemption points left
}

// countsLaps reports whether the run counts the iterations of loops that wait for a flag (counters.go).
func (sc *scheduler) countsLaps() bool { return sc.observes && !sc.spins.calm }

// chooses reports whether the seed selects line l for a breakpoint. Each line is decided independently of the others.
func (sc *scheduler) chooses(l line) bool {
	policy := &sc.orders.breakpointPolicy
	odds := policy.sparse
	if !l.syncs {
		odds *= policy.plain
	}
	return mix(mix(sc.seed)+l.key)%uint64(odds) == 0
}

// restore sets a breakpoint again if it was removed, and resets its count of remaining hits. id is a stopped thread.
func (s *breakpoint) restore(id int) {
	if s.removed {
		_ = poke(id, s.at, []byte{int3}) // fails only if the process was killed
	}
	s.left, s.removed = 0, false
}

// resetBreakpoints returns the breakpoints to their initial state, except where a mocking library has patched the code.
func (p *process) resetBreakpoints() {
	b, id := &p.breakpoints, p.stoppedThread()
	for _, s := range b.used {
		if s.hits = 0; !s.head || !s.removed || p.isOriginal(s.at) {
			s.restore(id)
		}
	}
	b.used, b.lifted = nil, nil
	p.resetCounters()
}

// isOriginal reports whether the function that contains the address at is unmodified from its entry up to that address,
// apart from breakpoints.
func (p *process) isOriginal(at uint64) bool {
	for f := range p.functions().within(addresses{at, at + 1}) {
		code := make([]byte, at+1-f.entry)
		return readMemory(p.id, f.entry, code) &&
			slices.EqualFunc(code, f.code()[:len(code)], func(now, was byte) bool { return now == was || now == int3 })
	}
	return false
}

// rearm is called at each intercepted system call. It occasionally sets a removed breakpoint again, so that a long run
// always has some. It ignores calls made while a thread is delayed at a breakpoint, since the delay itself causes
// those.
func (sc *scheduler) rearm(t *thread) {
	const calls = 32 // on average, one breakpoint is restored per this many calls
	o, lifted := &sc.orders, t.of.breakpoints.lifted
	if o.over() || len(lifted) == 0 || t.of.breakpoints.holding > 0 || t == t.of.monitor.thread ||
		o.rand.IntN(calls) != 0 {
		return
	}
	i, last := o.rand.IntN(len(lifted)), len(lifted)-1
	lifted[i].restore(t.id)
	lifted[i] = lifted[last]
	t.of.breakpoints.lifted = lifted[:last]
}

// hitLineBreakpoint handles a thread that hit an int3, and reports whether it was a line breakpoint.
func (sc *scheduler) hitLineBreakpoint(t *thread) bool {
	if t.of.breakpoints.at == nil || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	s, o := t.of.breakpoints.at[t.regs.Rip-1], &sc.orders
	if s == nil {
		return false
	}
	t.regs.Rip, t.changed = s.at, true
	sc.journal.event(sc, t, "breakpoint", int(s.at-t.of.start))
	if s.hits++; s.hits == 1 {
		t.of.breakpoints.used = append(t.of.breakpoints.used, s)
	}
	stream := o.rand // the choices at a hit depend only on the test, the line and the number of the hit
	o.rand = rand.New(rand.NewPCG(mix(o.seed+s.key), mix(s.hits)))
	defer func() { o.rand = stream }()
	sc.resync(t, o.rand.Uint64())
	if s.left == 0 {
		s.left = mostHits >> o.rand.IntN(5)
		if o.breakpointPolicy.ranked {
			s.left = mostHits
		}
	}
	again := t.caught == s
	t.caught = nil
	switch {
	case again || o.over() || o.rand.IntN(o.breakpointPolicy.rare) != 0:
		sc.stepped = sc.pastLineBreakpoint(t, s)
	case o.rand.IntN(4) != 0:
		t.caught = s
		sc.catch(t)
	case sc.pastLineBreakpoint(t, s) && sc.stride(t, o.rand.IntN(4)): // a race may lie within one line
		sc.catch(t)
	}
	return true
}

// pastLineBreakpoint single-steps the instruction under a line breakpoint, and removes the breakpoint if it has no hits
// left. It reports whether the step ended without another event.
func (sc *scheduler) pastLineBreakpoint(t *thread, s *breakpoint) bool {
	_ = poke(t.id, s.at, []byte{s.code})
	ok := sc.pastBreakpoint(t)
	s.left--
	if s.removed = s.left == 0; !s.removed {
		_ = poke(t.id, s.at, []byte{int3})
	} else if !s.head { // mocking libraries patch a jump into a function's head
		t.of.breakpoints.lifted = append(t.of.breakpoints.lifted, s)
	}
	return ok
}

// stride single-steps the thread for at most steps instructions. It exceeds that limit if needed to leave the injected
// code of a loop counter (counters.go), where Go could not trace the thread's stack. It returns false if another event
// interrupted a step.
func (sc *scheduler) stride(t *thread, steps int) bool {
	for ; (steps > 0 || t.of.breakpoints.counters.contains(t.regs.Rip)) && t.mayStep(); steps-- {
		if !sc.step(t) {
			return false
		}
	}
	return true
}

// catch delays a thread at a breakpoint, so that other goroutines run first. Normally it suspends the thread, which
// keeps its P meanwhile. If that would leave no P for the others, it makes Go's sysmon preempt the goroutine instead.
func (sc *scheduler) catch(t *thread) {
	o := &sc.orders
	if t.of.breakpoints.holding+1 >= o.processors {
		sc.disturb(t)
		return
	}
	t.of.breakpoints.holding++
	t.first = func() {
		t.of.breakpoints.holding--
		if o.seek && o.lost != 0 { // its goroutine resumes without passing through Go's scheduler
			o.seek = false
			t.dump()
		}
	}
	if o.breakpointPolicy.ranked {
		t.rank = o.rank(t.regs.R14) // Go code keeps its goroutine there
	}
	sc.hold(t, o.breakpointPolicy.longest)
}
