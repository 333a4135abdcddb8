package portreserve

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestReservedPort(t *testing.T) {
	r, err := Any()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for range 2 { // listened on, given up, listened on again
		if conn, err := net.Dial("tcp", r.Addr); err == nil {
			_ = conn.Close()
			t.Error("a reserved port takes connections")
		}
		l, err := net.Listen("tcp", r.Addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAt_RefusesPortsOfOthers(t *testing.T) {
	reserved, err := Any()
	if err != nil {
		t.Fatal(err)
	}
	defer reserved.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for _, address := range []string{reserved.Addr, listener.Addr().String()} {
		if _, err := At(address); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("At(%s): got %v, want EADDRINUSE", address, err)
		}
	}
}

// A cluster that restarts at once must keep its ports, although its old connections are still in TIME_WAIT.
func TestAt_IgnoresOldConnections(t *testing.T) {
	first, err := Any()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", first.Addr)
	if err != nil {
		t.Fatal(err)
	}
	client, err := net.Dial("tcp", first.Addr)
	if err != nil {
		t.Fatal(err)
	}
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(server.Close(), client.Close(), listener.Close(), first.Close()); err != nil {
		t.Fatal(err)
	}
	again, err := At(first.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if listener, err = net.Listen("tcp", again.Addr); err != nil {
		t.Fatal(err)
	}
	listener.Close()
}
