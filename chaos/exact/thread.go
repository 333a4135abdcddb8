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

// thread is a thread of the program. It is stopped unless it is runQueue.current or is blocked in a system call. Its
// times are virtual, in nanoseconds since 1970.
type thread struct {
	// id is the kernel's thread ID, which differs between runs.
	id int
	// number is the thread's position in the order of creation, which is the same in every run.
	number int
	proc   *process
	// regs holds the registers at the thread's last stop.
	regs syscall.PtraceRegs
	// regsDirty is set if regs must be written back before the thread resumes.
	regsDirty bool
	// signal is delivered when the thread resumes. 0 means none.
	signal int
	// stopAtReturn makes the thread stop again when its system call returns.
	stopAtReturn bool
	// onReturn, if not nil, is called at that stop.
	onReturn func()
	// onRepeat, if not nil, is called when the thread re-enters a system call; see the method repeat.
	onRepeat func()
	// onSchedule, if not nil, is called when the thread is next scheduled.
	onSchedule func()
	// scheduledAt is the time at which the thread's time slice began.
	scheduledAt uint64
	// deadline is the time at which the thread's wait times out. 0 means never.
	deadline uint64
	// futex is the address of the futex on which the thread waits, or 0.
	futex uint64
	// polling is set while the thread waits for descriptors.
	polling bool
	// polledAt is the value of progress.resumes at the thread's last poll.
	polledAt uint64
	// held is set while the seed delays the thread; see explorer.hold.
	held bool
	// briefHold is set if that delay ends as soon as no other thread can run.
	briefHold bool
	// heldAt is the line breakpoint that delayed the thread, or nil. The thread passes it when it resumes.
	heldAt *breakpoint
	// exiting is set once the thread has called exit.
	exiting bool
	// clearTID is the address of the word that the kernel zeroes at the thread's exit, waking its futex waiters, or 0.
	clearTID uint64
	// mayBlock is set if the thread's current system call may block in the kernel.
	mayBlock bool
	// stopRequested is set from the watchdog's SIGSTOP until the tracer sees the stop.
	stopRequested atomic.Bool
	// notificationID identifies the thread's unanswered seccomp notification in a light run. 0 means none.
	notificationID uint64

	// repeatSP is the stack pointer at the call that repeat restarts. It tells that call from one in a signal handler.
	repeatSP uint64
	// realTime is set if the call in which the thread last blocked ends by the real clock.
	realTime bool
	// rank is the priority of the thread's goroutine while it is held (ranks.go), or 0.
	rank uint64
	// awaitsTest is set while the thread waits for the others to become idle before it begins a test.
	awaitsTest bool
	// lastTest is the value of testSeeder.begun when the thread last ran.
	lastTest int
	// pendingSeed has yet to be written to the runtime's random generators of this thread. 0 means none.
	pendingSeed uint64
	// selectSets is a copy of the three descriptor sets of the thread's select call.
	selectSets []byte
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

// repeat makes the thread repeat its system call with the registers in before. onRepeat, if not nil, runs when the
// thread stops at the repeated call.
func (t *thread) repeat(before syscall.PtraceRegs, onRepeat func()) {
	const length = 2 // size of the syscall instruction, in bytes
	t.regs = before
	t.regs.Rip -= length
	t.regs.Rax, t.regs.Orig_rax, t.regsDirty = before.Orig_rax, ^uint64(0), true
	t.onRepeat = onRepeat
	t.repeatSP = before.Rsp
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
