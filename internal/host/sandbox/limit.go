//go:build linux && (amd64 || arm64)

package sandbox

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// memoryInterval is the time between two looks at a program's memory. It can fill some tens of MiB in that time.
const memoryInterval = 20 * time.Millisecond

// limit holds a process to Command.MaxBytes, but leaves a server's files to limitDisk. The caller must call exceeded
// once the process has ended. That reports whether it was killed for its memory.
//
// No resource limit bounds the resident memory: Go reserves far more address space than it uses, and a control group
// needs privileges. So limit polls.
func limit(p *os.Process, c Command) (exceeded func() bool) {
	maxBytes := c.MaxBytes
	if maxBytes == 0 {
		return func() bool { return false }
	}
	if !c.Server {
		// This fails if the process has ended, or has a lower limit.
		_ = unix.Prlimit(p.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: maxBytes, Max: maxBytes}, nil)
	}

	ended, killed := make(chan struct{}), make(chan bool, 1)
	go func() {
		for residentBytes(p.Pid) <= maxBytes {
			select {
			case <-ended:
				killed <- false
				return
			case <-time.After(memoryInterval):
			}
		}
		killed <- p.Kill() == nil
	}()

	return func() bool {
		close(ended)
		return <-killed
	}
}

// residentBytes returns the memory that a process uses, or 0 if it has ended.
func residentBytes(pid int) uint64 {
	var size, resident uint64
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	_, _ = fmt.Sscan(string(text), &size, &resident)
	return resident * uint64(os.Getpagesize())
}
