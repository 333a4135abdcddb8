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
	watchInterval = time.Millisecond // the watchdog's polling interval
	// minCheckCPU is the CPU time that a thread may compute without a system call before the watchdog stops it to check for a
	// spin loop.
	minCheckCPU = 5 * time.Millisecond
	// maxCheckCPU is the upper limit for the watchdog's CPU time threshold, which starts at quick and doubles while the
	// checks find no spin loop.
	maxCheckCPU = 100 * time.Millisecond
)

// watchdog signals the running thread if it makes no system call for a while. All scheduling decisions stay with the
// tracing thread.
type watchdog struct {
	progress            *progress
	looks               *atomic.Int32 // spinner.looks
	stdio               []string      // the files behind the program's standard streams
	interval, threshold time.Duration
	lastWaits           uint64
	sleepChecks         int
	startCPU            time.Duration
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

func (w *watchdog) check() {
	turn, t := w.progress.waits.Load(), w.progress.running.Load()
	if t == nil || turn != w.lastWaits {
		w.lastWaits, w.sleepChecks, w.startCPU = turn, 0, 0
		return
	}
	switch t.state() {
	case 'S':
		if w.sleepChecks++; w.sleepChecks > 1 && !w.blockedOnStdio(t) {
			w.sleepChecks = 0
			w.stop(t, turn)
		}
	case 'R':
		spent := t.cpuTime()
		if w.startCPU == 0 {
			w.startCPU = spent
		}
		if spent-w.startCPU >= min(w.threshold<<min(w.looks.Load(), 10), max(w.threshold, maxCheckCPU)) {
			w.startCPU = spent
			w.stop(t, turn)
		}
	}
}

// stop sends SIGSTOP to t. It does nothing if t was already sent one, or if scheduler.turns no longer equals turn,
// which means that t has stopped in the meantime.
func (w *watchdog) stop(t *thread, turn uint64) {
	if w.progress.waits.Load() != turn || t.stopRequested.Swap(true) {
		return
	}
	t.sendSignal(syscall.SIGSTOP)
}

// blockedOnStdio reports whether a thread is blocked reading or writing the program's standard streams, so that the watchdog
// should leave it alone. No virtual time passes during such a wait, so the speed of the process at the other end does
// not affect the run. Input may never come, so for a read it returns false after 200 polling intervals, which lets
// other threads run.
func (w *watchdog) blockedOnStdio(t *thread) bool {
	const inputComes = 200 // polling intervals to wait for input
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
	return nr != syscall.SYS_READ || w.sleepChecks < inputComes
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
