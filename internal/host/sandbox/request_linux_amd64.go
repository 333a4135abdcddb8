package sandbox

import "golang.org/x/sys/unix"

// withModernCall translates the calls that only this architecture has. The C library and its ports to Go use them.
// The result keeps only the arguments that the supervisor reads.
func withModernCall(r *request) *request {
	first, second := r.args[0], r.args[1]
	switch r.call {
	case unix.SYS_OPEN:
		return r.as(unix.SYS_OPENAT, workingDir, first, second)
	case unix.SYS_CREAT:
		return r.as(unix.SYS_OPENAT, workingDir, first, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
	case unix.SYS_MKDIR:
		return r.as(unix.SYS_MKDIRAT, workingDir, first)
	case unix.SYS_RMDIR:
		return r.as(unix.SYS_UNLINKAT, workingDir, first, unix.AT_REMOVEDIR)
	case unix.SYS_UNLINK:
		return r.as(unix.SYS_UNLINKAT, workingDir, first)
	case unix.SYS_RENAME:
		return r.as(unix.SYS_RENAMEAT, workingDir, first, workingDir, second)
	case unix.SYS_LINK:
		return r.as(unix.SYS_LINKAT, workingDir, first, workingDir, second)
	case unix.SYS_SYMLINK:
		return r.as(unix.SYS_SYMLINKAT, first, workingDir, second)
	case unix.SYS_CHMOD, unix.SYS_CHOWN, unix.SYS_UTIME, unix.SYS_UTIMES:
		return r.as(unix.SYS_FCHMODAT, workingDir, first)
	case unix.SYS_LCHOWN:
		return r.as(unix.SYS_FCHMODAT2, workingDir, first, 0, unix.AT_SYMLINK_NOFOLLOW)
	case unix.SYS_FUTIMESAT:
		return r.as(unix.SYS_UTIMENSAT, first, second)
	case unix.SYS_FORK, unix.SYS_VFORK:
		return r.as(unix.SYS_CLONE)
	}
	return r
}
