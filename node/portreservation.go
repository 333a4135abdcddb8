//go:build unix

package node

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"syscall"
)

// Reservation holds a TCP port for a node that starts later, in any process. The kernel does not assign the port to
// other sockets, but a node can listen on it repeatedly. While none does, connections are refused.
type Reservation struct {
	// Addr is the port's address, host:port.
	Addr   string
	socket *os.File
}

// Reserve reserves a free port of 127.0.0.1. The port is below the ephemeral range, so outgoing connections do not
// take it even after the reservation is closed.
//
// It binds a socket that never listens. Binding without SO_REUSEADDR ensures that the port is unused; setting the
// option afterwards lets a node bind it too. See socket(7) and inet_csk_bind_conflict in Linux.
func Reserve() (*Reservation, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("reserve a port: %w", os.NewSyscallError("socket", err))
	}
	socket := os.NewFile(uintptr(fd), "reserved port")
	port, err := bindFreePort(fd)
	if err == nil {
		err = os.NewSyscallError("setsockopt", syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	}
	if err != nil {
		_ = socket.Close() // nothing was written to it
		return nil, fmt.Errorf("reserve a port: %w", err)
	}
	return &Reservation{Addr: net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), socket: socket}, nil
}

// bindTries limits the ports to try. That many failures in a row indicate another problem.
const bindTries = 1000

func bindFreePort(fd int) (port int, err error) {
	low, high := portRange()
	for range bindTries {
		port = low + rand.IntN(high-low)
		if err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}); err == nil {
			return port, nil
		}
	}
	return 0, fmt.Errorf("no free port between %d and %d: %w", low, high, os.NewSyscallError("bind", err))
}

// portRange returns [low, high): from 10000 to the start of the ephemeral range.
func portRange() (low, high int) {
	const usual = 32768
	low, high = 10000, usual
	var first, last int
	data, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return low, high
	}
	if _, err := fmt.Sscan(string(data), &first, &last); err != nil || first < low+2000 {
		return low, high
	}
	return low, min(first, 65536)
}

// Close releases the reservation. A node that listens on the port is not affected.
func (r *Reservation) Close() error { return r.socket.Close() }
