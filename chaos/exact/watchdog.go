//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// watchInterval is the watchdog's default polling interval.
	watchInterval = time.Millisecond
	// minCheckCPU is the CPU time that a thread may compute without a system call before the watchdog stops it to check
	// for a spin loop.
	minCheckCPU = 5 * time.Millisecond
	// maxCheckCPU is the upper limit for that CPU time, which doubles while the checks find no spin loop.
	maxCheckCPU = 100 * time.Millisecond
)

// watchdog signals the running thread if it makes no system call for a while. It runs on a goroutine of its own. All
// scheduling decisions stay with the tracing thread; see scheduler.handleWatchdogStop.
type watchdog struct {
	progress *progress
	// spinChecks points to spinDetector.checks.
	spinChecks *atomic.Int32
	// stdio lists the files behind the program's standard streams.
	stdio []string
	// interval is the real time between two checks.
	interval time.Duration
	// threshold is the initial CPU time after which a computing thread is stopped.
	threshold time.Duration
	// lastWaits is the value of progress.waits at the last check.
	lastWaits uint64
	// sleepChecks counts the checks that have found the thread asleep since it was resumed.
	sleepChecks int
	// startCPU is the thread's CPU time from which threshold counts, or 0.
	startCPU time.Duration
}

// watch polls the running thread until quit is closed.
func (w *watchdog) watch(quit <-chan struct{}) {
	clock := time.NewTicker(w.interval)
	defer clock.Stop()
	for {
		select {
		case <-quit:
			return
		case <-clock.C:
			w.check()
		}
	}
}

// check stops the running thread if it has been asleep in the kernel at two checks, or has computed for too long.
func (w *watchdog) check() {
	waits, t := w.progress.waits.Load(), w.progress.running.Load()
	if t == nil || waits != w.lastWaits {
		w.lastWaits = waits
		w.sleepChecks = 0
		w.startCPU = 0
		return
	}

	switch t.state() {
	case 'S':
		w.sleepChecks++
		if w.sleepChecks > 1 && !w.blockedOnStdio(t) {
			w.sleepChecks = 0
			w.stop(t, waits)
		}
	case 'R':
		spent := t.cpuTime()
		if w.startCPU == 0 {
			w.startCPU = spent
		}
		if spent-w.startCPU >= min(w.threshold<<min(w.spinChecks.Load(), 10), max(w.threshold, maxCheckCPU)) {
			w.startCPU = spent
			w.stop(t, waits)
		}
	}
}

// stop sends SIGSTOP to t. It does nothing if t was already sent one, or if progress.waits no longer equals waits,
// which means that t has stopped in the meantime.
func (w *watchdog) stop(t *thread, waits uint64) {
	if w.progress.waits.Load() != waits || t.stopRequested.Swap(true) {
		return
	}
	t.sendSignal(syscall.SIGSTOP)
}

// blockedOnStdio reports whether a thread is blocked reading or writing the program's standard streams, so that the
// watchdog should leave it alone. No virtual time passes during such a wait, so the speed of the process at the other
// end does not affect the run. Input may never come, so for a read it returns false after 200 polling intervals, which
// lets other threads run.
func (w *watchdog) blockedOnStdio(t *thread) bool {
	const inputChecks = 200 // polling intervals to wait for input
	s, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/syscall", t.proc.id, t.id))
	var nr, fd uint64
	if n, _ := fmt.Sscanf(string(s), "%d 0x%x", &nr, &fd); err != nil || n < 2 {
		return false
	}

	if nr != syscall.SYS_WRITE && nr != syscall.SYS_READ && nr != syscall.SYS_WRITEV {
		return false
	}
	if !slices.Contains(w.stdio, t.proc.descriptor(fd)) {
		return false
	}
	return nr != syscall.SYS_READ || w.sleepChecks < inputChecks
}

// stdio returns the files behind a process's standard streams, except /dev/null.
func (p *process) stdio() []string {
	var out []string
	for fd := range uint64(3) {
		if to := p.descriptor(fd); to != "" && to != "/dev/null" {
			out = append(out, to)
		}
	}
	return out
}
