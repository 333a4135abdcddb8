package httpapi

import (
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// An operator raises a limit and repeats the call at once, on a follower that has not applied the change yet.
func TestLaggingFollowerUsesTheLeadersLimits(t *testing.T) {
	for _, test := range []handlerTest{
		{update, 200, echoed, "wait; update kv 0.0"},
		{query, 200, echoed, "wait; wait; query kv"},
		{"POST /v1/canisters/kv \x00asm\x01\x00\x00\x00", 200, "replied", "wait; compile; install kv 0.0"},
	} {
		leader := &fakeNode{id: "n1", leader: "n1"}
		follower := &fakeNode{id: "n2", leader: "n1", lagging: true,
			peers: []wire.Peer{{ID: "n1", HTTP: serve(t, leader).Addr()}}}
		test.check(t, serve(t, follower), leader, nil)
	}
	alone := &fakeNode{id: "n2", lagging: true}
	handlerTest{update, 413, refused, ""}.check(t, serve(t, alone), alone, nil)
}
