package launcher

import "golang.org/x/sys/unix"

// AuditArch identifies the system calls of this architecture.
const AuditArch = unix.AUDIT_ARCH_X86_64

// harmlessArchCalls are the harmless calls that only this architecture has. The C library uses them.
var harmlessArchCalls = []uint32{unix.SYS_ARCH_PRCTL, unix.SYS_ACCESS, unix.SYS_STAT, unix.SYS_LSTAT, unix.SYS_READLINK,
	unix.SYS_POLL, unix.SYS_SELECT, unix.SYS_EPOLL_WAIT, unix.SYS_DUP2, unix.SYS_PIPE, unix.SYS_TIME}

// serverArchCalls are those that Command.Server adds.
var serverArchCalls = []uint32{unix.SYS_GETDENTS, unix.SYS_GETPGRP, unix.SYS_EPOLL_CREATE, unix.SYS_EVENTFD,
	unix.SYS_INOTIFY_INIT, unix.SYS_ALARM, unix.SYS_PAUSE}

func serverArchRules() []unix.SockFilter { return when(unix.SYS_OPEN, allowReading(1)...) }
