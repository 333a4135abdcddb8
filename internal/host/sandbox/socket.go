//go:build linux && (amd64 || arm64)

package sandbox

import (
	"fmt"
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// protocol has the first two arguments of the call socket.
type protocol struct{ domain, kind int }

// protocols are keyed by the kernel's names.
var protocols = map[string]protocol{
	"TCP":   {domain: unix.AF_INET, kind: unix.SOCK_STREAM},
	"UDP":   {domain: unix.AF_INET, kind: unix.SOCK_DGRAM},
	"TCPv6": {domain: unix.AF_INET6, kind: unix.SOCK_STREAM},
	"UDPv6": {domain: unix.AF_INET6, kind: unix.SOCK_DGRAM},
}

// socket is a TCP or UDP socket of the program.
type socket struct {
	protocol
	inode uint64
	// fd is the program's descriptor in the last call on the socket.
	fd      int32
	options map[option]int

	// confined is set if the supervisor has made the socket.
	confined bool
	// local is invalid unless the supervisor has bound the socket.
	local netip.AddrPort
	// dualStack is set for an IPv6 socket that accepts IPv4 too.
	dualStack bool
	listening bool
}

// openOnLoopback returns a new socket like s that sends and receives only through the loopback device.
func (s *socket) openOnLoopback(flags int) (fd int, err error) {
	if fd, err = unix.Socket(s.domain, s.kind|flags|unix.SOCK_CLOEXEC, 0); err != nil {
		return 0, err
	}
	if err := unix.BindToDevice(fd, "lo"); err != nil {
		unix.Close(fd)
		return 0, err
	}

	for o, value := range s.options {
		_ = unix.SetsockoptInt(fd, o.level, o.name, value) // if it fails, the program's own call has failed too
	}
	return fd, nil
}

// bindTo binds a socket, and returns the address with the port that the kernel has chosen.
func bindTo(fd int, local netip.AddrPort) (netip.AddrPort, error) {
	var address unix.Sockaddr = &unix.SockaddrInet6{Addr: local.Addr().As16(), Port: int(local.Port())}
	if local.Addr().Is4() {
		address = &unix.SockaddrInet4{Addr: local.Addr().As4(), Port: int(local.Port())}
	}
	if err := unix.Bind(fd, address); err != nil {
		return netip.AddrPort{}, err
	}

	var port int
	address, err := unix.Getsockname(fd)
	switch address := address.(type) {
	case *unix.SockaddrInet4:
		port = address.Port
	case *unix.SockaddrInet6:
		port = address.Port
	}
	return netip.AddrPortFrom(local.Addr().Unmap(), uint16(port)), err
}

// anyPort returns the address to which the kernel binds a socket that is used without one.
func (s *socket) anyPort() netip.AddrPort {
	if s.domain == unix.AF_INET {
		return netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	}
	return netip.AddrPortFrom(netip.IPv6Unspecified(), 0)
}

// destination returns the address to which the kernel sends for the socket. The wildcard stands for this host.
func (s *socket) destination(to netip.AddrPort) netip.AddrPort {
	ip, own := to.Addr().Unmap(), s.local.Addr()
	switch {
	case !ip.IsUnspecified():
	case ip.Is4() && own.Is4() && !own.IsUnspecified():
		ip = own
	case ip.Is4() || own.Is4():
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	default:
		ip = netip.IPv6Loopback()
	}
	return netip.AddrPortFrom(ip, to.Port())
}

// accepts reports whether the socket takes what is sent to its port at an address of this host. Another program may
// have the same port at another address.
func (s *socket) accepts(ip netip.Addr) bool {
	own := s.local.Addr()
	switch {
	case s.kind == unix.SOCK_STREAM && !s.listening:
		return false
	case !own.IsUnspecified():
		return own == ip
	}
	return own.Is4() == ip.Is4() || own.Is6() && s.dualStack
}

// isOpen reports whether the process of a thread still has the socket.
func (s *socket) isOpen(thread uint32) bool {
	dir, want := fmt.Sprintf("/proc/%d/fd/", thread), fmt.Sprintf("socket:[%d]", s.inode)
	isSocket := func(name string) bool {
		target, _ := os.Readlink(dir + name)
		return target == want
	}
	if isSocket(fmt.Sprint(s.fd)) {
		return true
	}

	// The program may have kept a copy, as net.FileListener does.
	entries, _ := os.ReadDir(dir)
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return isSocket(entry.Name()) })
}
