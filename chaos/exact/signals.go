//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
)

// A signal between the run's processes takes effect before the sender goes on, so the host's speed decides nothing:
//
//	SIGKILL   the process has exited, its files are closed, and its parent is woken
//	SIGSTOP   stays pending, and the process is not scheduled until SIGCONT discards it
//	others    a thread that can take the signal is runnable

// signals makes threads runnable, or keeps them from running, as their pending signals require.
type signals struct {
	clock *clock
	queue *runQueue

	// setxidPending lists the threads that were sent sigSetxid, and have yet to receive it.
	setxidPending []*thread
	// delivered counts the signals delivered to the root process, by number. Run.Signal reads it from another
	// goroutine.
	delivered [65]atomic.Uint32
}

// signalCalls lists the system calls that send a signal. tgkill is left out, because Go's runtime uses it for
// preemption.
var signalCalls = []uint32{
	syscall.SYS_KILL, syscall.SYS_TKILL, syscall.SYS_RT_SIGQUEUEINFO, syscall.SYS_RT_TGSIGQUEUEINFO, sysPidfdSendSignal,
}

// signalSet has bit n-1 for signal n.
type signalSet uint64

func (s signalSet) has(signal syscall.Signal) bool { return s&(1<<(signal-1)) != 0 }

// ignoredByDefault are the signals that do nothing without a handler.
const ignoredByDefault signalSet = 1<<(syscall.SIGCHLD-1) | 1<<(syscall.SIGCONT-1) |
	1<<(syscall.SIGURG-1) | 1<<(syscall.SIGWINCH-1)

// signalState holds a thread's signal sets from /proc.
type signalState struct {
	own     signalSet // pending for the thread
	shared  signalSet // pending for its process
	blocked signalSet
	ignored signalSet
	caught  signalSet // signals that have a handler
}

func readSignals(process, thread int) (s signalState) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/status", process, thread)) // empty for a reaped process
	_, after, _ := strings.Cut(string(status), "SigPnd:")
	_, _ = fmt.Sscanf(after, "%x\nShdPnd: %x\nSigBlk: %x\nSigIgn: %x\nSigCgt: %x",
		&s.own, &s.shared, &s.blocked, &s.ignored, &s.caught)
	s.own &^= 1 << (syscall.SIGSTOP - 1) // from the watchdog, which must not decide anything
	return s
}

// interrupts reports whether a pending signal would interrupt a wait of the thread.
func (s signalState) interrupts() bool {
	return (s.own|s.shared)&^s.blocked&^s.ignored&(s.caught|^ignoredByDefault) != 0
}

// setPaused sets whether the threads of p are kept from running, as between SIGSTOP and SIGCONT.
func (sg *signals) setPaused(p *process, paused bool) {
	p.paused = paused
	switch {
	case !paused:
		sg.queue.ready = append(sg.queue.ready, p.parked...)
		p.parked = nil
	case sg.queue.current != nil && sg.queue.current.proc == p:
		sg.queue.yield()
	}
}

// deliver wakes a waiting thread of p that can take a pending signal. It does nothing if such a thread is already
// runnable, or is blocked in a real system call, which the kernel interrupts itself.
func (sg *signals) deliver(p *process) {
	takes := func(t *thread) bool { return t.proc == p && readSignals(p.id, t.id).interrupts() }
	if (sg.queue.current != nil && takes(sg.queue.current)) || slices.ContainsFunc(sg.queue.ready, takes) {
		return
	}
	if slices.ContainsFunc(sg.queue.blockedInCall, takes) {
		return
	}

	for _, t := range p.threads {
		if t != p.sysmon.thread && takes(t) && sg.interruptWait(t) {
			return
		}
	}
}

// interruptWait interrupts a thread's emulated wait with EINTR, so that it can take a pending signal. It reports
// whether the thread was in such a wait.
func (sg *signals) interruptWait(t *thread) bool {
	m := &t.proc.sysmon
	waits := (!t.held && !t.awaitsTest && slices.Contains(sg.queue.waiting, t)) || (m.thread == t && m.parked)
	if waits {
		reportRemainder(t, sg.clock.now())
		t.fail(syscall.EINTR)
		sg.queue.wake(t)
	}
	return waits
}

// reportRemainder writes the remaining time to the program's memory when a wait ends early, for the system calls that
// return it: nanosleep, clock_nanosleep and select.
func reportRemainder(t *thread, now uint64) {
	left := min(t.deadline-1, never) - min(t.deadline-1, now) // an endless wait's deadline of 0 wraps around
	var at uint64
	switch {
	case t.call() == syscall.SYS_NANOSLEEP:
		at = t.argument(1)
	case t.call() == syscall.SYS_CLOCK_NANOSLEEP && t.argument(1) == 0:
		at = t.argument(3)
	case t.call() == syscall.SYS_SELECT:
		at, left = t.argument(4), left/1e9*1e9+left%1e9/1e3 // microseconds
	}
	if at != 0 {
		_ = writeMemory(t.proc.id, at, timespec(left))
	}
}
