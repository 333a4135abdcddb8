//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	glance  = time.Millisecond       // how often the watchdog looks
	quick   = 5 * time.Millisecond   // a thread that computes for less is left alone
	longest = 100 * time.Millisecond // and this is the most, when none was found waiting in a loop for a while
)

// watchdog signals the running thread if it makes no system call for a while. All scheduling decisions stay with the
// tracing thread.
type watchdog struct {
	b             *scheduler
	stdio         []string // the program's own input and output, if they lead out of it
	glance, quick time.Duration
	turn          uint64
	sleeps        int
	since         time.Duration
}

// watch looks until quit is closed.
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
	turn, t := w.b.turns.Load(), w.b.running.Load()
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
		if spent-w.since >= min(w.quick<<min(w.b.spins.looks.Load(), 10), longest) {
			w.since = spent
			w.kick(t, turn)
		}
	}
}

// kick stops a thread.
func (w *watchdog) kick(t *thread, turn uint64) {
	if w.b.turns.Load() != turn || t.kicked.Swap(true) {
		return
	}
	t.send(syscall.SIGSTOP)
}

// served reports whether a thread waits for the one who reads the program's output or writes its input. These are
// outside, and no time passes for the program meanwhile: so it does not matter how quick they are. Input may never
// come, so others get their turn in the end.
func (w *watchdog) served(t *thread) bool {
	const inputComes = 200 // glances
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

// stdio is where a process' first three descriptors lead.
func (p *process) stdio() []string {
	var out []string
	for fd := range uint64(3) {
		if to := p.descriptor(fd); to != "" && to != "/dev/null" {
			out = append(out, to)
		}
	}
	return out
}
