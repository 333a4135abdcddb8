//go:build linux && amd64

package exact

import (
	"bytes"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// thread is a thread of the program. It is stopped unless it is the scheduler's holder or is blocked in a system call.
type thread struct {
	id             int
	number         int // in order of creation
	proc           *process
	regs           syscall.PtraceRegs // at its last stop
	regsDirty      bool               // regs must be written back before it resumes
	signal         int                // delivered when it resumes
	stopAtReturn   bool               // stop the thread again when its system call returns
	onReturn       func()             // called when that system call returns
	onRepeat       func()             // called when the thread re-enters a call; see repeat
	onSchedule     func()             // called when the thread is next scheduled
	scheduledAt    uint64             // when it was scheduled, in virtual time
	deadline       uint64             // its deadline in virtual time; 0 for none
	futex          uint64             // the address that it waits at
	polling        bool               // it waits for descriptors
	polledAt       uint64             // scheduler.moves at its last poll
	held           bool               // it is delayed on purpose; see scheduler.hold
	briefHold      bool               // its delay ends as soon as no other thread can run
	heldAt         *breakpoint        // the breakpoint that delayed it, to skip when it resumes
	exiting        bool               // it has called exit
	clearTID       uint64             // at the thread's exit, the kernel zeroes this word and wakes its futex waiters
	mayBlock       bool               // its current system call may block in the kernel
	stopRequested  atomic.Bool        // the watchdog has stopped it
	notificationID uint64             // ID of its pending seccomp notification, in a light run

	repeatSP   uint64 // its stack pointer at the call that repeat restarts
	realTime   bool   // it is blocked in a call that ends by the real clock
	rank       uint64 // its goroutine's priority while delayed (ranks.go), or 0
	awaitsTest bool   // it waits for others to go idle before a test begins
	lastTest   int    // tests.begun when it last ran
	// pendingSeed yet to be written to its runtime generators, or 0
	pendingSeed uint64
	selectSets  []byte // the descriptor sets of its select call
}

// call and argument return the system call that a stopped thread is about to make, and its arguments.
func (t *thread) call() uint64 { return t.regs.Orig_rax }

func (t *thread) argument(i int) uint64 {
	return [...]uint64{t.regs.Rdi, t.regs.Rsi, t.regs.Rdx, t.regs.R10, t.regs.R8, t.regs.R9}[i]
}

// answer sets the return value of the thread's system call. If the thread is stopped before the call, the kernel skips
// the call.
func (t *thread) answer(value int64) {
	t.regs.Orig_rax, t.regs.Rax, t.regsDirty = ^uint64(0), uint64(value), true
}

func (t *thread) fail(e syscall.Errno) { t.answer(-int64(e)) }

// repeat makes the thread repeat its system call with the registers in before. The callback (again) runs when the
// thread stops at the repeated call.
func (t *thread) repeat(before syscall.PtraceRegs, again func()) {
	const length = 2 // size of the syscall instruction, in bytes
	t.regs = before
	t.regs.Rip -= length
	t.regs.Rax, t.regs.Orig_rax, t.regsDirty = before.Orig_rax, ^uint64(0), true
	t.onRepeat, t.repeatSP = again, before.Rsp
}

// resume continues the thread. If it was killed, the next wait for it detects that.
func (t *thread) resume() {
	if t.regsDirty {
		_ = syscall.PtraceSetRegs(t.id, &t.regs)
		t.regsDirty = false
	}
	signal := t.signal
	t.signal = 0
	if t.stopAtReturn {
		_ = syscall.PtraceSyscall(t.id, signal)
	} else {
		_ = syscall.PtraceCont(t.id, signal)
	}
}

// sendSignal sends the thread a signal. If it has exited, the next wait for it detects that.
func (t *thread) sendSignal(s syscall.Signal) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_TGKILL, uintptr(t.proc.id), uintptr(t.id), uintptr(s))
}

// state returns the thread's state in /proc, such as R (running), S (sleeping) or t (stopped by the tracer). It returns
// 0 if the thread does not exist.
func (t *thread) state() byte {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/stat", t.proc.id, t.id))
	if i := bytes.LastIndexByte(s, ')'); i >= 0 && i+2 < len(s) {
		return s[i+2]
	}
	return 0
}

// isBlocked reports whether the thread is blocked in a system call. No single file in /proc shows that:
//
//   - The state is S from before the kernel checks whether the call must wait, and all the while wait4 reaps a child.
//   - The file "syscall" says "running" while the thread is on a CPU, but not while a wakeup is on its way to that CPU.
//
// So the thread must be off the CPU between two reads of state S, with no context switch between those.
func (t *thread) isBlocked() bool {
	switches, ok := t.interruptible()
	if !ok {
		return false
	}
	call, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/syscall", t.proc.id, t.id)) // empty if it has exited
	if bytes.HasPrefix(call, []byte("running")) {
		return false
	}
	again, ok := t.interruptible()
	return ok && again == switches
}

// interruptible reports whether the thread's state is S. It also returns the line that counts how often the thread has
// given up the CPU.
func (t *thread) interruptible() (switches string, ok bool) {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/status", t.proc.id, t.id)) // empty if it has exited
	_, rest, _ := bytes.Cut(s, []byte("\nvoluntary_ctxt_switches:"))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	return string(line), bytes.Contains(s, []byte("\nState:\tS"))
}

// cpuTime returns the thread's CPU time, which does not depend on the machine's load.
func (t *thread) cpuTime() time.Duration {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/schedstat", t.proc.id, t.id))
	var ns int64
	_, _ = fmt.Sscan(string(s), &ns)
	return time.Duration(ns)
}
