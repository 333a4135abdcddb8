package node

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
)

// A caller gives up on an update that has run. If the session's next update reused its sequence number, it would be
// acknowledged with the earlier reply, and never run.
func TestSessionContinuesAfterAnUnknownOutcome(t *testing.T) {
	c, _ := startCounting(t, 1, 0, nil)
	first, giveUp := context.WithCancel(c.ctx)
	defer giveUp()
	proxy := lossyProxy(t, c.cfgs[0].Peers[0].HTTP, func(r *http.Request) bool {
		isUpdate := strings.HasSuffix(r.URL.Path, "/add")
		if isUpdate {
			giveUp()
		}
		return isUpdate
	})
	client, err := NewClient(ClientConfig{Addresses: []string{proxy}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	session := c.session(client)
	if _, err := session.Update(first, "counter", "add", []byte{1}); err == nil {
		t.Fatal("the answer was not lost")
	}
	if r, err := session.Update(c.ctx, "counter", "add", []byte{1}); err != nil || nodetest.Count(r) != 2 {
		t.Errorf("count %d, want 2; %v", nodetest.Count(r), err)
	}
}
