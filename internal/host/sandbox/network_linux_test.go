package sandbox

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

var socketActions = map[string]func(arg string) error{
	"streams":   useStreams,
	"datagrams": useDatagrams,
	"wildcard":  checkWildcardDevice,
	"questions": func(missing string) error {
		_, interfacesErr := net.InterfaceAddrs()
		_, pairErr := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		_, dialErr := net.Dial("unix", missing)
		return errors.Join(interfacesErr, pairErr, wantErrno(dialErr, unix.ENOENT))
	},
	"capabilities": func(string) error {
		var sets [2]unix.CapUserData
		err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
		if sets[0].Permitted&(1<<unix.CAP_NET_ADMIN|1<<unix.CAP_NET_RAW) != 0 {
			return errors.New("the program may change the network")
		}
		return err
	},

	"stranger": func(address string) error { return contact(netip.MustParseAddrPort(address)) },
	"stranger on the same port": func(address string) error {
		to := netip.MustParseAddrPort(address)
		own, err := listen(fmt.Sprint("127.0.0.2:", to.Port()))
		if err != nil {
			return err
		}
		defer own.close()
		return contact(to)
	},
	"former port": func(string) error {
		own, err := listen("127.0.0.1:0")
		if err != nil {
			return err
		}
		own.close()

		// The test takes the port before it replies.
		fmt.Fprintln(os.NewFile(3, "to the test"), own.address)
		_, _ = io.ReadAll(os.NewFile(4, "from the test"))
		return contact(own.address)
	},

	"connect to a path": func(path string) error { _, err := net.Dial("unix", path); return err },
	"connect through a link": throughLink(func(link string) error {
		_, err := net.Dial("unix", link)
		return err
	}),
	"bind to a path": func(path string) error { _, err := net.Listen("unix", path+".new"); return err },
	"abstract":       func(path string) error { _, err := net.Listen("unix", "@"+path); return err },
	"multicast": func(string) error {
		fd, _ := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
		onLoopback := &unix.IPMreq{Multiaddr: [4]byte{239, 0, 0, 1}, Interface: [4]byte{127, 0, 0, 1}}
		return unix.SetsockoptIPMreq(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, onLoopback)
	},
}

// node listens on one port for TCP and UDP, as a member of a gossip group does.
type node struct {
	tcp     *net.TCPListener
	udp     *net.UDPConn
	address netip.AddrPort
}

func listen(address string) (n node, err error) {
	// A port that is free for TCP may be taken for UDP.
	for range 10 {
		if n.tcp, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address))); err != nil {
			break
		}
		n.address = netip.MustParseAddrPort(n.tcp.Addr().String())
		if n.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(n.address)); err == nil {
			break
		}
		n.tcp.Close()
	}
	return n, err
}

func (n node) close() {
	n.tcp.Close()
	n.udp.Close()
}

// contact tries each way to reach a node, and returns an error unless its port looks closed.
func contact(to netip.AddrPort) error {
	own, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	sent, sendErr := own.WriteToUDPAddrPort([]byte("text"), to)
	sentAsMessage, _, messageErr := own.WriteMsgUDPAddrPort([]byte("text"), nil, to)
	if sent != len("text") || sentAsMessage != len("text") {
		return fmt.Errorf("sent %d and %d bytes: %v, %v", sent, sentAsMessage, sendErr, messageErr)
	}

	_, tcpErr := net.Dial("tcp", to.String())
	_, udpErr := net.Dial("udp", to.String())
	return errors.Join(wantErrno(tcpErr, unix.ECONNREFUSED), wantErrno(udpErr, unix.ECONNREFUSED))
}

// checkUnreached ends the test if anything has arrived at a node. A message of its own must come first.
func (n node) checkUnreached(t *testing.T) {
	t.Helper()
	if err := exchange(n.tcp, n.address.String()); err != nil {
		t.Fatalf("TCP: %v", err)
	}
	if err := exchangeDatagrams(n.udp, n.address.String()); err != nil {
		t.Fatalf("UDP: %v", err)
	}
}

// exchange connects to a listener, and returns an error unless that connection is the next that it accepts.
func exchange(listener net.Listener, address string) error {
	client, err := net.Dial(listener.Addr().Network(), address)
	if err != nil {
		return err
	}
	fmt.Fprint(client, "hello")
	client.Close()

	server, err := listener.Accept()
	if err != nil {
		return err
	}
	defer server.Close()
	if text, err := io.ReadAll(server); string(text) != "hello" {
		return fmt.Errorf("received %q, %v", text, err)
	}
	return nil
}

// exchangeDatagrams sends a datagram and a reply, and returns an error unless both are the next to arrive.
func exchangeDatagrams(server *net.UDPConn, address string) error {
	client, err := net.Dial("udp", address)
	if err != nil {
		return err
	}
	defer client.Close()
	fmt.Fprint(client, "hello")

	text := make([]byte, 16)
	n, from, err := server.ReadFromUDP(text)
	if string(text[:n]) != "hello" {
		return fmt.Errorf("received %q, %v", text[:n], err)
	}
	if _, _, err := server.WriteMsgUDP(text[:n], nil, from); err != nil {
		return err
	}
	_, err = client.Read(text)
	return err
}

