package node

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// beginUpload sends the head of a request and a part of its body.
func (c *cluster) beginUpload(announced int, headers, body string) net.Conn {
	c.t.Helper()
	connection, err := new(net.Dialer).DialContext(c.ctx, "tcp", c.nodes[0].HTTPAddr())
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = connection.Close() })
	if _, err := fmt.Fprintf(connection,
		"POST /v1/canisters/big HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n%s\r\n%s",
		announced, headers, body); err != nil {
		c.t.Fatal(err)
	}
	return connection
}

// Uploads that have announced more than the whole budget, and sent a little, leave room for everybody else.
func TestStalledUploadsHoldWhatHasCome(t *testing.T) {
	c, client := startCounting(t, 1, 0, nil)
	const sent = 10_000
	for range 8 {
		c.beginUpload(int(fsmModuleBytes(c)), "", strings.Repeat("x", sent))
	}
	held := c.nodes[0].server.BytesHeld
	c.eventually("all that was sent is held", func() bool { return held() >= 8*sent })
	if got := held(); got > 8*(2*sent+httpapi.InitialBodyBytes) {
		t.Errorf("%d bytes are held for %d that came", got, 8*sent)
	}
	c.add(client, "counter", 1)
}

func fsmModuleBytes(c *cluster) uint64 { return c.nodes[0].current().machine.Limits().ModuleBytes }

// A stalled upload times out and releases its share of the budget.
func TestStalledUploadEnds(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.leader()
	connection := c.beginUpload(1000, wire.HeaderTimeout+": 50ms\r\n", "x")
	response, err := http.ReadResponse(bufio.NewReader(connection), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusRequestTimeout ||
		!strings.Contains(string(text), "send it again") {
		t.Errorf("%d %s, %v", response.StatusCode, text, err)
	}
	c.eventually("the budget given back", func() bool { return c.nodes[0].server.BytesHeld() == 0 })
}
