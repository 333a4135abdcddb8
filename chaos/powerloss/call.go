//go:build linux && amd64

package powerloss

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// call is a system call that is about to be executed. The Model reaches the caller's files through /proc.
type call struct {
	*exact.Call
	model *Model
	name  string
}

// handler says how the Model treats a system call.
type handler struct {
	name   string
	filter exact.CallFilter
	handle func(*call)
}

func on(name string, number uint32, handle func(*call)) handler {
	return handler{name, exact.CallFilter{Number: number}, handle}
}

// when returns h restricted to the system calls for which Args[arg]&mask == value.
func (h handler) when(arg int, mask, value uint32) handler {
	h.filter.Arg, h.filter.Mask, h.filter.Value = arg, mask, value
	return h
}

// handlers has every system call of linux/amd64 that changes a file or makes a change durable, except those that only
// set file times.
var handlers = []handler{
	on("getxattr", unix.SYS_GETXATTR, (*call).request),

	on("write", unix.SYS_WRITE, func(c *call) { c.write(0, extent{atPosition, c.length(2)}, 0) }),
	on("pwrite", unix.SYS_PWRITE64, func(c *call) { c.write(0, extent{int64(c.Args[3]), c.length(2)}, 0) }),
	on("writev", unix.SYS_WRITEV, func(c *call) { c.write(0, extent{atPosition, c.vectorLength()}, 0) }),
	on("pwritev", unix.SYS_PWRITEV, func(c *call) { c.write(0, extent{int64(c.Args[3]), c.vectorLength()}, 0) }),
	on("pwritev2", unix.SYS_PWRITEV2, func(c *call) {
		c.write(0, extent{int64(c.Args[3]), c.vectorLength()}, c.Args[5])
	}),
	on("sendfile", unix.SYS_SENDFILE, func(c *call) { c.write(0, extent{atPosition, c.length(3)}, 0) }),
	on("copy_file_range", unix.SYS_COPY_FILE_RANGE, (*call).copyRange),
	on("truncate", unix.SYS_TRUNCATE, func(c *call) { c.remap(c.path(0), extent{int64(c.Args[1]), toEnd}) }),
	on("ftruncate", unix.SYS_FTRUNCATE, func(c *call) { c.remap(c.file(0), extent{int64(c.Args[1]), toEnd}) }),
	on("fallocate", unix.SYS_FALLOCATE, (*call).fallocate),
	on("ioctl", unix.SYS_IOCTL, (*call).ioctl),
	on("chmod", unix.SYS_CHMOD, func(c *call) { c.chmod(c.path(0)) }),
	on("fchmod", unix.SYS_FCHMOD, func(c *call) { c.chmod(c.file(0)) }),
	on("fchmodat", unix.SYS_FCHMODAT, func(c *call) { c.chmod(c.pathAt(0)) }),
	on("fchmodat2", unix.SYS_FCHMODAT2, func(c *call) { c.chmod(c.pathAt(0)) }),

	on("open", unix.SYS_OPEN, func(c *call) { c.open(c.path(0), c.Args[1]) }),
	on("openat", unix.SYS_OPENAT, func(c *call) { c.open(c.pathAt(0), c.Args[2]) }),
	on("openat2", unix.SYS_OPENAT2, (*call).openHow),
	on("creat", unix.SYS_CREAT, func(c *call) { c.open(c.path(0), unix.O_CREAT|unix.O_TRUNC) }),
	on("mkdir", unix.SYS_MKDIR, func(c *call) { c.create(c.path(0)) }),
	on("mkdirat", unix.SYS_MKDIRAT, func(c *call) { c.create(c.pathAt(0)) }),
	on("mknod", unix.SYS_MKNOD, func(c *call) { c.create(c.path(0)) }),
	on("mknodat", unix.SYS_MKNODAT, func(c *call) { c.create(c.pathAt(0)) }),
	on("symlink", unix.SYS_SYMLINK, func(c *call) { c.create(c.path(1)) }),
	on("symlinkat", unix.SYS_SYMLINKAT, func(c *call) { c.create(c.pathAt(1)) }),
	on("link", unix.SYS_LINK, func(c *call) { c.relink(c.path(1)) }),
	on("linkat", unix.SYS_LINKAT, func(c *call) { c.relink(c.pathAt(2)) }),
	on("unlink", unix.SYS_UNLINK, func(c *call) { c.relink(c.path(0)) }),
	on("unlinkat", unix.SYS_UNLINKAT, func(c *call) { c.relink(c.pathAt(0)) }),
	on("rmdir", unix.SYS_RMDIR, func(c *call) { c.relink(c.path(0)) }),
	on("rename", unix.SYS_RENAME, func(c *call) { c.relink(c.path(0), c.path(1)) }),
	on("renameat", unix.SYS_RENAMEAT, func(c *call) { c.relink(c.pathAt(0), c.pathAt(2)) }),
	on("renameat2", unix.SYS_RENAMEAT2, func(c *call) { c.relink(c.pathAt(0), c.pathAt(2)) }),

	on("fsync", unix.SYS_FSYNC, (*call).fsync),
	on("fdatasync", unix.SYS_FDATASYNC, (*call).fsync),
	on("sync", unix.SYS_SYNC, (*call).syncAll),
	on("syncfs", unix.SYS_SYNCFS, (*call).syncAll),

	on("mmap", unix.SYS_MMAP, (*call).mmap).when(3, unix.MAP_SHARED, unix.MAP_SHARED),
	on("mremap", unix.SYS_MREMAP, (*call).mremap),
	on("mprotect", unix.SYS_MPROTECT, (*call).useMapping).when(2, unix.PROT_WRITE, unix.PROT_WRITE),
	on("pkey_mprotect", unix.SYS_PKEY_MPROTECT, (*call).useMapping).when(2, unix.PROT_WRITE, unix.PROT_WRITE),
	on("madvise", unix.SYS_MADVISE, (*call).useMapping).when(2, ^uint32(0), unix.MADV_REMOVE),
	on("msync", unix.SYS_MSYNC, (*call).useMapping).when(2, unix.MS_SYNC, unix.MS_SYNC),

	on("splice", unix.SYS_SPLICE, func(c *call) { c.refuse(c.file(2)) }), // it may block, and write after a later sync
	on("chown", unix.SYS_CHOWN, refusePath), on("lchown", unix.SYS_LCHOWN, refusePath),
	on("fchown", unix.SYS_FCHOWN, refuseFile), on("fchownat", unix.SYS_FCHOWNAT, refusePathAt),
	on("setxattr", unix.SYS_SETXATTR, refusePath), on("lsetxattr", unix.SYS_LSETXATTR, refusePath),
	on("fsetxattr", unix.SYS_FSETXATTR, refuseFile), on("setxattrat", sysSetxattrat, refusePathAt),
	on("removexattr", unix.SYS_REMOVEXATTR, refusePath), on("lremovexattr", unix.SYS_LREMOVEXATTR, refusePath),
	on("fremovexattr", unix.SYS_FREMOVEXATTR, refuseFile), on("removexattrat", sysRemovexattrat, refusePathAt),
	on("file_setattr", sysFileSetattr, refusePathAt),
	on("io_uring_setup", unix.SYS_IO_URING_SETUP, (*call).refuseEverywhere),
	on("io_setup", unix.SYS_IO_SETUP, (*call).refuseEverywhere),
	on("open_by_handle_at", unix.SYS_OPEN_BY_HANDLE_AT, (*call).refuseEverywhere),
}

