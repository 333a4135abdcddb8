package real

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

func TestRequestPaths(t *testing.T) {
	module := []byte("wasm")
	for want, m := range map[string]fsm.Message{
		"/v1/limits":              {Kind: fsm.KindLimits},
		"/v1/canisters/kv/limits": {Kind: fsm.KindLimits, Canister: "kv"},
		"/v1/canisters/kv?accept=broken-invariants&accept=broken-clients&accept=ignored-arg&accept=low-memory&" +
			"accept=lost-heap&arg=&mode=upgrade&skip_pre_upgrade=true&wasm_memory=keep": {Kind: fsm.KindUpgrade,
			Canister: "kv", Module: module, SkipPreUpgrade: true, Memory: canister.MemoryKeep},
	} {
		if got := requestOf(m, 1).path(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAStreamHasOneOutcomeForEachLine(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection := http.NewResponseController(w)
		w.Header().Set("Connection", "close")
		_ = connection.EnableFullDuplex()
		_ = connection.Flush()
		_, _ = r.Body.Read(make([]byte, 1))
		_, _ = io.WriteString(w, `{"id":1,"error":"first"} {"id":1} {"id":7} {"end":"stopping"}`)
		_ = connection.Flush()
	}))
	defer server.Close()
	var events []history.Event
	c := newCaller(node.ClientConfig{Addresses: []string{server.Listener.Addr().String()}},
		func(e history.Event) { events = append(events, e) })
	defer c.close()
	s, err := c.stream(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	if out := s.call(t.Context(), messageLine{}); out.Error != "first" {
		t.Errorf("the outcome is %+v", out)
	}
	if <-s.done; len(events) != 2 {
		t.Fatalf("the events are %v, want two", events)
	}
	for i, id := range []string{"ID 1,", "ID 7,"} {
		if e := events[i]; e.Validate() != nil || e.Outcome != history.Refused || !strings.Contains(e.Text, id) {
			t.Errorf("%s, want a wrong answer with %s", e.Words(), id)
		}
	}
}

func TestTheSiteTakesNoPrincipalThatTheWorkloadManages(t *testing.T) {
	for name, want := range map[string]bool{"demo": true, "agents": true, "managed": false} {
		r := &run{plan: &plan.Plan{Workload: plan.Workload{Name: name}}}
		var err error
		if r.work, err = r.newWork(); err != nil {
			t.Fatal(err)
		}
		if got := r.hasSite(); got != want {
			t.Errorf("workload %s: hasSite() = %v", name, got)
		}
	}
}
