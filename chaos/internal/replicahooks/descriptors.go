package replicahooks

import (
	"bytes"
	"io"
	"os"
	"syscall"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// exhaust lowers the limit on open files, so that the process can open at most the given number of further files. It
// returns the old limit.
func exhaust(spare int) (old uint64, err error) {
	// The limit applies to the number of a new descriptor, which is the lowest free one.
	probe, err := os.Open(os.DevNull)
	if err != nil {
		return 0, err
	}
	lowest := uint64(probe.Fd())
	if err := probe.Close(); err != nil {
		return 0, err
	}
	return setLimit(syscall.RLIMIT_NOFILE, lowest+uint64(spare))
}

// descriptorWatch wraps the node's log output, and detects from the messages that the node has run out of file
// descriptors. That error can occur in too many places to wrap each of them.
type descriptorWatch struct {
	io.Writer
	faults *storeFaults
}

func (w descriptorWatch) Write(line []byte) (int, error) {
	if f := w.faults; bytes.Contains(line, []byte(syscall.EMFILE.Error())) {
		f.mu.Lock()
		for id, fault := range f.faults {
			if fault.Op == plan.OpOpen {
				f.strike(id, fault)
			}
		}
		f.mu.Unlock()
	}
	return w.Writer.Write(line)
}
