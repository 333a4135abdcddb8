//go:build linux && (amd64 || arm64)

package sandbox

import (
	"cmp"
	"errors"
	"sync"

	"golang.org/x/sys/unix"
)

// decision is the supervisor's answer to a system call.
type decision struct {
	// skip keeps the call from the kernel. It then fails with errno, or returns value if that is 0.
	skip  bool
	errno unix.Errno
	value int64
	// denied is the action to report, or "" if the program would get this answer outside the sandbox too.
	denied string
	// isWrite is Denial.IsWrite, if there is a denial.
	isWrite bool
	// hold leaves the call without an answer.
	hold bool
}

// proceed lets the kernel perform the call.
var proceed decision

func deny(action string) decision { return decision{skip: true, errno: unix.EPERM, denied: action} }

func (d decision) withWrite(isWrite bool) decision {
	d.isWrite = isWrite && d.denied != ""
	return d
}

// fail lets a call fail with the errno in err, and reports no denial.
func fail(err error) decision {
	errno, _ := errors.AsType[unix.Errno](err)
	return decision{skip: true, errno: cmp.Or(errno, unix.EINVAL)}
}

// denials collects what a program was denied. The supervisor and the watcher of the disk add to it.
type denials struct {
	mu     sync.Mutex
	first  string
	notify func(Denial) // may be nil
}

func (d *denials) add(denial Denial) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.first = cmp.Or(d.first, denial.Action)
	if d.notify != nil {
		d.notify(denial)
	}
}
