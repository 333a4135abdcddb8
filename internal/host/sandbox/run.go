//go:build linux && (amd64 || arm64)

package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/sandbox/launcher"
)

// Run runs a program in the sandbox, and kills it when ctx ends. A program that fails or is killed is no error.
func Run(ctx context.Context, c Command) (Result, error) {
	if c.OnChange != nil && (!c.Server || !c.SkipSync) {
		return Result{}, errors.New("sandbox: OnChange needs Server and SkipSync")
	}
	version, err := launcher.LandlockVersion()
	if err != nil {
		return Result{}, fmt.Errorf("%w (Landlock: %w)", ErrUnavailable, err)
	}

	// The supervisor compares this path with those in /proc, which are absolute and have no links.
	dir, err := filepath.Abs(c.Dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return Result{}, err
	}

	// Pdeathsig follows the thread that starts the child, and not its process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	cmd, control, err := startLauncher(ctx, c, dir)
	if err != nil {
		return Result{}, err
	}
	defer unix.Close(control)

	s := supervisor{dir: dir, movesFiles: version >= launcher.LandlockRefer, denials: denials{notify: c.OnDenied}}
	if c.Server {
		s.server = true
		s.onChange = c.OnChange
		s.givenDir = c.Dir
		s.maxDisk = diskFactor * c.MaxBytes
	}
	exceeded := limit(cmd.Process, c)
	stopDiskLimit := s.limitDisk(cmd.Process)

	// Some kernels report the end of a filter's process only once that has been reaped.
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	if s.listener, err = awaitLaunch(control); err == nil {
		defer unix.Close(s.listener)
		s.network = newNetwork(s.listener)
		err = s.serve()
	}
	if err == nil {
		err = execError(control)
	}
	if err != nil {
		_ = cmd.Process.Kill() // it may have ended
	}

	exit := <-exited
	outOfMemory := exceeded()
	stopDiskLimit()
	if err != nil && ctx.Err() == nil {
		return Result{}, err
	}
	if exit != nil && ctx.Err() == nil && !errors.As(exit, new(*exec.ExitError)) {
		return Result{}, exit
	}
	return Result{Succeeded: exit == nil, Denied: s.denials.first, Unreadable: s.unreadable,
		OutOfMemory: outOfMemory}, nil
}

// startLauncher starts this binary as the launcher, and returns a socket on which that reports.
func startLauncher(ctx context.Context, c Command, dir string) (cmd *exec.Cmd, control int, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, 0, os.NewSyscallError("socketpair", err)
	}
	theirs := os.NewFile(uintptr(pair[1]), "control")
	defer theirs.Close()

	profile := launcher.Profile{Dir: []byte(dir), Files: len(c.Files), Server: c.Server, SkipSync: c.SkipSync,
		Watch: c.OnChange != nil}
	cmd = exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args = profile.Args(c.Path, c.Args)
	cmd.Dir = cmp.Or(c.WorkDir, dir)
	if !c.EmptyEnv {
		cmd.Env = cmd.Environ()
	}
	cmd.Env = append(cmd.Env, "TMPDIR="+dir, "GOTMPDIR="+dir)
	cmd.Env = append(cmd.Env, c.Env...)
	cmd.Stdout, cmd.Stderr = c.Output, c.Output
	cmd.ExtraFiles = append(slices.Clone(c.Files), theirs)
	// In a session of its own, the program cannot open the user's terminal as /dev/tty.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}

	if err := cmd.Start(); err != nil {
		unix.Close(pair[0])
		return nil, 0, err
	}
	return cmd, pair[0], nil
}

// awaitLaunch waits until the launcher has installed its filter, and returns the listener.
func awaitLaunch(control int) (listener int, err error) {
	report, rights, err := receive(control)
	switch {
	case err != nil:
		return 0, err
	case len(report) > 0 && syscall.Errno(report[0]) == unix.EBUSY && string(report[1:]) == "seccomp":
		return 0, fmt.Errorf("%w (seccomp: %w: the sandbox needs the process's only seccomp listener, which WSL2 or "+
			"a container runtime may have taken)", ErrUnavailable, unix.EBUSY)
	case len(report) > 0 && report[0] != 0:
		return 0, fmt.Errorf("%w (%s: %w)", ErrUnavailable, report[1:], syscall.Errno(report[0]))
	case len(rights) != 1:
		return 0, errors.New("the sandbox's launcher has ended early")
	}
	return rights[0], nil
}

// execError returns the error of the launcher's execve, whose success closes the socket. It must not be called before
// the launcher has ended, since the write of the report may wait for the supervisor.
func execError(control int) error {
	report, _, err := receive(control)
	if len(report) > 0 {
		return fmt.Errorf("%s: %w", report[1:], syscall.Errno(report[0]))
	}
	return err
}

// receive returns the launcher's next report with its descriptors. The report is empty once the socket is closed.
func receive(control int) (report []byte, rights []int, err error) {
	report = make([]byte, 256)
	ancillary := make([]byte, unix.CmsgSpace(4))
	for {
		n, ancillaryLength, _, _, err := unix.Recvmsg(control, report, ancillary, unix.MSG_CMSG_CLOEXEC)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return nil, nil, os.NewSyscallError("recvmsg", err)
		}

		messages, err := unix.ParseSocketControlMessage(ancillary[:ancillaryLength])
		if len(messages) > 0 {
			rights, err = unix.ParseUnixRights(&messages[0])
		}
		return report[:n], rights, err
	}
}
