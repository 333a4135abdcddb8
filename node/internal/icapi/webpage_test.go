package icapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const secretWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1) (data (i32.const 0) "secret")
  (func (export "canister_update read") (call $append (i32.const 0) (i32.const 6)) (call $reply)))`

// applyingLeader applies the rounds that propose returns for a message. The message must be the last of them.
type applyingLeader struct {
	idleLeader
	propose func(fsm.Message) [][]fsm.Message
}

func (l applyingLeader) Inspect(m *fsm.Message) (string, error) { return l.machine.Inspect(m) }

func (l applyingLeader) Submit(_ context.Context, m fsm.Message) (a wire.Answer, err error) {
	for _, messages := range l.propose(m) {
		r, err := l.machine.ApplyRound(l.machine.Status().Index+1, &fsm.Round{Time: 1e9, Messages: messages})
		if err != nil {
			return a, err
		}
		a = wire.Answer{Result: r.Results[len(messages)-1], Time: r.Time}
	}
	return a, nil
}

// A program's anonymous request has the same ID as a page's copy of it. The program's may be unapplied when the page's
// is admitted, because the leader is new or both arrive at once.
func TestPageGetsNoResultOfUnappliedRequest(t *testing.T) {
	engine, err := canister.NewEngine(canister.EngineConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	m, err := fsm.New(fsm.Config{Engine: engine})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	module, err := canister.ReadModule([]byte(secretWAT), fsm.MaxModuleBytes)
	if err != nil {
		t.Fatal(err)
	}
	charter := fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.Rules4}
	for i, msg := range []fsm.Message{charter.Message(), {Kind: fsm.KindInstall, Canister: "c", Module: module}} {
		if _, err := m.ApplyRound(uint64(i+1), &fsm.Round{Messages: []fsm.Message{msg}}); err != nil {
			t.Fatal(err)
		}
	}
	ofProgram := func(m fsm.Message) fsm.Message {
		m.Extra = &fsm.MessageExtra{Request: m.Extra.Request}
		return m
	}
	for _, c := range []struct {
		name    string
		allowed bool
		propose func(fsm.Message) [][]fsm.Message
	}{
		{"alone", true, func(m fsm.Message) [][]fsm.Message { return [][]fsm.Message{{m}} }},
		{"after a page", true, func(m fsm.Message) [][]fsm.Message { return [][]fsm.Message{{m}, {m}} }},
		{"earlier round", false, func(m fsm.Message) [][]fsm.Message { return [][]fsm.Message{{ofProgram(m)}, {m}} }},
		{"same round", false, func(m fsm.Message) [][]fsm.Message { return [][]fsm.Message{{ofProgram(m), m}} }},
	} {
		e, _ := (*envelope.Identity)(nil).Sign(envelope.Content{Type: envelope.Call, Expiry: 2e9,
			Canister: canister.Principal(1), Method: "read", Arg: []byte(c.name)})
		route, _ := RouteOf("/api/v4/canister/" + canister.PrincipalText(canister.Principal(1)) + "/call")
		r, err := route.Parse(envelope.Marshal(e), true)
		if err != nil {
			t.Fatal(err)
		}
		body, err := new(Service).Answer(t.Context(), applyingLeader{idleLeader{machine: m}, c.propose}, r)
		status, _ := errors.AsType[*wire.StatusError](err)
		refused := status != nil && status.Code == http.StatusForbidden
		if got := strings.Contains(string(body), "secret"); got != c.allowed || refused == c.allowed {
			t.Errorf("%s: the page got the reply: %v; error: %v", c.name, got, err)
		}
	}
}