func useStreams(string) error {
	local, localErr := net.Listen("unix", "socket")
	loopback, loopbackErr := listen("127.0.0.1:0")
	wildcard, wildcardErr := listen("0.0.0.0:0")
	if err := errors.Join(localErr, loopbackErr, wildcardErr); err != nil {
		return err
	}

	address := loopback.address.String()
	_, err := net.Listen("tcp", address)
	err = errors.Join(wantErrno(err, unix.EADDRINUSE), exchange(local, "socket"), exchange(loopback.tcp, address),
		exchange(wildcard.tcp, wildcard.address.String()),
		exchange(wildcard.tcp, fmt.Sprint("127.0.0.1:", wildcard.address.Port())))
	if err != nil {
		return err
	}

	// A copy of the descriptor keeps the port.
	file, err := loopback.tcp.File()
	if err != nil {
		return err
	}
	loopback.close()
	copied, err := net.FileListener(file)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Close(), exchange(copied, address)); err != nil {
		return err
	}

	// A node that stops first leaves a connection on its port, so its restart needs SO_REUSEADDR.
	client, dialErr := net.Dial("tcp", address)
	server, acceptErr := copied.Accept()
	if err := errors.Join(dialErr, acceptErr); err != nil {
		return err
	}
	if err := errors.Join(server.Close(), client.Close(), copied.Close()); err != nil {
		return err
	}
	restarted, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return exchange(restarted, address)
}

func useDatagrams(string) error {
	for _, address := range []string{"127.0.0.1:0", "0.0.0.0:0"} {
		n, err := listen(address)
		if err == nil {
			err = exchangeDatagrams(n.udp, fmt.Sprint("127.0.0.1:", n.address.Port()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkWildcardDevice returns an error if other devices than loopback deliver to a socket on the wildcard address.
func checkWildcardDevice(string) error {
	bound, boundErr := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	unbound, unboundErr := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	err := errors.Join(boundErr, unboundErr, unix.Bind(bound, &unix.SockaddrInet4{}), unix.Listen(unbound, 1))

	for _, fd := range []int{bound, unbound} {
		if device, _ := unix.GetsockoptString(fd, unix.SOL_SOCKET, unix.SO_BINDTODEVICE); device != "lo" {
			return fmt.Errorf("the device is %q", device)
		}
	}
	return err
}

func TestAServerReachesItself(t *testing.T) {
	for _, name := range []string{"streams", "datagrams", "wildcard", "questions", "capabilities"} {
		t.Run(name, func(t *testing.T) {
			h := newServerHost(t)
			if result, output := h.run(t, name, h.file+".missing"); result != (Result{Succeeded: true}) {
				t.Errorf("%+v, %s", result, output)
			}
		})
	}
}

func TestAServerDoesNotReachAnotherListener(t *testing.T) {
	stranger, err := listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.close()

	address := stranger.address.String()
	for name, want := range map[string]Result{
		"stranger":                  {Succeeded: true, Denied: "connect to " + address},
		"stranger on the same port": {Succeeded: true},
	} {
		if result, output := newServerHost(t).run(t, name, address); result != want {
			t.Errorf("%s: %+v with the output %q, want %+v", name, result, output, want)
		}
		stranger.checkUnreached(t)
	}
}

func TestAFormerPortLooksClosedWithoutADenial(t *testing.T) {
	fromProgram, toTest, firstErr := os.Pipe()
	fromTest, toProgram, secondErr := os.Pipe()
	if err := errors.Join(firstErr, secondErr); err != nil {
		t.Fatal(err)
	}
	defer fromProgram.Close()
	defer fromTest.Close()
	defer toTest.Close()

	var successor node
	taken := make(chan error, 1)
	go func() {
		defer toProgram.Close()
		var address string
		_, err := fmt.Fscanln(fromProgram, &address)
		if err == nil {
			successor, err = listen(address)
		}
		taken <- err
	}()

	h := newServerHost(t)
	h.options.Files = []*os.File{toTest, fromTest}
	if result, output := h.run(t, "former port", ""); result != (Result{Succeeded: true}) {
		t.Fatalf("%+v, %s", result, output)
	}
	if err := <-taken; err != nil {
		t.Fatal(err)
	}
	defer successor.close()
	successor.checkUnreached(t)
}

func TestAServerIsDeniedOtherSockets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	stranger, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()

	for name, want := range map[string]string{
		"connect to a path":      "connect to /",
		"connect through a link": "connect to /",
		"bind to a path":         "create /",
		"abstract":               "use an abstract socket",
		"multicast":              "join a multicast group",
	} {
		result, output := newServerHost(t).run(t, name, path)
		if result.Succeeded || !strings.HasPrefix(result.Denied, want) {
			t.Errorf("%s: %+v with the output %q, want the denial %q", name, result, output, want)
		}
	}
	if err := exchange(stranger, path); err != nil {
		t.Error(err)
	}
}

// This test only asks for decisions, so that a fault in them cannot send anything.
func TestOtherHostsAreDenied(t *testing.T) {
	n := newNetwork(-1)
	for _, address := range []string{"203.0.113.9:80", "[2001:db8::9]:80", "255.255.255.255:80"} {
		d := n.reach(&request{call: unix.SYS_CONNECT}, &socket{}, netip.MustParseAddrPort(address))
		if d != deny("connect to "+address) {
			t.Errorf("%s: %+v", address, d)
		}
	}
}

func TestASocketAcceptsOnlyItsAddresses(t *testing.T) {
	for _, c := range []struct {
		own, to         string
		dualStack, want bool
	}{
		{own: "0.0.0.0", to: "127.0.0.2", want: true},
		{own: "0.0.0.0", to: "::1"},
		{own: "::", to: "::1", want: true},
		{own: "::", to: "127.0.0.1"},
		{own: "::", to: "127.0.0.1", dualStack: true, want: true},
		{own: "::1", to: "127.0.0.1", dualStack: true},
	} {
		sock := socket{local: netip.AddrPortFrom(netip.MustParseAddr(c.own), 1), dualStack: c.dualStack}
		if got := sock.accepts(netip.MustParseAddr(c.to)); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
