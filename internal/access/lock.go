//go:build unix

package access

import (
	"os"
	"syscall"
)

// awaitLock waits until no other process has locked the folder. Closing the folder ends the lock.
func awaitLock(dir *os.File) error { return syscall.Flock(int(dir.Fd()), syscall.LOCK_EX) }
