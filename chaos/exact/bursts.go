//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
)

// Loopback TCP delivers a small write before the write call returns, which is deterministic. Larger amounts wait for
// windows and acknowledgements, which the kernel times by the real clock, so such a burst raises a warning.
// Intercepting each write would cost more than the write itself, so bursts are detected from the kernel's I/O counters
// whenever the process polls.

// Limits on a process's writes, to any descriptor, between two polls. Exceeding either while a connection is open is a
// burst, which makes TCP delivery depend on the real clock.
const (
	burstWrites = 32
	burstBytes  = 64 << 10
)

const warnBursts = "it wrote much at once while it had a connection, and the system decides when TCP delivers that"

// traffic tracks a process's writes and connections.
type traffic struct {
	// connections maps each connected descriptor to its socket's name in /proc, to detect when the descriptor is closed
	// or reused.
	connections map[uint64]string
	// newConnection is set if a connection was made since the last poll.
	newConnection bool
	// bytes is the kernel's count of the bytes that the process had written at the last poll.
	bytes uint64
	// writes is the kernel's count of its write calls at that time.
	writes uint64
}

// addConnection records a new connection.
func (p *process) addConnection(fd uint64) {
	if len(p.traffic.connections) == 0 {
		p.traffic.connections = map[uint64]string{}
		p.wroteBurst() // reset the counters: earlier writes do not count
	}
	p.traffic.connections[fd] = p.descriptor(fd)
	p.traffic.newConnection = true
}

// checkBurst warns that the run may not be reproducible if p exceeded burstWrites or burstBytes while it had a
// connection. It is called when the process polls.
func (nw *network) checkBurst(p *process) {
	if !nw.mode.full || nw.mode.sealed || len(p.traffic.connections) == 0 ||
		slices.Contains(nw.warnings.texts, warnBursts) {
		return
	}
	if p.wroteBurst() && (p.traffic.newConnection || p.isConnected()) {
		nw.warnings.add(warnBursts)
	}
	p.traffic.newConnection = false
}

// wroteBurst reports whether the process has written more than burstBytes, or made more than burstWrites writes, since
// wroteBurst was last called. If the kernel's counters are unreadable, it returns true.
func (p *process) wroteBurst() bool {
	before, now := p.traffic, &p.traffic
	var err error
	now.bytes, now.writes, err = p.writeCounts()
	return err != nil || now.bytes-before.bytes > burstBytes || now.writes-before.writes > burstWrites
}

// writeCounts returns the kernel's counters of the process's writes.
func (p *process) writeCounts() (bytes, writes uint64, err error) {
	counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.id))
	var skip uint64
	_, err = fmt.Sscanf(string(counters), "rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d", &skip, &bytes, &skip, &writes)
	return bytes, writes, err
}

// isConnected reports whether any of the process's connections is still open. It drops the closed ones that it finds
// from p.traffic.
func (p *process) isConnected() bool {
	for fd, socket := range p.traffic.connections {
		if p.descriptor(fd) == socket {
			return true
		}
		delete(p.traffic.connections, fd)
	}
	return false
}
