//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// With Options.PrivateNetwork the program moves to a network namespace of its own before its first instruction. An
// ordinary user needs a user namespace for that, in which the program keeps its IDs and has no capabilities.

const lackOfNetwork = "a network of its own (network and user namespaces)"

// network makes the program's sockets deterministic: it assigns their ports (ports.go), and detects peers outside the
// run (localpeers.go) and TCP's use of real time (bursts.go, sealedtcp.go).
type network struct {
	mode     *mode
	warnings *warnings
	external *externalWaits

	// wanted is Options.PrivateNetwork.
	wanted bool
	// private is set if the program has a network namespace of its own.
	private bool
	// reachedOut is set if the program tried to reach something that only the host's network has.
	reachedOut bool
	// listens is set once the program has bound a socket. A sealed run does not set it for an IP address.
	listens bool
	ports   portNumbers
	// paths holds the last path elements of the Unix sockets that the program has bound.
	paths map[string]bool
	// tcp is nil unless the run is sealed.
	tcp *tcpWatch
}

// namespaces returns the flags for unshare that give a program a working private network, or 0 if none do. It tries
// them on throwaway processes, because some systems allow creating a user namespace but not using it, and a process
// cannot leave the namespace again.
var namespaces = sync.OnceValue(func() uint64 {
	for _, flags := range []uint64{syscall.CLONE_NEWNET, syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER} {
		result := make(chan error)
		go func() { result <- tryNamespaces(flags) }()
		if <-result == nil {
			return flags
		}
	}
	return 0
})

// tryNamespaces moves a throwaway process to the namespaces in flags, as loader.prepare would move the program.
func tryNamespaces(flags uint64) error {
	runtime.LockOSThread() // for ptrace
	defer runtime.UnlockOSThread()
	c, err := newClock(flags&syscall.CLONE_NEWUSER != 0)
	if err != nil {
		return err
	}
	defer c.close()

	// The process is killed before its first instruction, so any executable will do.
	cmd := exec.Command("/proc/self/exe")
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	if _, _, err := waitForStop(oneThread, cmd.Process.Pid, 0); err != nil {
		return err
	}

	m, err := newImage(cmd.Process.Pid)
	if err != nil {
		return err
	}
	if err := m.attach(c); err != nil {
		return err
	}
	return m.enterNamespaces(flags, false)
}

// enterNamespaces moves the program to the new namespaces in flags, and brings up the loopback interface. If sealed is
// true, it also configures TCP to deliver data without delay, for a sealed run. Call it after image.attach.
func (m *image) enterNamespaces(flags uint64, sealed bool) error {
	owner, err := os.Stat(fmt.Sprintf("/proc/%d", m.in.id))
	if err != nil {
		return err
	}

	if _, err := m.in.call(syscall.SYS_UNSHARE, flags); err != nil {
		return fmt.Errorf("make a network namespace (unshare): %w", err)
	}
	if err = m.raiseLoopback(); err == nil && sealed {
		err = m.disableTCPDelays()
	}
	if err != nil || flags&syscall.CLONE_NEWUSER == 0 {
		return err
	}

	// In the new user namespace the program keeps its IDs, and gives up the capabilities that came with the namespace.
	ids := owner.Sys().(*syscall.Stat_t)
	write := func(name, text string) error {
		return os.WriteFile(fmt.Sprintf("/proc/%d/%s", m.in.id, name), []byte(text), 0)
	}
	return errors.Join(write("uid_map", fmt.Sprintln(ids.Uid, ids.Uid, 1)), write("setgroups", "deny"),
		write("gid_map", fmt.Sprintln(ids.Gid, ids.Gid, 1)), m.dropCapabilities())
}

func (m *image) raiseLoopback() error {
	request := [40]byte{0: 'l', 1: 'o', 16: syscall.IFF_UP} // struct ifreq
	_ = writeMemory(m.in.id, scratchArea, request[:])       // otherwise the call fails
	fd, err := m.in.call(syscall.SYS_SOCKET, syscall.AF_INET, syscall.SOCK_DGRAM, 0)
	if err == nil {
		_, err = m.in.call(syscall.SYS_IOCTL, fd, syscall.SIOCSIFFLAGS, scratchArea)
	}
	if err == nil {
		_, err = m.in.call(syscall.SYS_CLOSE, fd)
	}
	if err != nil {
		return fmt.Errorf("switch loopback on: %w", err)
	}
	return nil
}

func (m *image) dropCapabilities() error {
	const version3, header = 0x20080522, 8
	var data [header + 24]byte // the header, and empty sets
	binary.LittleEndian.PutUint32(data[:], version3)
	_ = writeMemory(m.in.id, scratchArea, data[:]) // otherwise the call fails
	_, err := m.in.call(syscall.SYS_CAPSET, scratchArea, scratchArea+header)
	return err
}
