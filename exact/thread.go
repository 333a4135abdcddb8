//go:build linux && amd64

package exact

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// thread is a thread of the program. It is stopped unless it is the scheduler's holder or is blocked in a system call.
type thread struct {
	id      int
	number  int // in the order in which threads were made
	of      *process
	regs    syscall.PtraceRegs // as it last stopped
	changed bool               // the registers are to be written before it goes on
	signal  int                // it is handed to the thread when it goes on
	toEnd   bool               // the thread stops again when its call ends
	after   func()             // runs then
	again   func()             // runs when the thread makes its next call, which is the last one once more
	first   func()             // runs before the thread goes on
	since   uint64             // when it was scheduled, in virtual time
	until   uint64             // when its wait is over, by the program's clock; 0: never
	futex   uint64             // the address that it waits at
	polls   bool               // it waits for descriptors
	seen    uint64             // how often threads had gone on when it last asked for them
	held    bool               // it waits for a processor
	briefly bool               // it is held only while others can go on
	caught  *breakpoint        // it was interrupted there, and passes when it goes on
	exits   bool               // it has called exit
	cleared uint64             // the system sets this word to zero when the thread has ended, and wakes who waits there
	blocks  bool               // its call may wait for another thread
	kicked  atomic.Bool        // the watchdog has stopped it
	notice  uint64             // names the call in which it waits, in a light run
}

// process is one of the program's processes.
type process struct {
	id          int
	threads     []*thread
	goes        bool    // it runs a Go program
	parent      *thread // stands still until this process has begun another program or ended (vfork)
	monitor     monitor
	mapped      uint64 // how much memory it has been given a place for
	start       uint64 // where its program begins
	entrance    *entrance
	times       fileTimes
	breakpoints breakpoints
	traffic     traffic
	memory      uint64 // pages that it could write when it was first asked how it had grown
	sought      bool   // entrance has been looked for
	guarded     bool   // a thread that comes to run a goroutine stops
}

// call and argument return the system call that a stopped thread is about to make, and its arguments.
func (t *thread) call() uint64 { return t.regs.Orig_rax }

func (t *thread) argument(i int) uint64 {
	return [...]uint64{t.regs.Rdi, t.regs.Rsi, t.regs.Rdx, t.regs.R10, t.regs.R8, t.regs.R9}[i]
}

// answer sets the call's return value. A call that has not been made yet is skipped.
func (t *thread) answer(value int64) {
	t.regs.Orig_rax, t.regs.Rax, t.changed = ^uint64(0), uint64(value), true
}

func (t *thread) fail(e syscall.Errno) { t.answer(-int64(e)) }

// repeat has the thread make its call once more, with the arguments that it had in before; then comes again.
func (t *thread) repeat(before syscall.PtraceRegs, again func()) {
	const length = 2 // of the instruction syscall
	t.regs = before
	t.regs.Rip -= length
	t.regs.Rax, t.regs.Orig_rax, t.changed = before.Orig_rax, ^uint64(0), true
	t.again = again
}

// resume lets the thread go on. If it has been killed, that is found when its next stop is waited for.
func (t *thread) resume() {
	if t.changed {
		_ = syscall.PtraceSetRegs(t.id, &t.regs)
		t.changed = false
	}
	signal := t.signal
	t.signal = 0
	if t.toEnd {
		_ = syscall.PtraceSyscall(t.id, signal)
	} else {
		_ = syscall.PtraceCont(t.id, signal)
	}
}

// send sends the thread a signal. If it has ended, that is found when its next stop is waited for.
func (t *thread) send(s syscall.Signal) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_TGKILL, uintptr(t.of.id), uintptr(t.id), uintptr(s))
}

// state returns R for a running thread, S for one blocked in a call, t for a stopped one, and 0 if it does not exist.
func (t *thread) state() byte {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/stat", t.of.id, t.id))
	if i := bytes.LastIndexByte(s, ')'); i >= 0 && i+2 < len(s) {
		return s[i+2]
	}
	return 0
}

// spent is how long the thread has had a processor. It does not depend on what else the machine does.
func (t *thread) spent() time.Duration {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/schedstat", t.of.id, t.id))
	var ns int64
	_, _ = fmt.Sscan(string(s), &ns)
	return time.Duration(ns)
}

// grown is by how many MiB the process' memory has grown since this was first asked. It does not depend on which of it
// the system keeps.
func (p *process) grown() uint64 {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.id))
	var skip, pages uint64
	_, _ = fmt.Sscan(string(s), &skip, &skip, &skip, &skip, &skip, &pages)
	if p.memory == 0 {
		p.memory = pages
	}
	return (max(pages, p.memory) - p.memory) / (1 << 20 / pageSize)
}

// descriptor is where a descriptor leads; "" if it is closed.
func (p *process) descriptor(fd uint64) string {
	to, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", p.id, fd))
	return to
}

func (p *process) add(t *thread) { p.threads = append(p.threads, t) }

func (p *process) remove(t *thread) {
	p.threads = slices.DeleteFunc(p.threads, func(x *thread) bool { return x == t })
}
