//go:build linux && amd64

package exact

import (
	"path"
	"slices"
	"strings"
	"syscall"
)

// Some system calls introduce nondeterminism that cannot be removed. They are only audited: the kernel runs them, no
// virtual time passes, and the run gets a warning. The calls that concern file times are audited too (filetimes.go).

const (
	sysRenameat2 = 316
	sysStatx     = 332
	sysFchmodat2 = 452

	// unusedPID is above Linux's PID_MAX_LIMIT, so a signal for it reaches no process.
	unusedPID = 1<<22 + 1

	// maxFreeAudits is the number of consecutive audited calls that take no virtual time. Further ones are treated
	// like intercepted calls, which do; otherwise a loop that polls for a file would never time out.
	maxFreeAudits = 1000
)

// callAuditor warns of system calls whose results may differ between runs, and tells the fileClock of calls that
// concern file times.
type callAuditor struct {
	mode     *mode
	procs    *processTable
	progress *progress
	warnings *warnings
	external *externalWaits
	files    *fileClock

	// consecutive counts the audited calls since the last intercepted one.
	consecutive int
}

const warnIDs = "it got the number of a process or thread, which the system chooses"

// changingCalls change the times of a file or directory, but do not count as writes in /proc/PID/io.
var changingCalls = []uint32{
	syscall.SYS_MKDIR, syscall.SYS_MKDIRAT, syscall.SYS_RMDIR, syscall.SYS_UNLINK, syscall.SYS_UNLINKAT,
	syscall.SYS_RENAME, syscall.SYS_RENAMEAT, sysRenameat2,
	syscall.SYS_LINK, syscall.SYS_LINKAT, syscall.SYS_SYMLINK, syscall.SYS_SYMLINKAT,
	syscall.SYS_TRUNCATE, syscall.SYS_FTRUNCATE, syscall.SYS_FALLOCATE,
	syscall.SYS_CHMOD, syscall.SYS_FCHMOD, syscall.SYS_FCHMODAT, sysFchmodat2,
}

// auditedCalls lists the calls that return IDs, resource usage or file times, open or change files, or use the
// kernel's clock and timers.
var auditedCalls = append([]uint32{
	syscall.SYS_GETPID, syscall.SYS_GETPPID, syscall.SYS_GETTID,
	syscall.SYS_GETRUSAGE, syscall.SYS_TIMES, syscall.SYS_SYSINFO, syscall.SYS_OPENAT, syscall.SYS_OPEN,
	syscall.SYS_ADJTIMEX, sysClockAdjtime,
	syscall.SYS_SETITIMER, syscall.SYS_ALARM, syscall.SYS_TIMER_SETTIME, syscall.SYS_TIMERFD_SETTIME,
	syscall.SYS_STAT, syscall.SYS_LSTAT, syscall.SYS_FSTAT, syscall.SYS_NEWFSTATAT, sysStatx,
	syscall.SYS_UTIME, syscall.SYS_UTIMES, syscall.SYS_FUTIMESAT, syscall.SYS_UTIMENSAT,
}, changingCalls...)

// audit handles the running thread's system call if it is one of auditedCalls, usually by raising a warning. It returns
// true if the caller should just resume the thread, without changing the schedule or the clock. After maxFreeAudits
// such calls in a row it returns false (except for sysmon), so that a loop of them can be preempted.
func (ca *callAuditor) audit(t *thread) bool {
	if !ca.mode.auditsCall(t) || t.onRepeat != nil {
		ca.consecutive = 0
		return false
	}
	if !ca.mode.sealed || !t.answerSealed() {
		ca.noteCall(t)
	}
	ca.consecutive++
	return ca.consecutive <= maxFreeAudits || t.proc.sysmon.thread == t
}

// noteCall handles a system call that is audited but not emulated. It raises a warning if the result may differ
// between runs, and tracks file times and kernel timers.
func (ca *callAuditor) noteCall(t *thread) {
	if slices.Contains(changingCalls, uint32(t.call())) {
		ca.files.maybeChanged = true
		return
	}

	switch t.call() {
	case syscall.SYS_GETPID, syscall.SYS_GETPPID, syscall.SYS_GETTID:
		switch {
		case t.callsForRuntime():
		case ca.mode.fakePID && t.proc == ca.procs.root && t.call() == syscall.SYS_GETPID:
			t.answer(unusedPID)
		default:
			ca.warnings.add(warnIDs)
		}
	case syscall.SYS_GETRUSAGE, syscall.SYS_TIMES, syscall.SYS_SYSINFO:
		ca.warnings.add("it asked for its CPU time or memory usage")
	case syscall.SYS_SETITIMER, syscall.SYS_ALARM, syscall.SYS_TIMER_SETTIME, syscall.SYS_TIMERFD_SETTIME:
		ca.external.handleKernelTimer(t)
	case syscall.SYS_ADJTIMEX, sysClockAdjtime:
		ca.warnings.add("it read the system's clock with adjtimex")
	case syscall.SYS_OPEN:
		ca.noteOpen(t.proc.cString(t.argument(0)), t.argument(1))
	case syscall.SYS_OPENAT:
		ca.noteOpen(t.proc.cString(t.argument(1)), t.argument(2))
	case syscall.SYS_UTIME, syscall.SYS_UTIMES, syscall.SYS_FUTIMESAT, syscall.SYS_UTIMENSAT:
		ca.files.maybeChanged = true
		ca.files.noteExplicitTimes(t)
	default: // the stat family
		t.stopAtReturn, t.onReturn = true, func() { ca.files.rewriteStat(t); ca.progress.invisibleStop = true }
	}
}

// noteOpen handles a call that opens the named file with the given flags.
func (ca *callAuditor) noteOpen(name string, flags uint64) {
	if changesByItself(name) {
		ca.warnings.add("it opened " + name + ", whose contents change by themselves")
	}
	if flags&(syscall.O_WRONLY|syscall.O_RDWR|syscall.O_CREAT) != 0 {
		ca.files.maybeChanged = true
		ca.files.openedForWriting = true
	}
}

// callsForRuntime reports whether the thread's system call, such as getpid, comes from Go's runtime or the C library
// rather than the program's own code. Those need the real IDs to send signals. They are recognized by loading the call
// number as a constant in the preceding instruction, whereas package syscall takes it from an argument.
func (t *thread) callsForRuntime() bool {
	var code [7]byte
	return t.proc.isGo && readMemory(t.proc.id, t.regs.Rip-uint64(len(code)), code[:]) &&
		code == [7]byte{0xb8, byte(t.call()), 0, 0, 0, 0x0f, 0x05} // mov eax, number; syscall
}

// changesByItself reports whether the named file's contents differ between runs, like those of /dev/urandom or
// /proc/meminfo.
func changesByItself(name string) bool {
	last := path.Base(name)
	switch {
	case strings.HasPrefix(name, "/dev/"):
		return last == "random" || last == "urandom"
	case strings.HasPrefix(name, "/proc/"):
		return slices.Contains([]string{"stat", "statm", "status", "io", "meminfo", "vmstat",
			"diskstats", "loadavg", "uptime", "uuid"}, last)
	}
	return false
}
