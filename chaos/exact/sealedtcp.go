//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Loopback TCP holds data back for pacing, delayed acknowledgements and full windows, all by the real clock. The
// network of a sealed run is configured so that a write delivers its data before it returns. The kernel's counters for
// that network then show whether a timer has played a part all the same. See ip-sysctl.rst and snmp_counter.rst in
// Linux, and ip-route(8).

const warnTCP = "TCP did not deliver at once, so the system decided when"

// tcpSettings are the files in /proc/sys/net/ipv4, and their values.
var tcpSettings = [][2]string{
	{"tcp_congestion_control", "reno"}, // BBR paces
	{"tcp_rmem", "4096 67108864 67108864"},
	{"tcp_wmem", "4096 67108864 67108864"},
	{"tcp_moderate_rcvbuf", "0"},
	{"tcp_autocorking", "0"},
	{"tcp_slow_start_after_idle", "0"},
	{"tcp_no_metrics_save", "1"},
	{"tcp_max_tw_buckets", "0"}, // TIME_WAIT ends by the real clock
}

// tcpDelayCounters lists the kernel's TCP counters that become nonzero if data had to wait for a timer or for memory.
var tcpDelayCounters = []string{"RetransSegs", "TCPTimeouts", "TCPLossProbes", "TCPWinProbe", "TCPKeepAlive",
	"TCPToZeroWindowAdv", "TCPWantZeroWindowAdv", "TCPMemoryPressures", "TCPAbortOnMemory", "TCPAbortOnTimeout",
	"PruneCalled", "TCPBacklogDrop", "TCPRcvQDrop", "ListenOverflows", "TCPOFOQueue"}

// disableTCPDelays configures TCP in the program's new network namespace to deliver data without delay. It must run
// before the program drops the capabilities that this needs.
func (m *image) disableTCPDelays() error {
	for _, setting := range tcpSettings {
		path := "/proc/sys/net/ipv4/" + setting[0]
		_ = writeMemory(m.in.id, scratchArea, []byte(path+"\x00")) // otherwise the call fails
		fd, err := m.in.call(syscall.SYS_OPEN, scratchArea, syscall.O_WRONLY)
		if err == nil {
			err = m.writeAndClose(fd, []byte(setting[1]))
		}
		if err != nil {
			return fmt.Errorf("set %s in a network namespace: %w", path, err)
		}
	}

	// Immediate acknowledgements and the initial windows are attributes of a route.
	fd, err := m.in.call(syscall.SYS_SOCKET, syscall.AF_NETLINK, syscall.SOCK_RAW, syscall.NETLINK_ROUTE)
	if err == nil {
		err = m.writeAndClose(fd, quickAckRoute())
	}
	if err != nil {
		return fmt.Errorf("change the route to 127.0.0.1 in a network namespace: %w", err)
	}
	return nil
}

func (m *image) writeAndClose(fd uint64, data []byte) error {
	_ = writeMemory(m.in.id, scratchArea, data) // otherwise the call fails
	if _, err := m.in.call(syscall.SYS_WRITE, fd, scratchArea, uint64(len(data))); err != nil {
		return err
	}
	_, err := m.in.call(syscall.SYS_CLOSE, fd)
	return err
}

// quickAckRoute returns the netlink message for "ip route replace local 127.0.0.1 dev lo quickack 1 initcwnd 1000
// initrwnd 1000".
func quickAckRoute() []byte {
	const quickack, loopback, segments = 15, 1, 1000 // RTAX_QUICKACK; the first interface
	word := func(n uint32) []byte { return binary.LittleEndian.AppendUint32(nil, n) }
	attribute := func(kind uint32, value []byte) []byte { return append(word(kind<<16|uint32(4+len(value))), value...) }
	body := slices.Concat(
		word((syscall.NLM_F_REQUEST|syscall.NLM_F_REPLACE)<<16|syscall.RTM_NEWROUTE), word(0), word(0),
		[]byte{syscall.AF_INET, 32, 0, 0, syscall.RT_TABLE_LOCAL, syscall.RTPROT_KERNEL, syscall.RT_SCOPE_HOST,
			syscall.RTN_LOCAL}, word(0),
		attribute(syscall.RTA_DST, []byte{127, 0, 0, 1}),
		attribute(syscall.RTA_OIF, word(loopback)),
		attribute(syscall.RTA_METRICS, slices.Concat(attribute(quickack, word(1)),
			attribute(syscall.RTAX_INITCWND, word(segments)), attribute(syscall.RTAX_INITRWND, word(segments)))))
	return append(word(uint32(4+len(body))), body...)
}

// tcpWatch reads the counters of a sealed run's network. Its open files keep the namespace alive after the run.
type tcpWatch struct {
	// basic is /proc/PID/net/snmp.
	basic *os.File
	// extended is /proc/PID/net/netstat.
	extended *os.File
	// text is the buffer for reading either file.
	text []byte
	// last is the process that ran last, or nil once its packets have been delivered.
	last *process
	// port is the offset of the port that was assigned last, within the range of ephemeral ports.
	port uint16
}

