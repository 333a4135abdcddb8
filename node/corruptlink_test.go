package node

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
)

// Bytes that a link corrupted never reach Raft's decoder. The nodes log the corruption, and still agree.
func TestRaftOverCorruptLinks(t *testing.T) {
	c := newCluster(t, 3, nil)
	wires := map[int]*nodetest.Proxy{}
	for i := range c.cfgs {
		w := nodetest.NewProxy(t, c.cfgs[i].Peers[i].Raft)
		w.FlipAt.Store(4000)
		wires[i] = w
	}
	for i := range c.cfgs {
		own := append([]Peer(nil), c.cfgs[i].Peers...)
		for j := range own {
			if j != i {
				own[j].Raft = wires[j].Addr()
			}
		}
		c.cfgs[i].Peers = own
		c.start(i)
	}
	client := c.client()
	c.install(client, "counter")
	c.add(client, "counter", 60)
	c.eventually("a corrupt link", func() bool { return strings.Contains(c.log.String(), "is corrupt at frame") })
	for _, w := range wires {
		w.FlipAt.Store(0)
	}
	c.add(client, "counter", 1)
	c.agree()
	for line := range strings.Lines(c.log.String()) {
		ended := strings.Contains(line, "use of closed network connection") // which the node has closed itself
		if strings.Contains(line, "unknown rpc type") || strings.Contains(line, "msgpack") && !ended {
			t.Errorf("raft's decoder was given damaged bytes: %s", line)
		}
	}
}
