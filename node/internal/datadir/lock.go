//go:build unix

package datadir

import (
	"errors"
	"os"
	"syscall"
)

// lockFolder locks a data directory, or returns errLocked.
func lockFolder(lock *os.File) error {
	err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errLocked
	}
	return err
}