// System calls of Linux 6.13 and 6.17.
const sysSetxattrat, sysRemovexattrat, sysFileSetattr = 463, 466, 469

func refusePath(c *call)   { c.refuse(c.path(0)) }
func refusePathAt(c *call) { c.refuse(c.pathAt(0)) }
func refuseFile(c *call)   { c.refuse(c.file(0)) }

// refuse handles a system call that the Model cannot simulate. The call still runs. If it succeeds on a watched path
// and the process has not called Trust, the next power loss of that directory returns an error that names the call.
func (c *call) refuse(path string) {
	if n := c.model.node(path); n != nil && !c.trusted() {
		c.onSuccess(func(int64) { n.disk.fail(c.unsupported(n.name())) })
	}
}

// refuseEverywhere handles a system call, such as io_uring_setup, after which any file can change without the Model
// seeing it. If the call succeeds, every later power loss returns an error.
func (c *call) refuseEverywhere() {
	c.onSuccess(func(int64) {
		if c.model.blind == nil {
			c.model.blind = c.unsupported("any file")
		}
	})
}

func (c *call) unsupported(what string) error {
	return fmt.Errorf("the effect of %s on %s cannot be modelled", c.name, what)
}

func (c *call) trusted() bool { return c.Process == c.model.trusted }

// onSuccess calls f when the call has returned, unless it failed.
func (c *call) onSuccess(f func(result int64)) {
	c.After(func(result int64) {
		if result >= 0 {
			f(result)
		}
	})
}

// proc returns the path of a file in the caller's directory in /proc.
func (c *call) proc(name string) string { return fmt.Sprintf("/proc/%d/%s", c.Thread, name) }

func (c *call) descriptor(fd uint64) string { return c.proc(fmt.Sprint("fd/", int32(fd))) }

// file returns a path to the file whose descriptor is argument arg.
func (c *call) file(arg int) string { return c.descriptor(c.Args[arg]) }

// path returns the path in argument arg, resolved so that it names the same file in the tracer as in the caller.
func (c *call) path(arg int) string { return c.resolve(c.proc("cwd"), c.text(c.Args[arg])) }

// pathAt is like path, for calls such as openat: argument arg is a directory descriptor, and arg+1 is the path.
func (c *call) pathAt(arg int) string {
	if int32(c.Args[arg]) == unix.AT_FDCWD {
		return c.path(arg + 1)
	}
	return c.resolve(c.file(arg), c.text(c.Args[arg+1]))
}

func (c *call) resolve(dir, path string) string {
	for _, self := range [][2]string{{"/proc/self/", ""}, {"/proc/thread-self/", ""}, {"/dev/fd/", "fd/"}} {
		if rest, ok := strings.CutPrefix(path, self[0]); ok {
			return c.proc(self[1] + rest)
		}
	}
	switch {
	case path == "": // AT_EMPTY_PATH
		return dir
	case path[0] == '/':
		return c.proc("root") + path
	}
	return dir + "/" + path
}

// text reads the C string at an address in the calling process. Read errors are ignored: if the string is unreadable or
// too long, the kernel fails the system call anyway.
func (c *call) text(at uint64) string {
	data := make([]byte, unix.PathMax)
	c.Read(at, data) // it may end before an unmapped page
	text, _, _ := bytes.Cut(data, []byte{0})
	return string(text)
}

// word reads 64 bits at an address in the calling process. Read errors are ignored: if the address is unreadable, the
// kernel fails the system call anyway.
func (c *call) word(at uint64) uint64 {
	var data [8]byte
	c.Read(at, data[:])
	return binary.LittleEndian.Uint64(data[:])
}

// status returns the position and the flags of the descriptor in argument arg.
func (c *call) status(arg int) (position int64, flags int, err error) {
	info, err := os.ReadFile(c.proc(fmt.Sprint("fdinfo/", int32(c.Args[arg]))))
	if err == nil {
		_, err = fmt.Sscanf(string(info), "pos: %d\nflags: %o", &position, &flags)
	}
	return position, flags, err
}
