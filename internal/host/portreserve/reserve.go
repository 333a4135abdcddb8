//go:build unix

package portreserve

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
)

// Reservation holds a TCP port for a node that starts later, in any process. The kernel does not assign the port to
// other sockets, but a node can listen on it repeatedly. While none does, connections are refused.
type Reservation struct {
	// Addr is the port's address, host:port.
	Addr string
	// name is an abstract Unix socket that excludes other reservations of Addr, and port the TCP socket.
	name, port *os.File
}

// bindTries limits the ports to try. That many failures in a row indicate another problem.
const bindTries = 1000

// Any reserves an unused port of 127.0.0.1. The port is below the ephemeral range, so outgoing connections do not take
// it even after the reservation is closed.
func Any() (r *Reservation, err error) {
	low, high := portRange()
	for range bindTries {
		r, err = reserve(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: low + rand.IntN(high-low)}, false)
		if !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reserve a port between %d and %d: %w", low, high, err)
	}
	return r, nil
}

// At reserves the address host:port. It fails if the port is reserved or has a listener, but not for connections that
// an earlier listener left behind.
func At(address string) (r *Reservation, err error) {
	addr, err := net.ResolveTCPAddr("tcp", address)
	if err == nil {
		r, err = reserve(addr, true)
	}
	if err != nil {
		return nil, fmt.Errorf("reserve %s: %w", address, err)
	}
	return r, nil
}

// reserve binds the two sockets of a reservation. If reuse is false, it sets SO_REUSEADDR only after the TCP bind. The
// bind then fails if any other socket has the port, yet a server can still bind it later. If reuse is true, the bind
// tolerates connections left by an earlier listener. See socket(7) and inet_csk_bind_conflict in Linux.
func reserve(addr *net.TCPAddr, reuse bool) (_ *Reservation, err error) {
	r := &Reservation{Addr: addr.String()}
	defer func() {
		if err != nil {
			_ = r.Close() // nothing was written to the sockets
		}
	}()
	name, err := newSocket(&r.name, syscall.AF_UNIX)
	if err != nil {
		return nil, err
	}
	if err := syscall.Bind(name, &syscall.SockaddrUnix{Name: "@lockstep-port-" + r.Addr}); err != nil {
		return nil, os.NewSyscallError("bind", err)
	}
	family, sockaddr := socketAddress(addr)
	port, err := newSocket(&r.port, family)
	if err == nil && reuse {
		err = allowReuse(port)
	}
	if err == nil {
		err = os.NewSyscallError("bind", syscall.Bind(port, sockaddr))
	}
	if err == nil {
		err = allowReuse(port)
	}
	return r, err
}

// newSocket creates a stream socket, and stores the file that owns it in *file.
func newSocket(file **os.File, family int) (fd int, err error) {
	if fd, err = syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0); err != nil {
		return 0, os.NewSyscallError("socket", err)
	}
	*file = os.NewFile(uintptr(fd), "reserved port")
	return fd, nil
}

func allowReuse(fd int) error {
	return os.NewSyscallError("setsockopt", syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
}

func socketAddress(addr *net.TCPAddr) (family int, _ syscall.Sockaddr) {
	if addr.IP != nil && addr.IP.To4() == nil {
		return syscall.AF_INET6, &syscall.SockaddrInet6{Port: addr.Port, Addr: [16]byte(addr.IP)}
	}
	v4 := &syscall.SockaddrInet4{Port: addr.Port}
	copy(v4.Addr[:], addr.IP.To4())
	return syscall.AF_INET, v4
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
func (r *Reservation) Close() error {
	var errs []error
	for _, socket := range []*os.File{r.name, r.port} {
		if socket != nil {
			errs = append(errs, socket.Close())
		}
	}
	return errors.Join(errs...)
}
