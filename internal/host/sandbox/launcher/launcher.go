//go:build linux && (amd64 || arm64)

package launcher

import (
	"encoding/json"
	"errors"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// launcherName, as the name of this binary, makes it the launcher. Its arguments are a Profile in JSON, and the program
// with its own arguments.
const launcherName = "lockstep-sandbox-launcher"

// Profile is the part of a sandbox.Command that the launcher needs.
type Profile struct {
	Dir      []byte // JSON would change a string that is not UTF-8
	Files    int
	Server   bool
	SkipSync bool
	Watch    bool // for Command.OnChange
}

// Args returns the arguments, from the name on, with which this binary launches a program.
func (p Profile) Args(path string, args []string) []string {
	text, _ := json.Marshal(p) // its fields always marshal
	return append([]string{launcherName, string(text), path}, args...)
}

// controlSocket returns the launcher's socket, which follows the program's descriptors. A report on it is an errno in
// one byte and the step that has failed, or a zero with the filter's listener.
func (p Profile) controlSocket() int { return unix.Stderr + p.Files + 1 }

// Restrictions cannot be applied between the fork and the exec of package os/exec, so they need a process in between.
func init() {
	if len(os.Args) < 3 || os.Args[0] != launcherName {
		return
	}

	var p Profile
	if json.Unmarshal([]byte(os.Args[1]), &p) != nil {
		os.Exit(1)
	}

	step, err := launch(p, os.Args[2:])
	errno, ok := errors.AsType[syscall.Errno](err)
	if !ok {
		errno = unix.EINVAL
	}
	_, _ = unix.Write(p.controlSocket(), append([]byte{byte(errno)}, step...)) // without it, Run reports an early end
	os.Exit(1)
}

// launch restricts this process and replaces it with a program. It returns only if a step fails.
func launch(p Profile, args []string) (step string, err error) {
	// The restrictions apply to one thread, and execve ends all others.
	runtime.LockOSThread()

	if err := closeDescriptorsOnExec(p.controlSocket()); err != nil {
		return "/proc", err
	}
	// A core dump would be written outside the folder.
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return "setrlimit", err
	}
	// If the program exhausts the memory, the kernel should kill it and no other. Not all containers allow this.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)

	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return "prctl", err
	}
	if p.Server {
		if err := dropNetworkCapabilities(); err != nil {
			return "capset", err
		}
	}
	if err := confineWrites(p); err != nil {
		return "Landlock", err
	}
	listener, err := installFilter(newFilter(p, uint32(os.Getpid())), p.Watch)
	if err != nil {
		return "seccomp", err
	}

	// On this thread, a server's sendmsg would wait for the supervisor, which needs the listener first. Another
	// goroutine has no filter: the runtime starts no thread from one that is locked.
	sent := make(chan error)
	go func() { sent <- unix.Sendmsg(p.controlSocket(), []byte{0}, unix.UnixRights(listener), nil, 0) }()
	if err := <-sent; err != nil {
		return "sendmsg", err
	}
	return "execve", syscall.Exec(args[0], args, os.Environ())
}

// closeDescriptorsOnExec keeps the descriptors from first on from the program. Package os/exec passes on those that
// this process has inherited, and Landlock does not confine a file that is already open.
func closeDescriptorsOnExec(first int) error {
	entries, err := os.ReadDir("/proc/self/fd")
	for _, entry := range entries {
		if fd, _ := strconv.Atoi(entry.Name()); fd >= first {
			unix.CloseOnExec(fd)
		}
	}
	return err
}

// dropNetworkCapabilities keeps a program of root from changing the host's network through netlink, and from moving a
// socket to another device. After PR_SET_NO_NEW_PRIVS, execve does not restore them.
func dropNetworkCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}

	const network = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	if sets[0].Permitted&network == 0 {
		return nil
	}
	sets[0].Effective &^= network
	sets[0].Permitted &^= network
	return unix.Capset(&header, &sets[0])
}

// The versions of Landlock that have added rights.
const (
	LandlockRefer    = 2 // before it, no file can move to another directory
	landlockTruncate = 3
)

// confineWrites lets the calling thread change only the files in the folder, and write to /dev/null.
func confineWrites(p Profile) error {
	version, err := LandlockVersion()
	if err != nil {
		return err
	}

	allowed := uint64(unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_MAKE_REG |
		unix.LANDLOCK_ACCESS_FS_REMOVE_FILE | unix.LANDLOCK_ACCESS_FS_MAKE_DIR | unix.LANDLOCK_ACCESS_FS_REMOVE_DIR)
	if version >= LandlockRefer {
		allowed |= unix.LANDLOCK_ACCESS_FS_REFER
	}
	if version >= landlockTruncate {
		allowed |= unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	if p.Server {
		allowed |= unix.LANDLOCK_ACCESS_FS_MAKE_SYM | unix.LANDLOCK_ACCESS_FS_MAKE_SOCK
	}

	// The filter denies the calls that make other kinds of files.
	ruleset, err := newRuleset(allowed)
	if err != nil {
		return err
	}
	defer unix.Close(ruleset)

	rules := map[string]uint64{string(p.Dir): allowed, os.DevNull: unix.LANDLOCK_ACCESS_FS_WRITE_FILE}
	for path, access := range rules {
		fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		err = allowBeneath(ruleset, fd, access)
		unix.Close(fd)
		if err != nil {
			return err
		}
	}
	if p.Server {
		// A logger may open /dev/stderr. This fails for a pipe, which needs no rule.
		const write = unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE
		_ = allowBeneath(ruleset, unix.Stderr, allowed&write)
	}
	return restrictSelf(ruleset)
}
