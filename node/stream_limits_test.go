package node

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/hashicorp/raft"
)

// A file of large lines waits in the connection. It must not use up the node's budget, and have lines refused in its
// middle.
func TestLargeLinesWait(t *testing.T) {
	const lines, free = 20, 6 << 20
	// A disk that is slower than the client.
	faulty, wrap := wrapLogs(func([]*raft.Log) error { time.Sleep(200 * time.Millisecond); return nil })
	c, _ := startCounting(t, 1, 0, func(cfg *Config) { steady(cfg); wrap(cfg); cfg.RoundBytes = 4 << 20 })
	faulty["n1"].armed.Store(true)
	if err := c.nodes[0].server.Hold(c.nodes[0].cfg.QueueBytes - free); err != nil {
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
