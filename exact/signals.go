//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
)

// Signal forwards a signal to the program, unless the program has already received it: a terminal signals the whole
// foreground process group.
func (r *Run) Signal(signal os.Signal) {
	s, ok := signal.(syscall.Signal)
	if !ok {
		return
	}
	const soon = 100 * time.Millisecond
	before := r.scheduler.delivered[s].Load()
	for began := time.Now(); time.Since(began) < soon; time.Sleep(time.Millisecond) {
		if r.scheduler.root.pending()&(1<<(s-1)) != 0 || r.scheduler.delivered[s].Load() != before {
			return
		}
	}
	_ = syscall.Kill(r.scheduler.root.id, s)
}

// pending returns the mask of the process's pending signals.
func (p *process) pending() uint64 {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.id))
	_, after, _ := strings.Cut(string(s), "ShdPnd:\t")
	var mask uint64
	_, _ = fmt.Sscanf(after, "%x", &mask)
	return mask
}
