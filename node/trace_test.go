package node

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// A message that waits for a call is followed on every replica up to its result, and so is its repetition. Its
// neighbours leave no line.
func TestAMessageIsFollowed(t *testing.T) {
	a := newIssuer(t)
	c := startCluster(t, 3, a.equip)
	follower := c.follower()
	client := a.client(c, a.write, follower)
	session, err := client.OpenSession(c.ctx)
	a.check(err)
	_, err = session.Change(c.ctx, "relay", fsm.Message{Kind: fsm.KindInstall, Module: []byte(relayWAT)})
	a.check(err)
	var id string
	missing := func() (names []string) {
		id, names, err = session.TraceNext(c.ctx)
		a.check(err)
		return names
	}
	c.eventually("all follow", func() bool { return len(missing()) == 0 })
	relay := func() Response {
		r, err := session.Update(c.ctx, "relay", "relay", nil)
		a.check(err)
		return r
	}
	first := relay()
	c.eventually("the repeated message is answered", func() bool {
		target := "https://" + c.nodes[follower].HTTPAddr() + "/v1/canisters/relay/update/relay"
		r, err := http.NewRequestWithContext(c.ctx, http.MethodPost, target, nil)
		a.check(err)
		number, sequence, _ := strings.Cut(id, ".")
		r.Header.Set(wire.HeaderSession, number)
		r.Header.Set(wire.HeaderSequence, sequence)
		code, _, err := wire.Exchange(a.httpClient(a.write), r)
		a.check(err)
		return code == http.StatusOK
	})
	relay()
	wanted := []string{fmt.Sprintf(`received" node=n%d .*method=relay`, follower+1), `answered" node=` + first.Node}
	for _, cfg := range c.cfgs {
		on := `" node=` + cfg.ID
		wanted = append(wanted, "stored"+on, "applied"+on+" .*status=pending", "repeated"+on,
			fmt.Sprintf("completed%s round=%d status=replied fuel=%d ", on, first.Round, first.Fuel))
	}
	for _, want := range wanted {
		c.eventually(want, func() bool {
			return regexp.MustCompile("trace " + id + " " + want).MatchString(c.log.String())
		})
	}
	if log := c.log.String(); strings.Count(log, `"trace `) != strings.Count(log, `"trace `+id+" ") {
		t.Error("another message was followed")
	}
	for _, wrong := range []string{"7", "0.1", "7.1x", "-7.1"} {
		if got := a.visit(c.nodes[0], a.write, "POST /v1/traces/"+wrong); !strings.HasPrefix(got, "400") {
			t.Errorf("%s: %s", wrong, got)
		}
	}
	gone := (follower + 1) % 3
	c.stop(gone)
	if names := missing(); !slices.Contains(names, c.cfgs[gone].ID) {
		t.Errorf("missing: %v", names)
	}
}
