package node

import (
	"encoding/binary"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/outbox"
)

// A file of large lines waits in the connection. It must not use up the node's budget, and have lines refused in its middle.
func TestLargeLinesWait(t *testing.T) {
	const lines, free = 20, 6 << 20
	faulty, wrap := wrapLogs(func([]*raft.Log) error { time.Sleep(200 * time.Millisecond); return nil }) // a disk that is slower than the client
	c, _ := startCounting(t, 1, 0, func(cfg *Config) { steady(cfg); wrap(cfg); cfg.RoundBytes = 4 << 20 })
	faulty["n1"].armed.Store(true)
	if err := c.nodes[0].server.hold(c.nodes[0].cfg.QueueBytes - free); err != nil {
		t.Fatal(err)
	}
	line := `{"canister":"counter","method":"get","text":"` + strings.Repeat("x", 500_000) + "\"}\n"
	outcomes, _ := postLines(t, c.cfgs[0].self().HTTP, strings.Repeat(line, lines))
	for id := uint64(1); id <= lines; id++ {
		if outcomes[id].Response == nil {
			t.Fatalf("line %d: %+v", id, outcomes[id])
		}
	}
}

// For a client that reads nothing, the node does not encode a whole window of large replies.
func TestLargeRepliesWait(t *testing.T) {
	const replies, size = 64, 1 << 20
	s := &server{cfg: serverConfig{Metrics: newMetrics("n1", nil)}}
	synctest.Test(t, func(t *testing.T) {
		st := &stream{server: s, out: outbox.New(), encoding: make(chan struct{}, 1)}
		defer st.out.Close()
		a := Answer{Result: fsm.Result{Status: fsm.StatusReplied, Reply: make([]byte, size)}}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range replies {
			go st.answer(new(messageLine), a, nil)
		}
		synctest.Wait()
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > replies*size {
			t.Errorf("%d bytes were allocated", after.TotalAlloc-before.TotalAlloc)
		}
	})
}

// Editors and PowerShell begin a file with a byte-order mark.
func TestStreamOfMarkedFiles(t *testing.T) {
	const text = "\ufeff\r\n" + `{"canister":"counter","method":"echo","text":"ä𝄞"}` + "\r\n"
	c, _ := startCounting(t, 1, 0, nil)
	little, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(text)))
	big, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(text)))
	for _, file := range []string{text, string(little), string(big)} {
		outcomes, end := postLines(t, c.cfgs[0].self().HTTP, file)
		if got := outcomes[1].Response; len(outcomes) != 1 || got == nil || string(got.Reply) != "ä𝄞" {
			t.Errorf("mark %x: %+v, end %q", file[:2], outcomes, end)
		}
	}
}
