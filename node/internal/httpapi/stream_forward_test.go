package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// The leader freezes, and no majority is left to elect another. A stream has no deadline, so the follower must end it.
func TestForwardedStreamBreaksWithoutALeader(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	frozen := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if connection := http.NewResponseController(w); r.URL.Path == wire.StreamPath {
			w.Header().Set("Content-Type", wire.StreamType)
			_ = connection.EnableFullDuplex()
			_ = connection.Flush()
		}
		<-ctx.Done()
	}))
	defer frozen.Close()
	defer cancel()
	follower := &fakeNode{id: "n2", leader: "n1", peers: []wire.Peer{{ID: "n1", HTTP: frozen.Listener.Addr().String()}}}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+serve(t, follower).Addr()+wire.StreamPath, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, outcomes, err := wire.OpenStream(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, r)
	if err != nil {
		t.Fatal(err)
	}
	defer outcomes.Close()
	follower.leaderless.Store(true)
	if text, err := io.ReadAll(outcomes); err == nil || ctx.Err() != nil {
		t.Errorf("read %q, %v; want a broken stream", text, err)
	}
}
