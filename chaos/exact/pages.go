//go:build linux && amd64

package exact

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"syscall"
)

// A large program runs only a small part of its code. So its own code is made non-executable when main.main begins, and
// a chunk of it gets its breakpoints at its first fault. The program does not notice the fault, and it takes no virtual
// time. The standard library is never protected: some of it runs with signals blocked.

// patcher writes line breakpoints and loop counters into the program's own code.
type patcher struct {
	mode   *mode
	orders *orders
}

// chunkSize is the number of bytes of code that are patched at one fault.
const chunkSize = 4 * pageSize

// prepareBreakpoints arranges for a Go program's line breakpoints to be set when main.main begins. It is called before
// the program starts. If the program has no usable function table, the seed preempts at system calls instead.
func (pa *patcher) prepareBreakpoints(m *image, p *process) {
	o := pa.orders
	p.breakpoints = breakpoints{}
	if !p.isGo || (o.breakpointPolicy.syncLineOdds == 0 && !pa.mode.countsLaps()) {
		return
	}

	if table := p.functions(); table != nil {
		if main, found := table.named("main.main"); found {
			p.breakpoints.at = map[uint64]*breakpoint{}
			if pa.mode.countsLaps() {
				p.breakpoints.counters.reserve(m, table.textAt)
			}
			p.hookOnce(main.entry, pa.protectCode)
			return
		}
	}

	o.breakpointPolicy.noLineTable = o.breakpointPolicy.syncLineOdds != 0
	o.callOdds = max(o.callOdds, 2*o.breakpointPolicy.hitOdds) // system calls are the only preemption points left
}

// protectCode makes the program's own code non-executable, so that each chunk gets its breakpoints when it first runs.
// Small ranges and partial pages get theirs at once. It is called at the start of main.main.
func (pa *patcher) protectCode(t *thread) {
	p := t.proc
	for _, own := range p.functions().ownCode() {
		// Only whole pages can be protected.
		pages := addressRange{(own.from + pageSize - 1) &^ (pageSize - 1), own.to &^ (pageSize - 1)}
		if pages.from+chunkSize > pages.to || !t.protect(pages, syscall.PROT_READ) {
			pa.setBreakpoints(t, own)
			continue
		}

		p.breakpoints.protected = append(p.breakpoints.protected, pages)
		pa.setBreakpoints(t, addressRange{own.from, pages.from})
		pa.setBreakpoints(t, addressRange{pages.to, own.to})
	}
}

// protect makes the thread call mprotect, and reports whether that succeeded.
func (t *thread) protect(pages addressRange, protection uint64) bool {
	return t.injectCall(syscall.SYS_MPROTECT, pages.from, pages.to-pages.from, protection)
}

// handleFault checks whether thread t stopped at a fault in code that protectCode made non-executable. If so, it sets
// the breakpoints in that chunk and makes it executable. It reports whether it has handled the stop.
func (pa *patcher) handleFault(t *thread, status int) bool {
	b := &t.proc.breakpoints
	if status != int(syscall.SIGSEGV) || len(b.protected) == 0 || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	at := faultAddress(t.id)
	i := slices.IndexFunc(b.protected, func(r addressRange) bool { return r.from <= at && at < r.to })
	if i < 0 {
		return false
	}

	// The parts of the range before and after the chunk stay protected.
	all, first := b.protected[i], at&^(chunkSize-1)
	chunk := addressRange{max(first, all.from), min(first+chunkSize, all.to)}
	b.protected = slices.Replace(b.protected, i, i+1,
		addressRange{all.from, chunk.from}, addressRange{chunk.to, all.to})
	pa.setBreakpoints(t, chunk)
	return t.protect(chunk, syscall.PROT_READ|syscall.PROT_EXEC)
}

// setBreakpoints sets the counters of flag loops, and the breakpoints that the seed chooses, in a range of code.
func (pa *patcher) setBreakpoints(t *thread, r addressRange) {
	p, code, changed := t.proc, make([]byte, r.to-r.from), false
	if p.functions() == nil || !readMemory(p.id, r.from, code) { // a forked process has no table
		return
	}

	// The patches go into a copy of the code, which is written back at once.
	for f := range p.functions().within(r) {
		from, to := max(f.entry, r.from), min(f.end, r.to)
		original := f.code()
		if !f.isUserCode() || original == nil ||
			!bytes.Equal(original[from-f.entry:to-f.entry], code[from-r.from:to-r.from]) {
			continue // a mocking library may have patched it
		}

		if pa.orders.breakpointPolicy.syncLineOdds != 0 {
			for _, l := range f.lines() {
				if from <= l.at && l.at < to && pa.selectsLine(l) {
					p.breakpoints.at[l.at] = &breakpoint{line: l}
					code[l.at-r.from], changed = int3, true
				}
			}
		}
		for _, c := range p.addCounters(t, f, addressRange{from, to}) {
			copy(code[c.at-r.from:], c.jump)
			changed = true
		}
	}

	if changed {
		t.writeCode(r.from, code)
	}
}

// selectsLine reports whether the seed selects line l for a breakpoint. Each line is decided independently of the
// others.
func (pa *patcher) selectsLine(l line) bool {
	policy := &pa.orders.breakpointPolicy
	odds := policy.syncLineOdds
	if !l.syncs {
		odds *= policy.plainLineFactor
	}
	return mix(mix(pa.mode.seed)+l.key)%uint64(odds) == 0
}

// writeCode writes to the program's code, like poke, but is faster for many bytes.
func (t *thread) writeCode(at uint64, code []byte) {
	if memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", t.proc.id), os.O_WRONLY, 0); err == nil {
		defer memory.Close()
		if _, err := memory.WriteAt(code, int64(at)); err == nil {
			return
		}
	}
	_ = poke(t.id, at, code) // fails only if the process was killed
}
