//go:build linux && (amd64 || arm64)

package sandbox

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// This file has the rules of Command.Server for calls on sockets.

// unknownSocketUse is the action of a call whose socket or address cannot be read.
const unknownSocketUse = "use a socket"

// decideOnSocket decides on a call that may name an address or set an option.
func (s *supervisor) decideOnSocket(r *request) decision {
	address, err := r.socketAddress()
	if err != nil {
		return deny(unknownSocketUse)
	}
	if len(address) == 0 && r.call == unix.SYS_SENDMSG {
		return proceed
	}

	name := r.protocolName()
	switch {
	case name == "NETLINK": // without capabilities, it only answers questions
		return proceed
	case strings.HasPrefix(name, "UNIX"):
		return s.decideOnUnixSocket(r, address)
	}

	sock := s.network.find(r, name)
	switch {
	case sock == nil:
		return deny(unknownSocketUse)
	case r.call == unix.SYS_SETSOCKOPT:
		return decideOnOption(r, sock)
	case r.call == unix.SYS_LISTEN:
		return s.network.listen(r, sock)
	}

	ip, ok := parseInternetAddress(address)
	switch {
	case r.call == unix.SYS_CONNECT && bytes.HasPrefix(address, []byte{unix.AF_UNSPEC, 0}):
		// The C library disconnects with AF_UNSPEC before it connects again. That would also unbind the device.
		return decision{skip: true}
	case !ok:
		return fail(unix.EINVAL)
	case r.call == unix.SYS_BIND:
		return s.network.bind(r, sock, ip)
	}
	return s.network.reach(r, sock, ip)
}

// decideOnUnixSocket allows only paths in the folder.
func (s *supervisor) decideOnUnixSocket(r *request, address []byte) decision {
	if r.call == unix.SYS_LISTEN || r.call == unix.SYS_SETSOCKOPT {
		return proceed
	}

	path := r.socketPath(address)
	if path == "" {
		return deny("use an abstract socket")
	}
	if r.call == unix.SYS_BIND {
		return s.create(path)
	}
	return s.use("connect to", path)
}

// socketPath returns the resolved path in the address of a Unix socket, or "" if that is abstract.
func (r *request) socketPath(address []byte) string {
	name, _, _ := bytes.Cut(address[min(2, len(address)):], []byte{0})
	if len(name) == 0 {
		return ""
	}
	return r.as(r.call, workingDir).resolveName(0, string(name), r.call != unix.SYS_BIND)
}

// option identifies an option of setsockopt.
type option struct{ level, name int }

// bindOptions affect bind, so they pass to the socket that replaces the program's.
var bindOptions = []option{{unix.SOL_SOCKET, unix.SO_REUSEADDR}, {unix.SOL_SOCKET, unix.SO_REUSEPORT},
	{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}}

// joinOptions make the kernel announce the host on a network, whatever the socket's device.
var joinOptions = []option{{unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP}, {unix.IPPROTO_IP, unix.IP_ADD_SOURCE_MEMBERSHIP},
	{unix.IPPROTO_IP, unix.MCAST_JOIN_GROUP}, {unix.IPPROTO_IP, unix.MCAST_JOIN_SOURCE_GROUP},
	{unix.IPPROTO_IPV6, unix.IPV6_JOIN_GROUP}, {unix.IPPROTO_IPV6, unix.MCAST_JOIN_GROUP},
	{unix.IPPROTO_IPV6, unix.MCAST_JOIN_SOURCE_GROUP}}

func decideOnOption(r *request, sock *socket) decision {
	o := option{level: int(int32(r.args[1])), name: int(int32(r.args[2]))}
	if slices.Contains(joinOptions, o) {
		return deny("join a multicast group")
	}

	if slices.Contains(bindOptions, o) {
		value, err := r.memory(r.args[3], 4)
		if err != nil {
			return deny(unknownSocketUse)
		}
		if sock.options == nil {
			sock.options = map[option]int{}
		}
		sock.options[o] = int(binary.NativeEndian.Uint32(value))
	}
	return proceed
}

// protocolName returns the kernel's name for the protocol of the socket in the first argument, or "".
func (r *request) protocolName() string {
	name := make([]byte, 32)
	n, err := unix.Getxattr(r.descriptorFile(), "system.sockprotoname", name)
	if err != nil {
		return ""
	}
	return unix.ByteSliceToString(name[:n])
}

// messageHeader is the beginning of struct msghdr.
type messageHeader struct {
	Name       uint64
	NameLength uint32
	_          uint32
	Parts      uint64 // points to pairs of an address and a length
	PartCount  uint64
}

// decode fills a value of a fixed size from the program's memory.
func (r *request) decode(address uint64, value any) error {
	data, err := r.memory(address, uint64(binary.Size(value)))
	if err == nil {
		_, err = binary.Decode(data, binary.NativeEndian, value)
	}
	return err
}

// socketAddress returns the struct sockaddr of a call, which is empty if it has none.
func (r *request) socketAddress() ([]byte, error) {
	var pointer, length uint64
	switch r.call {
	case unix.SYS_BIND, unix.SYS_CONNECT:
		pointer, length = r.args[1], r.args[2]
	case unix.SYS_SENDTO:
		pointer, length = r.args[4], r.args[5]
	case unix.SYS_SENDMSG:
		var header messageHeader
		if err := r.decode(r.args[1], &header); err != nil {
			return nil, err
		}
		pointer, length = header.Name, uint64(header.NameLength)
	}

	if pointer == 0 {
		return nil, nil
	}
	return r.memory(pointer, uint64(min(uint32(length), unix.SizeofSockaddrAny)))
}

// maxParts is the number of buffers that Linux accepts in a message.
const maxParts = 1024

// messageLength returns the number of bytes that sendto or sendmsg is to send, or 0 if that cannot be read.
func (r *request) messageLength() (length int64) {
	if r.call == unix.SYS_SENDTO {
		return int64(r.args[2])
	}

	var header messageHeader
	if r.decode(r.args[1], &header) != nil {
		return 0
	}
	parts := make([]struct{ Address, Length int64 }, min(header.PartCount, maxParts))
	if r.decode(header.Parts, parts) != nil {
		return 0
	}
	for _, part := range parts {
		length += part.Length
	}
	return length
}

// parseInternetAddress parses a struct sockaddr_in or sockaddr_in6. It drops the zone, which would choose a device.
func parseInternetAddress(address []byte) (netip.AddrPort, bool) {
	if len(address) < unix.SizeofSockaddrInet4 {
		return netip.AddrPort{}, false
	}

	port := binary.BigEndian.Uint16(address[2:])
	switch family := binary.NativeEndian.Uint16(address); {
	case family == unix.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(address[4:])), port), true
	case family == unix.AF_INET6 && len(address) >= 24: // the zone is optional
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(address[8:])), port), true
	}
	return netip.AddrPort{}, false
}
