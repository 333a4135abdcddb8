package cli

import (
	"net"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"
)

// A connection that the other side has broken raises SIGPIPE. It must not end a run.
func TestABrokenConnectionIsNoInterrupt(t *testing.T) {
	stop, ctx, forget := Interrupts(t.Context(), func() { t.Error("told of an interrupt") })
	defer forget()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.(*net.TCPConn).SetLinger(0); err != nil {
		t.Fatal(err)
	}
	if err := server.Close(); err != nil {
		t.Fatal(err)
	}
	for err == nil { // the first writes may still be buffered; then the connection is found broken
		_, err = client.Write([]byte("x"))
	}
	if _, err := client.Write([]byte("x")); err == nil {
		t.Fatal("writing to a broken connection succeeds")
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGPIPE); err != nil { // the same signal, for certain
		t.Fatal(err)
	}
	select {
	case <-stop:
		t.Error("a broken connection counts as an interrupt")
	case <-ctx.Done():
		t.Error("a broken connection ends everything")
	case <-time.After(100 * time.Millisecond):
	}
}

// timeout sends a signal to the program and one to its group. Together they are one interrupt, and a later one is the second.
func TestTwoSignalsAtOnceAreOne(t *testing.T) {
	told := make(chan struct{})
	stop, ctx, forget := Interrupts(t.Context(), func() { <-told }) // output is slow
	defer forget()
	signals := make(chan os.Signal, 3) // each has come when it is here too
	signal.Notify(signals, syscall.SIGHUP)
	defer signal.Stop(signals)
	send := func() {
		if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		<-signals
	}
	send()
	<-stop
	send()
	time.Sleep(2 * together)
	close(told)
	time.Sleep(2 * together)
	if ctx.Err() != nil {
		t.Fatal("two signals at once ended everything")
	}
	for ctx.Err() == nil {
		send()
		time.Sleep(together)
	}
}
