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

// Reservation keeps a free TCP port of this machine for a node that starts later, in this process or another one. Nobody
// listens on it, so connections are refused as by a node that is down; the system gives it to nobody who asks for any port;
// and a node can listen on it, stop and listen again as long as the reservation is held.
type Reservation struct {
	// Addr is the port's address, host:port.
	Addr   string
	socket *os.File
}

// Reserve takes a free port of 127.0.0.1 below the range from which the system hands out ports for outgoing connections: so it stays
// free when the reservation is given up and its node is down for a while.
//
// It binds a socket that never listens. First without SO_REUSEADDR, at which the system refuses a port that anybody has, then with it, so
// that a node can listen beside it: see socket(7) and inet_csk_bind_conflict in Linux.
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

// bindTries is how many ports are tried: that many taken ones in a row mean that something else is wrong.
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

// portRange is [low, high): from 10000 up to the system's range for outgoing connections, or what is usual for it.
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

// Close gives the port back. A node that listens on it keeps it.
func (r *Reservation) Close() error { return r.socket.Close() }
