package node

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

func TestOutdatedWritersAreReportedAndHeld(t *testing.T) {
	const rules = fsm.Rules9 + 1
	hold := func(h *logHold, rules fsm.Rules) { _ = h.renew(wire.Hold{Writer: 7, After: 5, Rules: rules}) }

	for name, tc := range map[string]struct {
		requests func(*logHold)
		outdated []WriterReport
		held     uint64
	}{
		"a current writer": {requests: func(h *logHold) { hold(h, rules) }, held: 5},
		"a newer writer":   {requests: func(h *logHold) { hold(h, rules+1) }, held: 5},
		"a writer of 0.11": {requests: func(h *logHold) { hold(h, 0) },
			outdated: []WriterReport{{Rules: 9, After: 5}}, held: 5},
		"an upgraded writer": {requests: func(h *logHold) {
			hold(h, 0)
			hold(h, rules)
		}, held: 5},
		"a stopped writer": {requests: func(h *logHold) {
			hold(h, 0)
			time.Sleep(time.Minute)
		}, held: 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			var h logHold
			tc.requests(&h)
			if got := h.outdated(rules); !slices.Equal(got, tc.outdated) || h.wanted() != tc.held {
				t.Errorf("%s: the outdated writers are %v, and the log is held after %d", name, got, h.wanted())
			}
		})
	}
}

func TestStatusNamesAStuckWriter(t *testing.T) {
	c, client := startCounting(t, 1, 3, func(*Config) {})
	address := c.addresses()[0]
	holdWithoutRules := func(agent string) {
		request, _ := http.NewRequest(http.MethodPost, "http://"+address+wire.HoldPath+"?writer=8&after=1", nil)
		request.Header.Set("User-Agent", agent)
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Fatal(response.Status)
		}
	}

	holdWithoutRules("curl/8")
	if err := client.HoldLog(c.ctx, address, 7, 2); err != nil {
		t.Fatal(err)
	}
	if got := c.nodes[0].Status().OutdatedWriters; got != nil {
		t.Errorf("current clients are reported as %v", got)
	}

	holdWithoutRules("Go-http-client/1.1")
	want := []WriterReport{{Host: "127.0.0.1", Rules: 9, After: 1}}
	if got := c.nodes[0].Status().OutdatedWriters; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
