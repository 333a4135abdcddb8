package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// A message that waits for a call is followed on every replica up to its result, and so is its repetition. Its neighbours leave no line.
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
		r.Header.Set(headerSession, number)
		r.Header.Set(headerSequence, sequence)
		code, _, err := exchange(a.httpClient(a.write), r)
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
		c.eventually(want, func() bool { return regexp.MustCompile("trace " + id + " " + want).MatchString(c.log.String()) })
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

// Traces are bounded and end by themselves. After that no round is decoded for them.
func TestTracesEnd(t *testing.T) {
	all := newTraces(slog.New(slog.DiscardHandler))
	synctest.Test(t, func(t *testing.T) {
		for i := range uint64(maxTraces + 1) {
			if err := all.follow(messageID{1, i}); errors.Is(err, errBusy) != (i == maxTraces) {
				t.Fatalf("trace %d: %v", i, err)
			}
		}
		time.Sleep(traceTime + time.Second)
	})
	msg := fsm.Message{Kind: fsm.KindUpdate, Canister: "c", Method: "m", Session: 1, Sequence: 1}
	data, err := (&fsm.Round{Messages: []fsm.Message{msg}}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	entries, log, result := []*raft.Log{{Index: 1, Data: data}}, &tracedLog{raft.NewInmemStore(), all}, &fsm.RoundResult{Results: make([]fsm.Result, 1)}
	if n := testing.AllocsPerRun(100, func() {
		all.received(&msg, "client")
		_ = log.StoreLogs(entries)
		all.applied(entries[0], result)
		all.answered(messageID{1, 1}, 1, nil)
	}); n != 0 {
		t.Errorf("%v allocations without a trace", n)
	}
}
