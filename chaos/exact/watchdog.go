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
	glance = time.Millisecond // the watchdog's polling interval
	// quick is the CPU time that a thread may compute without a system call before the watchdog stops it to check for a
	// spin loop.
	quick = 5 * time.Millisecond
	// longest is the upper limit for the watchdog's CPU time threshold, which starts at quick and doubles while the
	// checks find no spin loop.
	longest = 100 * time.Millisecond
)

// watchdog signals the running thread if it makes no system call for a while. All scheduling decisions stay with the
// tracing thread.
type watchdog struct {
	progress      *progress
	looks         *atomic.Int32 // spinner.looks
	stdio         []string      // the files behind the program's standard streams
	glance, quick time.Duration
	turn          uint64
	sleeps        int
	since         time.Duration
}

// watch polls the running thread until quit is closed.
func (w *watchdog) watch(quit <-chan struct{}) {
	clock := time.NewTicker(w.glance)
	defer clock.Stop()
	for {
		select {
		case <-quit:
			return
		case <-clock.C:
			w.look()
		}
	}
}

func (w *watchdog) look() {
	turn, t := w.progress.turns.Load(), w.progress.running.Load()
	if t == nil || turn != w.turn {
		w.turn, w.sleeps, w.since = turn, 0, 0
		return
	}
	switch t.state() {
	case 'S':
		if w.sleeps++; w.sleeps > 1 && !w.served(t) {
			w.sleeps = 0
			w.kick(t, turn)
		}
	case 'R':
		spent := t.spent()
		if w.since == 0 {
			w.since = spent
		}
		if spent-w.since >= min(w.quick<<min(w.looks.Load(), 10), max(w.quick, longest)) {
			w.since = spent
			w.kick(t, turn)
		}
	}
}

// kick sends SIGSTOP to t. It does nothing if t was already sent one, or if scheduler.turns no longer equals turn,
// which means that t has stopped in the meantime.
func (w *watchdog) kick(t *thread, turn uint64) {
	if w.progress.turns.Load() != turn || t.kicked.Swap(true) {
		return
	}
	t.send(syscall.SIGSTOP)
}

// served reports whether a thread is blocked reading or writing the program's standard streams, so that the watchdog
// should leave it alone. No virtual time passes during such a wait, so the speed of the process at the other end does
// not affect the run. Input may never come, so for a read it returns false after 200 polling intervals, which lets
// other threads run.
func (w *watchdog) served(t *thread) bool {
	const inputComes = 200 // polling intervals to wait for input
	s, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/syscall", t.of.id, t.id))
	var nr, fd uint64
	if n, _ := fmt.Sscanf(string(s), "%d 0x%x", &nr, &fd); err != nil || n < 2 {
		return false
	}
	if nr != syscall.SYS_WRITE && nr != syscall.SYS_READ && nr != syscall.SYS_WRITEV {
		return false
	}
	if !slices.Contains(w.stdio, t.of.descriptor(fd)) {
		return false
	}
	return nr != syscall.SYS_READ || w.sleeps < inputComes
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