func watchTCP(id int) (w *tcpWatch, err error) {
	w = &tcpWatch{text: make([]byte, 16<<10)}
	if w.basic, err = os.Open(fmt.Sprintf("/proc/%d/net/snmp", id)); err != nil {
		return nil, err
	}
	if w.extended, err = os.Open(fmt.Sprintf("/proc/%d/net/netstat", id)); err != nil {
		_ = w.basic.Close()
		return nil, err
	}
	return w, nil
}

// counters parses the first size bytes of a file in which lines of names alternate with lines of values.
func (w *tcpWatch) counters(f *os.File, size int, visit func(name string, value uint64)) {
	n, _ := syscall.Pread(int(f.Fd()), w.text[:size], 0) // callers notice missing counters
	lines := strings.Split(string(w.text[:max(n, 0)]), "\n")
	for ; len(lines) > 2; lines = lines[2:] {
		names, values := strings.Fields(lines[0]), strings.Fields(lines[1])
		for i := range min(len(names), len(values)) {
			value, _ := strconv.ParseUint(values[i], 10, 64) // 0 for the line's title
			visit(names[i], value)
		}
	}
}

// inFlight reports whether a packet was sent and has not been received.
func (w *tcpWatch) inFlight() bool {
	const ipLines = 512 // bytes
	var sent, received uint64
	w.counters(w.basic, ipLines, func(name string, value uint64) {
		switch name {
		case "OutRequests":
			sent = value
		case "InDelivers":
			received = value
		}
	})
	return received < sent
}

// awaitDelivery waits until the packets that the previously running process sent have been delivered. It runs before a
// thread of p resumes or polls, because a busy kernel may defer delivery to a kernel thread (ksoftirqd).
func (nw *network) awaitDelivery(p *process) {
	const timeout, pause = 2 * time.Second, 50 * time.Microsecond
	w := nw.tcp
	if w == nil || w.last == p || w.last == nil || slices.Contains(nw.warnings.texts, warnTCP) {
		return
	}

	w.last = nil
	for from := time.Now(); w.inFlight(); time.Sleep(pause) {
		if time.Since(from) > timeout {
			nw.warnings.add(warnTCP)
			return
		}
	}
}

// checkTCP runs at the end of a sealed run. It raises a warning if the kernel's counters show that TCP waited for a
// real-time timer or for memory, or if they cannot be read. It closes the counter files, which releases the network
// namespace.
func (nw *network) checkTCP() {
	w := nw.tcp
	if w == nil {
		return
	}

	// If the counter TCPTimeouts is missing, the read has failed.
	found := false
	for _, f := range []*os.File{w.basic, w.extended} {
		w.counters(f, len(w.text), func(name string, value uint64) {
			found = found || name == "TCPTimeouts"
			if value > 0 && slices.Contains(tcpDelayCounters, name) {
				nw.warnings.add(fmt.Sprintf("%s (%s is %d)", warnTCP, name, value))
			}
		})
		_ = f.Close() // it was only read
	}
	if !found {
		nw.warnings.add("the counters of TCP could not be read")
	}
}

// assignPort handles bind and connect in a sealed run. The network is the run's own, so the scheduler chooses the
// ephemeral ports itself, in sequence. Before a connect it binds the socket, which fails harmlessly if the socket is
// already bound.
func (nw *network) assignPort(t *thread) {
	const first, count, mostTries = 32768, 28232, 1000 // Linux's ephemeral ports
	before, size := t.regs, min(t.argument(2), syscall.SizeofSockaddrInet6)
	address := make([]byte, size)
	port, local, ok := portAt(t, t.argument(1))
	binds := t.call() == syscall.SYS_BIND
	if !ok || !local || (binds && port != 0) || !readMemory(t.proc.id, t.argument(1), address) {
		nw.reachedOut = nw.reachedOut || (ok && !local)
		return
	}

	// Each try turns the thread's call into a bind to the next port.
	var try func(tries int)
	try = func(tries int) {
		nw.tcp.port = (nw.tcp.port + 1) % count
		binary.BigEndian.PutUint16(address[2:], first+nw.tcp.port)
		_ = writeMemory(t.proc.id, scratchArea, address) // otherwise the call fails
		t.regs.Orig_rax = syscall.SYS_BIND
		t.regs.Rsi = scratchArea
		t.regsDirty = true
		t.stopAtReturn = true
		t.onReturn = func() {
			switch result := int64(t.regs.Rax); {
			case result == -int64(syscall.EADDRINUSE) && tries < mostTries:
				t.repeat(before, func() { try(tries + 1) })
			case binds:
				t.regs = before
				t.answer(result)
			default: // the connect itself follows
				t.repeat(before, func() {})
			}
		}
	}
	try(0)
}
