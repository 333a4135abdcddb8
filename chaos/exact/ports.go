//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"slices"
	"syscall"
)

// The kernel picks ephemeral ports at random, and the previous run's ports may still be in use. So the program sees
// virtual port numbers, assigned in sequence and mapped to the real ones.
const (
	firstPort = 20000 // the kernel's ephemeral ports start at 32768
	lastPort  = 31999
)

// portNumbers maps between the virtual ports that the program sees and the kernel's real ports.
type portNumbers struct {
	// next is the virtual port that was assigned last. The seed chooses its initial value.
	next uint16
	// virtual maps a real port to its virtual port.
	virtual map[uint16]uint16
	// real maps a virtual port to its real port.
	real map[uint16]uint16
	// explicit is the set of ports that the program has asked for by number. They are not translated.
	explicit map[uint16]bool
	// checked is the set of ports that the program has bound, or that were already checked for a listener outside the
	// run.
	checked map[uint16]bool
	// owner maps a real port to the socket that got it from bind, so that a later connect on that socket keeps its
	// virtual port.
	owner map[uint16]socket
}

// socket is a descriptor of a process.
type socket struct{ process, fd int }

func newPortNumbers(seed uint64) portNumbers {
	return portNumbers{next: uint16(firstPort + mix(seed)%(lastPort-firstPort)),
		virtual: map[uint16]uint16{}, real: map[uint16]uint16{},
		explicit: map[uint16]bool{}, checked: map[uint16]bool{}, owner: map[uint16]socket{}}
}

// allocate assigns the next virtual port number to a port that the kernel has just chosen.
func (p *portNumbers) allocate(real uint16) uint16 {
	for {
		p.next++
		if p.next > lastPort {
			p.next = firstPort
		}
		if !p.explicit[p.next] {
			break
		}
	}
	p.virtual[real] = p.next
	p.real[p.next] = real
	return p.next
}

// toVirtual returns the port number that the program sees for a real port. It assigns a virtual number to a new port,
// unless the program asked for that port explicitly.
func (p *portNumbers) toVirtual(real uint16) uint16 {
	if virtual, ok := p.virtual[real]; ok {
		return virtual
	}
	if real == 0 || p.explicit[real] {
		return real
	}
	return p.allocate(real)
}

// toReal returns the real port for a port number that the program uses. A number that is not virtual is returned
// unchanged, and recorded in p.explicit.
func (p *portNumbers) toReal(virtual uint16) uint16 {
	if real, ok := p.real[virtual]; ok {
		return real
	}
	p.explicit[virtual] = true
	return virtual
}

// handleAddress handles bind, connect or sendto, whose socket address is at the address at. It replaces a virtual port
// by the real one for the duration of the call, and detects communication with programs outside the run. A sealed run
// has no virtual ports (see assignPort).
func (nw *network) handleAddress(t *thread, at, size uint64) {
	port, local, ok := portAt(t, at)
	if ok && nw.mode.sealed {
		if t.call() != syscall.SYS_SENDTO {
			nw.assignPort(t)
		}
		return
	}

	nw.listens = nw.listens || t.call() == syscall.SYS_BIND
	if !ok {
		nw.handleUnixAddress(t, at, size)
		return
	}

	call := t.call()
	if port != 0 {
		if (local || call == syscall.SYS_BIND) && nw.hasLocalPeer(t, port) {
			nw.external.noteLocalPeer()
		}
		setPort(t, at, nw.ports.toReal(port))
	}

	// Another host answers in real time. A private network reaches none, so there the attempt is only recorded.
	remote, wasRealTime := call != syscall.SYS_BIND && !local, nw.external.realTimeIdle
	if nw.private {
		nw.reachedOut = nw.reachedOut || !local
		remote = false
	}
	nw.external.realTimeIdle = wasRealTime || remote

	t.stopAtReturn, t.onReturn = true, func() {
		setPort(t, at, port)
		switch {
		case remote && unreachable(-int64(t.regs.Rax)):
			nw.external.realTimeIdle = wasRealTime
		case remote:
			nw.warnings.add("it talked to another host")
		}
		if call == syscall.SYS_CONNECT || (call == syscall.SYS_BIND && port == 0) {
			nw.mapEphemeralPort(t)
		}
	}
}

