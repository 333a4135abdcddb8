package rounds

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
)

// receiveWindow is the HTTP/2 flow-control window, in bytes.
const receiveWindow = 1 << 30

// grpcConn is a minimal gRPC client for small unary calls on one connection. The benchmark's clients share the CPUs
// with the servers, so an expensive client would make etcd look slow. This client sends all waiting calls in one write,
// with the same write buffer as Lockstep's client.
type grpcConn struct {
	conn net.Conn
	out  *connbuffer.Buffer

	// mu guards the fields below, and serializes writes to framer. opened is signalled when the server enlarges window,
	// the flow-control window for sending.
	mu      sync.Mutex
	opened  sync.Cond
	framer  *http2.Framer
	block   bytes.Buffer
	encoder *hpack.Encoder
	next    uint32
	calls   map[uint32]*grpcCall
	window  int
	taken   uint32
	broken  error
}

type grpcCall struct {
	answer []byte
	done   chan error
	// got, unless it is nil, takes each message of a stream, which stays open.
	got func([]byte)
}

// deliver passes the complete messages of a stream to got.
func (call *grpcCall) deliver() {
	for call.got != nil && len(call.answer) >= 5 {
		end := 5 + int(binary.BigEndian.Uint32(call.answer[1:]))
		if len(call.answer) < end {
			return
		}
		call.got(call.answer[5:end])
		call.answer = call.answer[end:]
	}
}

func dialGRPC(address string) (*grpcConn, error) {
	conn, err := net.DialTimeout("tcp", address, stepTimeout)
	if err != nil {
		return nil, err
	}
	c := &grpcConn{conn: conn, out: connbuffer.New(), next: 1, calls: map[uint32]*grpcCall{}, window: 65_535}
	c.opened.L, c.framer, c.encoder = &c.mu, http2.NewFramer(c.out, bufio.NewReaderSize(conn, 64<<10)), hpack.NewEncoder(&c.block)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	_, err = c.out.Write([]byte(http2.ClientPreface))
	err = errors.Join(err, c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: receiveWindow}),
		c.framer.WriteWindowUpdate(0, receiveWindow))
	go func() { _, _ = io.Copy(conn, c.out) }() // receive finds a broken connection too
	go c.receive()
	return c, err
}

func (c *grpcConn) close() error { return errors.Join(c.out.Close(), c.conn.Close()) }

func (c *grpcConn) call(ctx context.Context, path string, message []byte) ([]byte, error) {
	call := &grpcCall{done: make(chan error, 1)}
	if err := c.await(ctx, call, path, message); err != nil {
		return nil, err
	}
	return call.answer[min(5, len(call.answer)):], nil
}

// stream sends one message, and passes each response to got.
func (c *grpcConn) stream(ctx context.Context, path string, message []byte, got func([]byte)) error {
	return c.await(ctx, &grpcCall{done: make(chan error, 1), got: got}, path, message)
}

func (c *grpcConn) await(ctx context.Context, call *grpcCall, path string, message []byte) error {
	framed := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	if err := c.send(call, path, framed); err != nil {
		return err
	}
	select {
	case err := <-call.done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (c *grpcConn) send(call *grpcCall, path string, data []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.window < len(data) && c.broken == nil {
		c.opened.Wait()
	}
	id := c.next
	c.next, c.window, c.calls[id] = id+2, c.window-len(data), call
	c.block.Reset()
	for _, h := range [...][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "localhost"},
		{"content-type", "application/grpc"}, {"te", "trailers"}} {
		_ = c.encoder.WriteField(hpack.HeaderField{Name: h[0], Value: h[1]}) // into memory
	}
	return errors.Join(c.broken, c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: c.block.Bytes(), EndHeaders: true}),
		c.framer.WriteData(id, call.got == nil, data))
}

func (c *grpcConn) receive() {
	var err error
	for err == nil {
		var frame http2.Frame
		if frame, err = c.framer.ReadFrame(); err == nil {
			err = c.take(frame)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.broken = err
	c.opened.Broadcast()
	for _, call := range c.calls {
		call.done <- err
	}
}

func (c *grpcConn) take(frame http2.Frame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := frame.Header().StreamID
	call := c.calls[id]
	if call == nil && id != 0 {
		return nil
	}
	switch f := frame.(type) {
	case *http2.DataFrame:
		call.answer = append(call.answer, f.Data()...)
		call.deliver()
		if c.taken += f.Length; c.taken >= receiveWindow/2 {
			c.taken -= receiveWindow / 2
			return c.framer.WriteWindowUpdate(0, receiveWindow/2)
		}
	case *http2.MetaHeadersFrame:
		if f.StreamEnded() {
			delete(c.calls, id)
			call.done <- grpcStatus(f.Fields)
		}
	case *http2.WindowUpdateFrame:
		if id == 0 {
			c.window += int(f.Increment)
			c.opened.Broadcast()
		}
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return c.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		return c.framer.WritePing(true, f.Data)
	case *http2.RSTStreamFrame, *http2.GoAwayFrame:
		return fmt.Errorf("the server sent %v", frame.Header())
	}
	return nil
}

func grpcStatus(trailers []hpack.HeaderField) error {
	for _, h := range trailers {
		if h.Name == "grpc-status" && h.Value == "0" {
			return nil
		}
	}
	return fmt.Errorf("the call failed: %v", trailers)
}

func appendField(message []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(message, number, protowire.BytesType), value)
}

// field returns the bytes of a protobuf field, or nil if it is absent. Of a repeated one, it returns the last.
func field(message []byte, want protowire.Number) (value []byte) {
	for {
		number, _, n := protowire.ConsumeField(message)
		if n < 0 {
			return value
		}
		if number == want {
			value, _ = protowire.ConsumeBytes(message[protowire.SizeTag(number):])
		}
		message = message[n:]
	}
}
