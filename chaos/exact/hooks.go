//go:build linux && amd64

package exact

import "syscall"

// hook is a breakpoint in Go's runtime or in package testing, with the function that the scheduler calls when a thread
// hits it.
type hook struct {
	// code is the original byte under the breakpoint.
	code byte
	// persistent keeps the hook after a hit. Other hooks are removed.
	persistent bool
	// hit is called with the thread that has hit the hook.
	hit func(*thread)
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

	// The thread goes back to the original instruction.
	t.regs.Rip = at
	t.regsDirty = true
	st.progress.invisibleStop = true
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
	r.Rip = f.entry
	r.Rax = arguments[0]
	r.Rbx = arguments[1]
	r.Rcx = arguments[2]
	r.Rdi = arguments[3]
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
	r.Rip = syscallCode
	r.Orig_rax = ^uint64(0)
	r.Rax = call
	r.Rdi = a
	r.Rsi = b
	r.Rdx = c
	t.regsDirty = true
	if syscall.PtraceSetRegs(t.id, &r) != nil {
		return false
	}

	// The call has returned when the step ends in SIGTRAP. A signal for the program is kept until the thread resumes.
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
