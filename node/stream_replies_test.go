package node

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// In repliesWAT, large replies with 1 MiB, and wait calls its own canister until open has run.
const repliesWAT = `(module
  (import "ic0" "canister_self_copy" (func $self (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (memory 16) (data (i32.const 0) "small") (table funcref (elem $poll)) (global $open (mut i32) (i32.const 0))
  (func (export "canister_update small") (call $reply))
  (func (export "canister_update large") (export "canister_query read")
    (call $append (i32.const 0) (i32.const 0x100000)) (call $reply))
  (func (export "canister_update open") (global.set $open (i32.const 1)) (call $reply))
  (func (export "canister_update wait") (call $poll (i32.const 0)))
  (func $poll (param i32)
    (if (global.get $open) (then (return_call $reply)))
    (call $self (i32.const 8) (i32.const 0) (i32.const 10))
    (call $new (i32.const 8) (i32.const 10) (i32.const 0) (i32.const 5)
      (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))
    (drop (call $perform))))`

// startReplying starts a replica with repliesWAT and returns its address.
func startReplying(t *testing.T) string {
	c := startCluster(t, 1, steady)
	c.installModule(c.client(), "c", []byte(repliesWAT))
	return c.cfgs[0].self().HTTP
}

func linesOf(method string, n int) string {
	return strings.Repeat(fmt.Sprintf(`{"canister":"c","method":%q,"query":%t}`+"\n", method, method == "read"), n)
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Neither replies that wait nor those that were read pile up, also after short replies have widened the window.
func TestStreamBoundsReplyBytes(t *testing.T) {
	small, large := 1000, 250
	if nodetest.RaceEnabled { // JSON is slow under the detector, and make race also runs this test without it
		large = httpapi.StreamReplyBytes/httpapi.FirstReplyGuess + 8 // still more than the window admits
	}
	addr, before := startReplying(t), liveHeap()
	body := linesOf("small", small) + linesOf("large", large) + linesOf("read", large)
	response, err := http.Post("http://"+addr+wire.StreamPath, wire.StreamType, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewReaderSize(response.Body, 2<<20)
	for i := range small + 2*large {
		if line, err := lines.ReadSlice('\n'); err != nil || !bytes.Contains(line, []byte(`"replied"`)) {
			t.Fatalf("outcome %d: %.200s, %v", i, line, err)
		}
		if i < small || i%25 != 0 {
			continue
		}
		if grown := liveHeap() - before; grown > 5*httpapi.StreamReplyBytes/2 {
			t.Fatalf("after %d outcomes the heap has grown by %d MiB", i, grown>>20)
		}
	}
}

func TestPendingLinesLeaveRoomForLaterOnes(t *testing.T) {
	const waiting = 2 * httpapi.StreamReplyBytes / httpapi.FirstReplyGuess
	outcomes, _ := postLines(t, startReplying(t), linesOf("wait", waiting)+linesOf("open", 1))
	for id := range uint64(waiting + 1) {
		if got := outcomes[id+1]; got.Response == nil || got.Status != fsm.StatusReplied {
			t.Fatalf("line %d: %+v", id+1, got)
		}
	}
}
