//go:build linux && (amd64 || arm64)

package sandbox

import (
	"net"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// network keeps the TCP and UDP sockets of a program on the loopback device, and away from the ports of others.
//
// The supervisor cannot operate on a socket of the program, since Docker denies pidfd_getfd. So when a socket first
// needs an address, the supervisor replaces it with one that it has prepared. It keeps no copy, or closing the socket
// would not free its port.
type network struct {
	listener int
	// sockets has those that the supervisor has seen, by inode.
	sockets map[uint64]*socket
	// ports has a key for each port that the program has ever bound, with the sockets that may still be open.
	ports map[uint16][]*socket
}

func newNetwork(listener int) network {
	return network{listener: listener, sockets: map[uint64]*socket{}, ports: map[uint16][]*socket{}}
}

// find returns the socket in the first argument of a request, or nil if it is not for TCP or UDP.
func (n *network) find(r *request, protocolName string) *socket {
	var stat unix.Stat_t
	p, ok := protocols[protocolName]
	if !ok || unix.Stat(r.descriptorFile(), &stat) != nil {
		return nil
	}

	sock := n.sockets[stat.Ino]
	if sock == nil {
		sock = &socket{protocol: p, inode: stat.Ino}
		n.sockets[stat.Ino] = sock
	}
	sock.fd = int32(r.args[0])
	return sock
}

// bind allows any address, since only the loopback device delivers to the socket.
func (n *network) bind(r *request, sock *socket, local netip.AddrPort) decision {
	// The call comes again if a signal has interrupted it after the replacement.
	if !sock.local.IsValid() {
		if d := n.confine(r, sock, local); d != proceed {
			return d
		}
	}
	return decision{skip: true}
}

func (n *network) listen(r *request, sock *socket) decision {
	if !sock.local.IsValid() {
		if d := n.confine(r, sock, sock.anyPort()); d != proceed {
			return d
		}
	}
	sock.listening = true
	return proceed
}

// reach decides on a connection or a datagram.
func (n *network) reach(r *request, sock *socket, to netip.AddrPort) decision {
	to = sock.destination(to)
	action := "connect to " + to.String()
	if !isThisHost(to.Addr()) {
		return deny(action)
	}

	if !n.receives(r, sock.kind, to) {
		d := fail(unix.ECONNREFUSED)
		if sock.kind == unix.SOCK_DGRAM && r.call != unix.SYS_CONNECT {
			d = decision{skip: true, value: r.messageLength()} // a datagram to a closed port is lost without an error
		}
		// Port 0 has no listener. The C library connects to it in order to sort addresses.
		if _, known := n.ports[to.Port()]; !known && to.Port() != 0 {
			d.denied = action
		}
		return d
	}

	switch {
	case sock.confined:
		return proceed
	case sock.kind == unix.SOCK_DGRAM:
		return n.confine(r, sock, sock.anyPort()) // replies come to this port, so it must be known
	}
	return n.confine(r, sock, netip.AddrPort{})
}

// receives reports whether an open socket of the program takes what is sent to an address.
func (n *network) receives(r *request, kind int, to netip.AddrPort) bool {
	bound := n.ports[to.Port()]
	if len(bound) == 0 {
		return false
	}

	bound = slices.DeleteFunc(bound, func(sock *socket) bool { return !sock.isOpen(r.thread) })
	n.ports[to.Port()] = bound
	return slices.ContainsFunc(bound, func(sock *socket) bool { return sock.kind == kind && sock.accepts(to.Addr()) })
}

// confine replaces a socket with one on the loopback device, which it binds to local if that is valid. It returns
// proceed if it succeeds.
func (n *network) confine(r *request, sock *socket, local netip.AddrPort) decision {
	// A process that is forked meanwhile would hold the port until its execve.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	flags, err := r.descriptorFlags()
	if err != nil {
		return deny(unknownSocketUse)
	}
	fd, err := sock.openOnLoopback(flags & unix.O_NONBLOCK)
	if err != nil {
		return deny(unknownSocketUse)
	}
	defer unix.Close(fd)

	if local.IsValid() {
		if local, err = bindTo(fd, local); err != nil {
			return fail(err)
		}
	}
	var stat unix.Stat_t
	if unix.Fstat(fd, &stat) != nil || replaceDescriptor(n.listener, r, fd, flags&unix.O_CLOEXEC) != nil {
		return deny(unknownSocketUse)
	}

	delete(n.sockets, sock.inode)
	sock.inode = stat.Ino
	n.sockets[sock.inode] = sock
	sock.confined = true

	if local.IsValid() {
		onlyIPv6, err := unix.GetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY)
		sock.dualStack = err == nil && onlyIPv6 == 0
		sock.local = local
		n.ports[local.Port()] = append(n.ports[local.Port()], sock)
	}
	return proceed
}

// isThisHost reports whether the loopback device delivers to an address. That includes the IPv4 addresses of other
// interfaces, one of which a gossip library advertises if it listens on the wildcard.
func isThisHost(ip netip.Addr) bool {
	if ip.IsLoopback() || !ip.Is4() {
		return ip.IsLoopback()
	}

	addresses, _ := net.InterfaceAddrs() // without them, the call is denied
	return slices.ContainsFunc(addresses, func(address net.Addr) bool {
		own, ok := address.(*net.IPNet)
		return ok && own.IP.Equal(ip.AsSlice())
	})
}
