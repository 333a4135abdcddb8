package nodetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// CounterWAT counts in its memory. "add" adds its argument's length and replies with the new count as 8 bytes; "get"
// reads it; "echo" replies with its argument; "trap" traps.
const CounterWAT = `(module
  (import "ic0" "msg_arg_data_size" (func $size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 2)
  (func $answer (call $append (i32.const 0) (i32.const 8)) (call $reply))
  (func (export "canister_update add")
    (i64.store (i32.const 0) (i64.add (i64.load (i32.const 0)) (i64.extend_i32_u (call $size))))
    (call $answer))
  (func (export "canister_query get") (call $answer))
  (func (export "canister_update echo")
    (call $copy (i32.const 1024) (i32.const 0) (call $size))
    (call $append (i32.const 1024) (call $size)) (call $reply))
  (func (export "canister_update trap") unreachable))`

// Log collects log output, so that tests can search it.
type Log struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// ErrBroken is an injected I/O error.
var ErrBroken = errors.New("input/output error")

// NoListener is the listener of a link.Layer that only dials.
type NoListener struct{ net.Listener }

func (NoListener) Close() error { return nil }

// ZeroLog overwrites a log file with zeros, except for its header.
func ZeroLog(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head := map[logstore.Kind]int{logstore.WAL: 4096, logstore.Bolt: 2 * os.Getpagesize()}
	clear(content[head[logstore.KindOf(path)]:])
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Count decodes a reply of CounterWAT, or returns 0.
func Count(r wire.Response) uint64 {
	if len(r.Reply) != 8 {
		return 0
	}
	return binary.LittleEndian.Uint64(r.Reply)
}
