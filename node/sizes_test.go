package node

import (
	"encoding/binary"
	"os"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// The largest call and the largest reply of a query work with default limits, also after all replicas have restarted.
func TestLargestMessages(t *testing.T) {
	const largestCall, largestReply = 10<<20 - uint32(len("measure")), 3 << 20
	size := func(n uint32) []byte { return binary.LittleEndian.AppendUint32(nil, n) }
	c := startCluster(t, 3, func(cfg *Config) { forLargeEntries(cfg); cfg.CheckpointEvery = 2 })
	module, err := os.ReadFile("../fsm/testdata/sizes.wat")
	if err != nil {
		t.Fatal(err)
	}
	c.installModule(c.client(), "sizes", module)
	check := func() {
		t.Helper()
		client := c.client(c.follower())
		session, err := client.OpenSession(c.ctx)
		if err != nil {
			t.Fatal(err)
		}
		r, err := session.Update(c.ctx, "sizes", "forward", size(largestCall))
		if err != nil || len(r.Reply) != 8 || binary.LittleEndian.Uint32(r.Reply) != largestCall {
			t.Fatalf("call: %+v, %v", r, err)
		}
		if r, err = client.Query(c.ctx, "sizes", "reply", size(largestReply)); err != nil || len(r.Reply) != largestReply {
			t.Fatalf("query: %d bytes, %q, %v", len(r.Reply), r.Text, err)
		}
		u := c.user(c.follower(), nil)
		query := envelope.Content{Type: envelope.Query, Canister: probe, Method: "reply", Arg: size(largestReply)}
		if got := u.post(u.Sign(probe, query)); len(got.Reply.Arg) != largestReply {
			t.Fatalf("an agent's query: %d bytes, status %d %s%s", len(got.Reply.Arg), got.Code, got.Text, got.RejectMessage)
		}
		c.agree()
	}
	c.votersAre(0, 1, 2)
	check()
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.start(i)
	}
	check()
}
