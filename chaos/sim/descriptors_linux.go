package sim

import (
	"errors"
	"os"
	"syscall"
)

// scarceDescriptors is a limit on open files at which package snapshot keeps no file of a checkpoint open. It maps or
// reads them instead, and a restore then copies their pages.
const scarceDescriptors = 512

// limitDescriptors lowers the process's limit on open files until restore is called. It fails if the limit cannot be
// lowered, or if that would leave less than half of it unused.
func limitDescriptors() (restore func(), err error) {
	var old syscall.Rlimit
	open, err := os.ReadDir("/proc/self/fd")
	if err = errors.Join(err, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &old)); err != nil {
		return nil, err
	}
	if len(open) > scarceDescriptors/2 {
		return nil, errors.New("too many files are open already")
	}

	err = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: min(old.Cur, scarceDescriptors), Max: old.Max})
	// A failure to restore the limit changes only how later checkpoints are read.
	return func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &old) }, err
}
