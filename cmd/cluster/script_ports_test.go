package main

import (
	"encoding/json"
	"net"
	"net/netip"
	"path/filepath"
	"syscall"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/node"
)

// scriptFreePorts is "freeports NAME…": it sets each variable to a loopback address without a listener. The ports stay
// reserved until the script ends, so that parallel scripts and outgoing connections cannot take them.
func scriptFreePorts(ts *testscript.TestScript, neg bool, args []string) {
	for _, name := range args {
		r, err := node.Reserve()
		ts.Check(err)
		ts.Defer(func() { r.Close() })
		ts.Setenv(name, r.Addr)
	}
}

// scriptBusyPort is "busyport NAME": sets a variable to an address that has a listener until the script ends.
func scriptBusyPort(ts *testscript.TestScript, neg bool, args []string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	ts.Check(err)
	ts.Defer(func() { l.Close() })
	ts.Setenv(args[0], l.Addr().String())
}

// scriptHoldPorts is "holdports DIR": it keeps parallel scripts from taking the ports of the stopped cluster in DIR,
// which would make the cluster move. Unlike a reservation, it leaves them available to that cluster.
func scriptHoldPorts(ts *testscript.TestScript, neg bool, args []string) {
	var m localcluster.Manifest
	ts.Check(json.Unmarshal([]byte(ts.ReadFile(filepath.Join(args[0], "cluster.json"))), &m))
	for _, n := range m.Nodes {
		for _, address := range []string{n.Raft, n.HTTP} {
			at := netip.MustParseAddrPort(address)
			fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
			ts.Check(err)
			ts.Defer(func() { syscall.Close(fd) })
			ts.Check(syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
			ts.Check(syscall.Bind(fd, &syscall.SockaddrInet4{Port: int(at.Port()), Addr: at.Addr().As4()}))
		}
	}
}
