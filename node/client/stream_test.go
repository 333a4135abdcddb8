package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// A message outside a session is sent again only if the stream has said that it did not run.
func TestClientWhenAStreamEnds(t *testing.T) {
	for _, test := range []struct {
		name, answer string
		want         Outcome
	}{{"older node", "", 0}, {"ended", `{"end":"stopping"}`, 0}, {"cut", `{"id":`, OutcomeUnknown}} {
		t.Run(test.name, func(t *testing.T) {
			var singles, streams atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path != wire.StreamPath:
					singles.Add(1)
					fmt.Fprint(w, `{"status":"replied"}`)
				case test.answer == "":
					streams.Add(1)
					http.NotFound(w, r)
				default:
					conn := http.NewResponseController(w)
					w.Header().Set("Content-Type", wire.StreamType)
					_, _ = conn.EnableFullDuplex(), conn.Flush() // a failure shows in the read
					if wire.ScanLines(r.Body, wire.MaxLineBytes).Scan() {
						streams.Add(1)
						fmt.Fprintln(w, test.answer)
						_ = conn.Flush()
					}
				}
			}))
			defer server.Close()
			client, err := New(Config{Addresses: []string{server.Listener.Addr().String()}})
			var results int64
			for err == nil && streams.Load() == 0 {
				if _, err = client.Update(t.Context(), "c", "m", nil); err == nil {
					results++
				}
			}
			client.Close()
			failed := &CallError{}
			if errors.As(err, &failed); failed.Outcome != test.want || singles.Load() != results {
				t.Errorf("error %v; %d results of %d requests", err, results, singles.Load())
			}
		})
	}
}

// Streamed is how many calls a client has offered to its newest streams.
func Streamed(c *Client) (calls uint64) {
	for _, addr := range c.cfg.Addresses {
		if s := c.endpoint(addr).current(); s != nil && !s.isRetired() {
			calls += s.lastID.Load()
		}
	}
	return calls
}
