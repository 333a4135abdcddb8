package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/gofrs/flock"
)

// ErrLocked means that a conflicting lock is held, by this process or another.
var ErrLocked = errors.New("the file is locked")

// Lock is a held file lock. Keep a reference to it: the garbage collector releases an unreachable Lock.
type Lock struct{ file *flock.Flock }

// Close releases the lock and leaves the file in place.
func (l *Lock) Close() error { return l.file.Unlock() }

// Current reports whether the path still names the locked file. If other processes may remove the lock file, the caller
// must check this after locking: a lock on a removed file excludes no one who opens the path later.
func (l *Lock) Current() bool {
	locked, err := l.file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(l.file.Path())
	return err == nil && os.SameFile(locked, named)
}

// TryLock locks a file exclusively, or returns ErrLocked. It creates a missing file with perm.
func TryLock(path string, perm fs.FileMode) (*Lock, error) {
	f := creating(path, perm)
	return try(f, f.TryLock)
}

// TryLockExisting is like TryLock, but fails with fs.ErrNotExist if the file is missing.
func TryLockExisting(path string) (*Lock, error) {
	f := flock.New(path, flock.SetFlag(os.O_RDWR))
	return try(f, f.TryLock)
}

// TryLockShared takes a shared lock on an existing file, or returns ErrLocked. It needs only read permission.
func TryLockShared(path string) (*Lock, error) {
	f := flock.New(path, flock.SetFlag(os.O_RDONLY))
	return try(f, f.TryRLock)
}

// WaitLock blocks until it has locked a file exclusively. It creates a missing file with perm.
func WaitLock(path string, perm fs.FileMode) (*Lock, error) { return wait(creating(path, perm)) }

// WaitLockDir blocks until it has locked an existing directory exclusively.
func WaitLockDir(path string) (*Lock, error) {
	return wait(flock.New(path, flock.SetFlag(os.O_RDONLY)))
}

func creating(path string, perm fs.FileMode) *flock.Flock {
	return flock.New(path, flock.SetFlag(os.O_RDWR|os.O_CREATE), flock.SetPermissions(perm))
}

func try(f *flock.Flock, lock func() (bool, error)) (*Lock, error) {
	switch ok, err := lock(); {
	case err != nil:
		return nil, err
	case !ok:
		return nil, ErrLocked
	}
	return &Lock{f}, nil
}

func wait(f *flock.Flock) (*Lock, error) {
	for {
		switch err := f.Lock(); {
		case err == nil:
			return &Lock{f}, nil
		case !errors.Is(err, syscall.EINTR):
			return nil, err
		}
	}
}
