//go:build linux && amd64

package exact

import (
	"os"
	"syscall"
	"time"
)

// Signal forwards a signal to the program. It first waits 100 ms, and sends nothing if the program gets the signal by
// itself in that time. That happens when the signal comes from a terminal, which signals the whole foreground process
// group.
func (r *Run) Signal(signal os.Signal) {
	s, ok := signal.(syscall.Signal)
	if !ok {
		return
	}
	const soon = 100 * time.Millisecond
	id := r.scheduler.procs.root.id
	before := r.scheduler.signals.delivered[s].Load()
	for began := time.Now(); time.Since(began) < soon; time.Sleep(time.Millisecond) {
		if readSignals(id, id).shared.has(s) || r.scheduler.signals.delivered[s].Load() != before {
			return
		}
	}
	_ = syscall.Kill(id, s)
}
