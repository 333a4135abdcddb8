//go:build linux && amd64

package exact

import "syscall"

// hook is a breakpoint in Go's runtime or in package testing, with the function that the scheduler calls when a thread
// hits it.
type hook struct {
	code       byte // the byte under the breakpoint
	persistent bool // keep the hook after a hit, instead of removing it
	hit        func(*thread)
}

// hookOnce sets a breakpoint at an address. When the next thread reaches it, the scheduler calls the callback before
// the instruction there executes. A hook that is already at that address gets the new callback.
func (p *process) hookOnce(at uint64, hit func(*thread)) *hook {
	if p.hooks == nil {
		p.hooks = map[uint64]*hook{}
	}
	if p.hooks[at] == nil {
		p.hooks[at] = &hook{code: byte(p.word(at))}
		_ = poke(p.stoppedThread(), at, []byte{int3}) // fails only if the process was killed
	}
	p.hooks[at].hit = hit
	return p.hooks[at]
}

// stoppedThread returns the ID of a thread through which ptrace can write to the process.
func (p *process) stoppedThread() int {
	for _, t := range p.threads {
		if _, err := syscall.PtracePeekData(t.id, clockPage, make([]byte, 1)); err == nil {
			return t.id
		}
	}
	return p.id
}

// hitHook handles a thread that hit an int3, and reports whether it was a hook. The stop takes no virtual time.
func (st *stepper) hitHook(t *thread) bool {
	p := t.proc
	if len(p.hooks) == 0 || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	at := t.regs.Rip - 1
	h := p.hooks[at]
	if h == nil {
		return false
	}
	t.regs.Rip, t.regsDirty, st.progress.invisibleStop = at, true, true
	_ = poke(t.id, at, []byte{h.code})
	if !h.persistent {
		delete(p.hooks, at)
	}
	h.hit(t)
	if h.persistent {
		st.progress.invisibleStop = st.stepOver(t)
		_ = poke(t.id, at, []byte{int3})
	}
	return true
}

// callInstead makes a thread that is about to execute the call instruction at site call f instead, with the given
// arguments. When f has returned, the goroutine is put back at site and the callback runs. To Go's stack walker this
// looks like the original call, so the goroutine may block, have its stack moved, and be scanned. The arguments must
// need no more spill space than the caller has.
func (t *thread) callInstead(site instruction, f function, arguments [4]uint64, then func(*thread)) {
	r := &t.regs
	r.Rsp -= 8
	t.proc.setWord(r.Rsp, site.next)
	r.Rip, r.Rax, r.Rbx, r.Rcx, r.Rdi = f.entry, arguments[0], arguments[1], arguments[2], arguments[3]
	t.regsDirty = true
	t.proc.hookOnce(site.next, func(t *thread) {
		t.regs.Rip = site.at
		then(t)
	})
}

// skipCall makes a thread that is about to execute the call instruction site go on as if it had returned result.
func (t *thread) skipCall(site instruction, result uint64) {
	t.regs.Rip, t.regs.Rax, t.regsDirty = site.next, result, true
}

// injectCall makes a stopped thread execute a system call with three arguments, and reports whether it returned 0. The
// thread must be stopped at a trap or a fault, and the call must not be an intercepted one.
func (t *thread) injectCall(call uint64, a, b, c uint64) bool {
	r := t.regs
	r.Rip, r.Orig_rax, r.Rax, r.Rdi, r.Rsi, r.Rdx = syscallCode, ^uint64(0), call, a, b, c
	t.regsDirty = true
	if syscall.PtraceSetRegs(t.id, &r) != nil {
		return false
	}
	for {
		_ = syscall.PtraceSingleStep(t.id)
		_, status, err := waitForStop(oneThread, t.id, 0)
		switch {
		case err != nil:
			return false
		case status == int(syscall.SIGTRAP):
			return syscall.PtraceGetRegs(t.id, &r) == nil && r.Rax == 0
		case status>>8 == eventSeccomp: // for Options.Observer
		case status != int(syscall.SIGSTOP) || !t.stopRequested.Swap(false):
			t.signal = status & 0xff
		}
	}
}
