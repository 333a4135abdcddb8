package telemetry

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

func TestCallsAreCounted(t *testing.T) {
	candidError, err := candid.Encode(`(variant { Err = "no" })`, nil)
	if err != nil {
		t.Fatal(err)
	}
	results := []fsm.Result{
		{Round: 2, Status: fsm.StatusReplied, Reply: codec.JSONReply{Text: []byte("1")}.Append(nil)},
		{Round: 2, Status: fsm.StatusReplied, Reply: codec.JSONReply{Text: []byte("no"), Failed: true}.Append(nil)},
		{Round: 2, Status: fsm.StatusReplied, Reply: candidError},
		{Round: 2, Status: fsm.StatusTrapped},
		{Round: 2, Status: fsm.StatusOutOfFuel},

		{Round: 1, Status: fsm.StatusReplied}, // a retry
		{Round: 2, Status: fsm.StatusRejected},
		{Round: 2, Status: fsm.StatusRefused},
	}
	put := fsm.Message{Kind: fsm.KindUpdate, Canister: "app", Method: "put"}
	round := &fsm.Round{Messages: slices.Repeat([]fsm.Message{put}, len(results))}

	var calls Calls
	calls.CountRound(round, &fsm.RoundResult{Round: 2, Results: results})
	want := []MethodCalls{{Program: "app", Export: "put", Calls: 5, Errors: 2, Panics: 2}}
	if got := calls.All(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
