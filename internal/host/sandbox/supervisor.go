//go:build linux && (amd64 || arm64)

package sandbox

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/sandbox/launcher"
)

// supervisor answers the system calls that the filter does not allow by itself.
type supervisor struct {
	listener int
	dir      string
	// movesFiles is set if Landlock lets a file move to another directory.
	movesFiles bool
	denials    denials
	// unreadable is Result.Unreadable.
	unreadable string

	// These serve Command.Server.
	server  bool
	maxDisk uint64 // in bytes, or 0
	network network

	// These are Command.OnChange and Command.Dir.
	onChange func(Change) Answer
	givenDir string
	// afterAnswer, unless it is nil, ends the shortening of the current call.
	afterAnswer func()
}

// serve answers calls until the program has ended.
func (s *supervisor) serve() error {
	for {
		ready := []unix.PollFd{{Fd: int32(s.listener), Events: unix.POLLIN}}
		_, err := unix.Poll(ready, -1)
		switch {
		case err == nil && ready[0].Revents&unix.POLLHUP != 0:
			return nil
		case err == nil:
			err = s.answer()
		}

		// ENOENT means that a signal has interrupted the call. It comes again if the program repeats it.
		if err != nil && err != unix.EINTR && err != unix.ENOENT {
			return os.NewSyscallError("seccomp", err)
		}
	}
}

func (s *supervisor) answer() error {
	r, err := receiveRequest(s.listener)
	if err != nil {
		return err
	}

	d := s.decide(r)
	if s.afterAnswer != nil {
		defer s.afterAnswer()
		s.afterAnswer = nil
	}
	if d.hold {
		return nil
	}
	if d.denied != "" {
		hint := r.permissionHint(d.denied)

		// The arguments of an interrupted call may have been overwritten, so its denial does not count.
		if err := checkWaiting(s.listener, r.id); err != nil {
			return err
		}
		if s.unreadable == "" && hint != "" {
			s.unreadable = d.denied + hint
		}
		s.denials.add(Denial{Action: d.denied + hint, IsWrite: d.isWrite})
	}

	reply := response{id: r.id, value: d.value, errno: -int32(d.errno)}
	if !d.skip {
		reply.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	}
	return sendResponse(s.listener, reply)
}

func (s *supervisor) decide(r *request) decision {
	if r.arch != launcher.AuditArch {
		return deny("make a system call of another architecture")
	}
	if s.onChange != nil {
		return s.decideOnChange(r)
	}
	if s.server {
		return s.decideForServer(withModernCall(r))
	}
	if action := s.forbiddenAction(r); action != "" {
		return deny(action)
	}
	return proceed
}

// decideForServer decides on a call under Command.Server.
func (s *supervisor) decideForServer(r *request) decision {
	switch r.call {
	case unix.SYS_BIND, unix.SYS_LISTEN, unix.SYS_CONNECT, unix.SYS_SENDTO, unix.SYS_SENDMSG, unix.SYS_SETSOCKOPT:
		return s.decideOnSocket(r)
	}
	return s.decideOnFile(r)
}

// ownStreams may be opened for writing, although they are outside the folder.
var ownStreams = []string{os.DevNull, "/dev/stdout", "/dev/stderr"}

// forbiddenAction describes a call that must be denied. It returns "" for one that may go on.
func (s *supervisor) forbiddenAction(r *request) string {
	switch r.call {
	case unix.SYS_OPENAT:
		path := r.path(0)
		// Before version 3, Landlock does not notice a truncation by a call that opens for reading.
		if flags := r.args[2]; flags&unix.O_TRUNC != 0 && flags&unix.O_ACCMODE != unix.O_WRONLY &&
			flags&unix.O_ACCMODE != unix.O_RDWR {
			return "truncate " + path
		}
		if slices.Contains(ownStreams, path) {
			return ""
		}
		return s.ifOutside("write", path)
	case unix.SYS_MKDIRAT:
		return s.ifOutside("create", r.path(0))
	case unix.SYS_UNLINKAT:
		return s.ifOutside("remove", r.path(0))
	case unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		from, to := r.path(0), r.path(2)
		if !s.movesFiles && filepath.Dir(from) != filepath.Dir(to) {
			return "move " + from
		}
		return cmp.Or(s.ifOutside("rename", from), s.ifOutside("write", to))
	case unix.SYS_FLOCK:
		path, _ := r.descriptorPath(0)
		return s.ifOutside("lock", cmp.Or(path, unknownPath))
	}
	return describeCall(r.call)
}

// ifOutside returns an action on a path, or "" if that is in the folder. The folder has no links, so the text decides.
func (s *supervisor) ifOutside(verb, path string) string {
	if strings.HasPrefix(path, s.dir+"/") {
		return ""
	}
	return verb + " " + path
}

// describeCall returns the action of a call that is denied whatever its arguments.
func describeCall(call uint32) string {
	switch call {
	case unix.SYS_CLONE:
		return "start a process"
	case unix.SYS_PIDFD_OPEN: // package os tries it before either
		return "start or signal a process"
	case unix.SYS_KILL, unix.SYS_TKILL, unix.SYS_TGKILL:
		return "signal another process"
	case unix.SYS_SOCKET, unix.SYS_SOCKETPAIR:
		return "open a socket"
	case unix.SYS_TRUNCATE:
		return "truncate a file"
	case unix.SYS_LINKAT, unix.SYS_SYMLINKAT:
		return "create a link"
	case unix.SYS_FCHMOD, unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2, unix.SYS_FCHOWN, unix.SYS_FCHOWNAT, unix.SYS_UTIMENSAT,
		unix.SYS_SETXATTR, unix.SYS_LSETXATTR, unix.SYS_FSETXATTR:
		return "change a file's metadata"
	}
	return fmt.Sprint("make system call ", call)
}
