package node

import (
	"bytes"
	"net"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/link"
)

// mostForPeers limits the memory that announced sizes may cost: half a MiB of buffers for each of 16 connections, plus
// the concurrent work.
const mostForPeers = 48 << 20

// heapGrowth returns how much memory Go took from the OS while f ran. That figure never falls, so it includes peaks.
func heapGrowth(f func()) uint64 {
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // how far the heap grows depends on GOGC
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	had, has := before.HeapSys+before.StackSys, after.HeapSys+after.StackSys
	return has - min(had, has) // stacks shrink
}

// hostileMessages are truncated Raft messages that announce far more data than they hold. Each is an RPC type followed
// by MessagePack (https://github.com/msgpack/msgpack/blob/master/spec.md).
var hostileMessages = func() map[string][]byte {
	field := func(call byte, name string, value ...byte) []byte {
		return append(append([]byte{call, 0x81, 0xa0 | byte(len(name))}, name...), value...)
	}
	const huge = "\xff\xff\xff\xff"
	const large = "\x7f\xff\xff\xff"
	return map[string][]byte{
		"map of 4 G fields":            []byte("\x00\xdf" + huge),
		"array of 4 G values":          []byte("\x00\xdd" + huge),
		"4 G entries":                  field(0, "Entries", []byte("\xdd"+huge)...),
		"2 G entries":                  field(0, "Entries", []byte("\xdd"+large)...),
		"an entry of 4 GiB":            field(0, "Entries", []byte("\x91\x81\xa4Data\xc6"+huge)...),
		"an entry of 2 GiB":            field(0, "Entries", []byte("\x91\x81\xa4Data\xc6"+large)...),
		"a leader of 4 GiB":            field(0, "Leader", []byte("\xc6"+huge)...),
		"a candidate of 2 GiB":         field(1, "Candidate", []byte("\xdb"+large)...),
		"a field's name of 4 GiB":      []byte("\x00\x81\xdb" + huge),
		"a configuration of 2 GiB":     field(2, "Configuration", []byte("\xc6"+large)...),
		"a checkpoint of 8 EiB":        field(2, "Size", []byte("\xd3\x7f\xff\xff\xff\xff\xff\xff\xff")...),
		"maps within maps":             repeated(0, "\x81\xa1x", 20000),
		"arrays within arrays":         repeated(0, "\x91", 60000),
		"calls that do not exist":      {200, 201, 202},
		"a vote that is asked for ill": field(4, "Term", 0xc0),
	}
}()

func repeated(call byte, part string, n int) []byte {
	b := []byte{call}
	for range n {
		b = append(b, part...)
	}
	return b
}

// Data that a peer announces but does not send costs no memory, however many or slow its connections are. The other
// nodes continue.
func TestHostilePeersCostNoMemory(t *testing.T) {
	c := newCluster(t, 3, nil) // the third is the hostile one
	c.start(0)
	c.start(1)
	client := c.client()
	c.install(client, "counter")
	c.add(client, "counter", 3)
	layer := link.NewLayer(link.Config{Self: "n3", Cluster: "test", Timeout: 5 * time.Second,
		Acquaintances: posing("n3", c.nodes[0]),
		Peers:         map[string]string{"n1": c.cfgs[0].Peers[0].Raft, "n2": c.cfgs[0].Peers[1].Raft}},
		nodetest.NoListener{})
	defer layer.Close()
	for name, message := range hostileMessages {
		var open []net.Conn
		grown := heapGrowth(func() {
			for i := range 2 * link.MaxPerPeer {
				conn, err := layer.Dial("n1", 5*time.Second)
				if err != nil {
					t.Fatal(err)
				}
				open = append(open, conn)
				half := len(message)
				if i%2 == 0 {
					half /= 2 // the rest comes when it wants to
				}
				_, _ = conn.Write(message[:half]) // what is refused already is not wanted
			}
			for i, conn := range open {
				if i%2 == 0 {
					_, _ = conn.Write(message[len(message)/2:])
				}
			}
			c.add(client, "counter", 1)
		})
		for _, conn := range open {
			_ = conn.Close()
		}
		if grown > mostForPeers {
			t.Errorf("%s: %d MiB more, at most %d are to be had", name, grown>>20, mostForPeers>>20)
		}
	}
	if n := strings.Count(c.log.String(), "failed to decode incoming command"); n < len(hostileMessages) {
		t.Errorf("%d connections ended because of what they carried: the messages do not reach the decoder", n)
	}
}

// A message that really has its announced size is limited to the size of the largest entry.
func TestEndlessMessageIsCut(t *testing.T) {
	c := newCluster(t, 2, nil) // the second is the hostile one
	c.start(0)
	layer := link.NewLayer(link.Config{Self: "n2", Cluster: "test", Timeout: 5 * time.Second,
		Peers:         map[string]string{"n1": c.cfgs[0].Peers[0].Raft},
		Acquaintances: posing("n2", c.nodes[0])}, nodetest.NoListener{})
	defer layer.Close()
	conn, err := layer.Dial("n1", 5*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	field := append([]byte("\xa1x\xc5\xff\xff"), make([]byte, 1<<16-1)...) // the decoder skips it
	block := bytes.Repeat(field, 16)
	_, err = conn.Write([]byte("\x00\xdf\xff\xff\xff\xff")) // a message of 4 billion fields
	sent := 0
	for err == nil && sent < 4*messageBytes {
		var n int
		n, err = conn.Write(block)
		sent += n
	}
	if err == nil {
		t.Errorf("%d MiB of one message were taken", sent>>20)
	}
	c.eventually("the reason in the log", func() bool {
		return strings.Contains(c.log.String(), "node n2 has sent a message of more than")
	})
}
