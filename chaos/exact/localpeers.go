//go:build linux && amd64

package exact

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"strings"
	"syscall"
)

// A local peer is a program on this host that is not part of the run, such as a database that a test uses. It responds
// in real time, so the clock must not jump while the program waits for it.

// noteLocalPeer records that the program communicates with a local program outside the run. It raises a warning, and
// makes idle time pass in real time from now on.
func (ew *externalWaits) noteLocalPeer() {
	ew.realTimeIdle = true
	ew.warnings.add("it talked to a program that it did not start")
}

// hasLocalPeer reports whether a local program outside the run listens on port, which the thread's system call uses. It
// checks a port only at its first use, and returns false for later uses and for bind. In a private network it always
// returns false, but sets network.reachedOut if the host has a listener on the port.
func (nw *network) hasLocalPeer(t *thread, port uint16) bool {
	if _, chosen := nw.ports.real[port]; chosen || nw.ports.checked[port] {
		return false
	}
	nw.ports.checked[port] = true
	if t.call() == syscall.SYS_BIND {
		return false
	}

	if nw.private {
		nw.reachedOut = nw.reachedOut || hasListener(os.Getpid(), port)
		return false
	}
	return hasListener(t.proc.id, port)
}

// hasListener reports whether a TCP or UDP socket in a process's network namespace listens on a port.
func hasListener(process int, port uint16) bool {
	const listens, unconnected = "0A", "07" // states of sockets: TCP_LISTEN, TCP_CLOSE
	suffix := fmt.Sprintf(":%04X", port)
	for _, protocol := range []string{"tcp", "tcp6", "udp", "udp6"} {
		table, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", process, protocol)) // two are missing without IPv6
		for line := range strings.Lines(string(table)) {
			f := strings.Fields(line)
			if len(f) > 3 && strings.HasSuffix(f[1], suffix) && (f[3] == listens || f[3] == unconnected) {
				return true
			}
		}
	}
	return false
}

// handleUnixAddress handles bind, connect or sendto with a socket address that has no port. If it names a Unix socket
// that the program did not create, a successful call means that it talks to a process outside the run.
func (nw *network) handleUnixAddress(t *thread, at, size uint64) {
	address := make([]byte, min(uint32(size), syscall.SizeofSockaddrUnix))
	if len(address) <= 2 || !readMemory(t.proc.id, at, address) || address[0] != syscall.AF_UNIX {
		return
	}

	// An abstract name begins with a zero byte, and a path ends with one.
	name, _, _ := bytes.Cut(bytes.TrimLeft(address[2:], "\x00"), []byte{0})
	last := path.Base(string(name)) // several paths lead to one socket
	if t.call() == syscall.SYS_BIND {
		nw.paths[last] = true
	}

	if !nw.paths[last] {
		t.stopAtReturn, t.onReturn = true, func() {
			if int64(t.regs.Rax) >= 0 {
				nw.external.noteLocalPeer()
			} else if address[2] == 0 && nw.private { // abstract names belong to a network namespace
				nw.reachedOut = true
			}
		}
	}
}