// unreachable reports whether connect or sendto failed locally, without contacting another host.
func unreachable(e int64) bool {
	return slices.Contains([]syscall.Errno{syscall.ENETUNREACH, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT,
		syscall.EINVAL, syscall.EACCES, syscall.EPERM}, syscall.Errno(e))
}

// mapEphemeralPort assigns a virtual number to the port that the kernel chose for a socket in bind or connect.
func (nw *network) mapEphemeralPort(t *thread) {
	result, owner, binds := t.regs, socket{t.proc.id, int(t.argument(0))}, t.call() == syscall.SYS_BIND
	if int64(result.Rax) < 0 && syscall.Errno(-result.Rax) != syscall.EINPROGRESS {
		return
	}
	if !binds {
		t.proc.addConnection(t.argument(0))
	}

	// Only getsockname tells which port the kernel chose. So the thread makes that call before it goes on, and then
	// gets the result of its own call back.
	const size = scratchArea + 128
	_ = writeMemory(t.proc.id, size, []byte{128, 0, 0, 0})
	getsockname := result
	getsockname.Orig_rax = syscall.SYS_GETSOCKNAME
	getsockname.Rsi = scratchArea
	getsockname.Rdx = size
	t.repeat(getsockname, func() {
		t.stopAtReturn = true
		t.onReturn = func() {
			if port, _, ok := portAt(t, scratchArea); ok && (binds || nw.ports.owner[port] != owner) {
				delete(nw.ports.owner, port)
				if binds {
					nw.ports.owner[port] = owner
				}
				nw.ports.allocate(port)
			}
			t.regs = result
			t.answer(int64(result.Rax))
		}
	})
}

// rewritePort handles a call that writes a socket address to at, such as accept or getsockname. After the call it
// replaces the real port by the virtual one.
func (nw *network) rewritePort(t *thread, at uint64) {
	if at == 0 || nw.mode.sealed {
		return
	}
	t.stopAtReturn = true
	t.onReturn = func() {
		if int64(t.regs.Rax) < 0 {
			return
		}
		if port, _, ok := portAt(t, at); ok {
			if t.call() == syscall.SYS_ACCEPT || t.call() == syscall.SYS_ACCEPT4 {
				nw.noteAccept(t, port)
			}
			setPort(t, at, nw.ports.toVirtual(port))
		}
	}
}

// noteAccept records a connection that the thread has accepted from the given real port. If the port is not one of the
// program's and the network is not private, it notes that the peer is outside the run.
func (nw *network) noteAccept(t *thread, port uint16) {
	t.proc.addConnection(t.regs.Rax)
	if _, ours := nw.ports.virtual[port]; !ours && !nw.ports.explicit[port] && !nw.private {
		nw.external.noteLocalPeer()
	}
}

// portAt reads the port from a socket address, and reports whether the address is local. ok is false if it has no port.
func portAt(t *thread, at uint64) (port uint16, local, ok bool) {
	var address [28]byte // struct sockaddr_in6
	if !readMemory(t.proc.id, at, address[:2]) {
		return 0, false, false
	}

	size := 8
	switch binary.LittleEndian.Uint16(address[:]) {
	case syscall.AF_INET:
	case syscall.AF_INET6:
		size = len(address)
	default:
		return 0, false, false
	}

	ok = readMemory(t.proc.id, at, address[:size])
	return binary.BigEndian.Uint16(address[2:]), loopback(address[:]), ok
}

// setPort overwrites the port in the socket address at the address at. A failure is ignored: a read-only address holds
// a port that the program chose itself.
func setPort(t *thread, at uint64, port uint16) {
	_ = writeMemory(t.proc.id, at+2, binary.BigEndian.AppendUint16(nil, port))
}

// loopback reports whether an address is on this machine only.
func loopback(address []byte) bool {
	if binary.LittleEndian.Uint16(address) == syscall.AF_INET {
		return address[4] == 127 || [4]byte(address[4:8]) == [4]byte{}
	}
	ip := [16]byte(address[8:24])
	mapped := [12]byte{10: 0xff, 11: 0xff}
	return ip == [16]byte{} || ip == [16]byte{15: 1} || ([12]byte(ip[:12]) == mapped && ip[12] == 127)
}
