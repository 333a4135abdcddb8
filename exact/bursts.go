//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
)

// TCP on loopback delivers a little data within the call that writes it. More waits for windows and acknowledgements,
// which the system times by its own clock. A stop at each write would cost more than the write. So the system's
// counters are read whenever the process polls.

// Limits on a process's writes between two polls, to any descriptors, while it has a connection.
const (
	burstWrites = 32
	burstBytes  = 64 << 10
)

const warnBursts = "it wrote much at once while it had a connection, and the system decides when TCP delivers that"

// traffic tracks a process's writes and connections.
type traffic struct {
	connections   map[uint64]string // where descriptors led when they were connected
	fresh         bool              // one was connected since the last poll
	bytes, writes uint64            // until the last poll
}

// connected notes a new connection.
func (p *process) connected(fd uint64) {
	if len(p.traffic.connections) == 0 {
		p.traffic.connections = map[uint64]string{}
		p.wroteMuch() // what came before does not count
	}
	p.traffic.connections[fd], p.traffic.fresh = p.descriptor(fd), true
}

// lookForBurst is called when a process polls.
func (sc *scheduler) lookForBurst(p *process) {
	if !sc.curious || len(p.traffic.connections) == 0 || slices.Contains(sc.warnings.texts, warnBursts) {
		return
	}
	if p.wroteMuch() && (p.traffic.fresh || p.isConnected()) {
		sc.warnings.add(warnBursts)
	}
	p.traffic.fresh = false
}

// wroteMuch reports whether there was a burst since it was last asked. If the system does not count, there may have
// been one.
func (p *process) wroteMuch() bool {
	counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.id))
	before, now, skip := p.traffic, &p.traffic, uint64(0)
	_, err := fmt.Sscanf(string(counters), "rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d", &skip, &now.bytes, &skip, &now.writes)
	return err != nil || now.bytes-before.bytes > burstBytes || now.writes-before.writes > burstWrites
}

// isConnected reports whether a connection is still open, and forgets closed ones on the way.
func (p *process) isConnected() bool {
	for fd, socket := range p.traffic.connections {
		if p.descriptor(fd) == socket {
			return true
		}
		delete(p.traffic.connections, fd)
	}
	return false
}
