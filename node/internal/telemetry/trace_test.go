package telemetry

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Traces are bounded and end by themselves. After that no round is decoded for them.
func TestTracesEnd(t *testing.T) {
	all := newTracer(slog.New(slog.DiscardHandler))
	synctest.Test(t, func(t *testing.T) {
		for i := range uint64(maxTraces + 1) {
			if err := all.Follow(MessageID{1, i}); errors.Is(err, wire.ErrBusy) != (i == maxTraces) {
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
	entries, log, result := []*raft.Log{{Index: 1, Data: data}}, &tracedLog{raft.NewInmemStore(), all},
		&fsm.RoundResult{Results: make([]fsm.Result, 1)}
	if n := testing.AllocsPerRun(100, func() {
		all.Received(&msg, "client")
		_ = log.StoreLogs(entries)
		all.Applied(entries[0], result)
		all.Answered(MessageID{1, 1}, 1, nil)
	}); n != 0 {
		t.Errorf("%v allocations without a trace", n)
	}
}
