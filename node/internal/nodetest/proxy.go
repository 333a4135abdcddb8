package nodetest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Proxy is a TCP proxy that counts bytes, and cuts or corrupts connections.
type Proxy struct {
	listener net.Listener
	target   string
	running  sync.WaitGroup
	// Forth and Back count the bytes from and to the dialer.
	Forth, Back atomic.Int64
	// CutAt closes a connection after that many bytes from the dialer, and FlipAt flips a bit there. 0 disables them.
	CutAt, FlipAt atomic.Int64

	mu    sync.Mutex
	conns map[net.Conn]bool
	ended bool // no connection may begin any more
}

// NewProxy starts a proxy to target, which runs until the test ends.
func NewProxy(t *testing.T, target string) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &Proxy{listener: l, target: target, conns: map[net.Conn]bool{}}
	w.running.Go(w.accept)
	t.Cleanup(func() {
		_ = l.Close()
		w.mu.Lock()
		w.ended = true
		for c := range w.conns {
			_ = c.Close()
		}
		w.mu.Unlock()
		w.running.Wait()
	})
	return w
}

// Addr returns the address to dial.
func (w *Proxy) Addr() string { return w.listener.Addr().String() }

func (w *Proxy) accept() {
	for {
		in, err := w.listener.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", w.target)
		if err != nil {
			_ = in.Close()
			continue
		}
		if !w.keep(in, out) {
			return
		}
		w.running.Go(func() { w.pass(in, out, &w.Forth, w.CutAt.Load(), w.FlipAt.Load()) })
		w.running.Go(func() { w.pass(out, in, &w.Back, 0, 0) })
	}
}

// keep registers connections for cleanup. After the cleanup, it closes them and returns false.
func (w *Proxy) keep(in, out net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		_, _ = in.Close(), out.Close()
		return false
	}
	w.conns[in], w.conns[out] = true, true
	return true
}

func (w *Proxy) pass(from, to net.Conn, count *atomic.Int64, cut, flip int64) {
	defer from.Close()
	defer to.Close()
	buf := make([]byte, 16<<10)
	for at := int64(0); ; {
		n, err := from.Read(buf)
		if cut > 0 && at+int64(n) > cut {
			n, err = int(cut-at), io.EOF
		}
		if flip > at && flip <= at+int64(n) {
			buf[flip-at-1] ^= 0x10
		}
		at += int64(n)
		count.Add(int64(n))
		if _, werr := to.Write(buf[:n]); err != nil || werr != nil {
			return
		}
	}
}
