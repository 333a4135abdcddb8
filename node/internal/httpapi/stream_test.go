package httpapi

import (
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// For a client that reads nothing, the node does not encode a whole window of large replies.
func TestLargeRepliesWait(t *testing.T) {
	const replies, size = 64, 1 << 20
	s := &Server{cfg: Config{Metrics: telemetry.NewMetrics("n1", nil)}}
	synctest.Test(t, func(t *testing.T) {
		st := &stream{Server: s, out: connbuffer.New(), encoding: make(chan struct{}, 1)}
		defer st.out.Close()
		a := wire.Answer{Status: fsm.StatusReplied, Reply: make([]byte, size)}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range replies {
			go st.answer(new(wire.MessageLine), a, nil)
		}
		synctest.Wait()
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > replies*size {
			t.Errorf("%d bytes were allocated", after.TotalAlloc-before.TotalAlloc)
		}
	})
}

func TestReplyWindowFollowsReplies(t *testing.T) {
	w := newReplyWindow()
	call := func(size int) (reserved int) {
		s := w.tryReserve("m")
		defer s.release()
		reserved = s.bytes
		s.settle(size, true)
		return reserved
	}
	for range 900 {
		call(10)
	}
	if got := call(1 << 20); got*wire.StreamWindow > StreamReplyBytes {
		t.Errorf("a line reserves %d bytes after many short replies", got)
	}
	if got := call(10); got != 1<<20 || w.bytes != 0 {
		t.Errorf("a line reserves %d bytes after a large reply, and %d stay reserved", got, w.bytes)
	}
}
