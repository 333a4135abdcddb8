package offline

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// memoryNet implements node.Sockets without the kernel, so that a cluster can run in virtual time.
type memoryNet struct {
	mu        sync.Mutex
	listeners map[string]*memoryListener
}

type memoryAddr string

func (memoryAddr) Network() string  { return "tcp" }
func (a memoryAddr) String() string { return string(a) }

func (n *memoryNet) Listen(address string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[address] != nil {
		return nil, syscall.EADDRINUSE
	}
	l := &memoryListener{net: n, addr: memoryAddr(address), conns: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[address] = l
	return l, nil
}

func (n *memoryNet) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address]
	n.mu.Unlock()
	if l != nil {
		up, down := newMemoryPipe(), newMemoryPipe()
		select {
		case l.conns <- &memoryConn{up, down, l.addr}:
			return &memoryConn{down, up, l.addr}, nil
		case <-l.closed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: memoryAddr(address), Err: syscall.ECONNREFUSED}
}

type memoryListener struct {
	net    *memoryNet
	addr   memoryAddr
	conns  chan net.Conn
	closed chan struct{}
}

func (l *memoryListener) Addr() net.Addr { return l.addr }

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *memoryListener) Close() error {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if l.net.listeners[string(l.addr)] == l {
		delete(l.net.listeners, string(l.addr))
		close(l.closed)
	}
	return nil
}

// memoryPipe is one direction of a connection. Unlike in net.Pipe, a write never blocks.
type memoryPipe struct {
	changed  *sync.Cond
	data     bytes.Buffer
	ended    error // of reads, once data is empty
	deadline time.Time
}

func newMemoryPipe() *memoryPipe { return &memoryPipe{changed: sync.NewCond(new(sync.Mutex))} }

func (p *memoryPipe) change(do func()) {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	do()
	p.changed.Broadcast()
}

type memoryConn struct {
	in, out *memoryPipe
	addr    memoryAddr
}

func (c *memoryConn) Read(b []byte) (int, error) {
	p := c.in
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	for p.data.Len() == 0 {
		if p.ended != nil {
			return 0, p.ended
		}
		if p.deadline.IsZero() {
			p.changed.Wait()
			continue
		}
		if !time.Now().Before(p.deadline) {
			return 0, os.ErrDeadlineExceeded
		}
		timer := time.AfterFunc(time.Until(p.deadline), func() { p.change(func() {}) })
		p.changed.Wait()
		timer.Stop()
	}
	return p.data.Read(b)
}

func (c *memoryConn) Write(b []byte) (n int, err error) {
	c.out.change(func() {
		if err = syscall.EPIPE; c.out.ended == nil {
			n, err = c.out.data.Write(b)
		}
	})
	return n, err
}

func (c *memoryConn) Close() error {
	c.in.change(func() { c.in.ended, c.in.data = net.ErrClosed, bytes.Buffer{} })
	c.out.change(func() {
		if c.out.ended == nil {
			c.out.ended = io.EOF
		}
	})
	return nil
}

func (c *memoryConn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.deadline = t })
	return nil
}

func (c *memoryConn) SetDeadline(t time.Time) error  { return c.SetReadDeadline(t) }
func (*memoryConn) SetWriteDeadline(time.Time) error { return nil }
func (c *memoryConn) LocalAddr() net.Addr            { return c.addr }
func (c *memoryConn) RemoteAddr() net.Addr           { return c.addr }
