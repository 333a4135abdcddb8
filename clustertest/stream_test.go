package clustertest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/examples/leases/fixed/client"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// withStream has a worker whose goroutines share a client, and call so often that it streams. Two of them send the
// same query at the same instant.
func withStream(c *Client) {
	c.Go("worker", func(c *Client) {
		q := connect(c)
		for c.Context().Err() == nil {
			var callers sync.WaitGroup
			for i := range 3 {
				callers.Go(func() {
					if _, err := q.Acquire(c.Context(), fmt.Sprint(time.Now().UnixNano(), i), "worker"); err != nil {
						c.Error("a new lock:", err)
					}
				})
			}
			for range 2 {
				callers.Go(func() { _, _ = q.Holder(c.Context(), "lock") })
			}
			callers.Wait()
			time.Sleep(100 * time.Millisecond)
		}
	})
	time.Sleep(defaultDuration)
}

// TestStreamingWorker is also run with the defects of TestDefectsOfStreamsAreFound.
func TestStreamingWorker(t *testing.T) {
	withoutShrinking(t)
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := leaseOptions(t)
		o.Layer, o.Seeds = layer, 1

		// A call that runs twice shows only while its lease lasts. Few generated outages end that soon.
		test := func(c *Client) {
			time.AfterFunc(defaultDuration/2, func() { c.Fault("for 200ms lose-replies process=worker call=Acquire") })
			withStream(c)
		}
		if err := run(t, o, test, folders{cases: t.TempDir(), reports: t.TempDir()}); err != nil {
			t.Fatal(err)
		}
	})
}

// Each defect is only in the code of streams, so it also shows that a test takes that path: a client's on both
// layers, and a replica's on simulated clusters.
func TestDefectsOfStreamsAreFound(t *testing.T) {
	longtest.Require(t, "builds this test binary again for each defect")
	for name, tc := range map[string]struct {
		edit   overlay.Edit
		want   string
		layers []Layer
	}{
		"the client retries without its session": {want: `a new lock: busy`, layers: []Layer{NoRaft, Simulated},
			edit: overlay.Edit{File: "client/stream.go", From: "case call.broken != nil:",
				To: "case call.broken != nil:\nrequest.session = session{}"}},
		"a replica drops the session": {want: `got Acquire.* but its session has not run it`, layers: []Layer{Simulated},
			edit: overlay.Edit{File: "node/internal/httpapi/json_stream.go",
				From: "Session: fsm.SessionID(c.Session), Sequence: c.Sequence}", To: "}"}},
	} {
		t.Run(name, func(t *testing.T) {
			pattern := "(?s)"
			for _, layer := range tc.layers {
				pattern += ".*FAIL: TestStreamingWorker/" + string(layer) + ".*" + tc.want
			}
			mustMatch(t, runWithDefect(t, "TestStreamingWorker", tc.edit), pattern)
		})
	}
}

// A streamed call waits outside the transport, but its goroutine must stand still with its process all the same.
func TestOutagesOfAStreamedCall(t *testing.T) {
	for kind, want := range map[string]string{
		"crash-after":  "never returns",
		"freeze":       "<nil> after 3s",
		"refuse":       "refused after 1s",
		"lose-replies": "unknown after 1s",
	} {
		t.Run(kind, func(t *testing.T) {
			o := leaseOptions(t)
			o.Layer = NoRaft

			// TestACrashNeedsTheClientsHelp makes this test fail, and Run would save that case in the checkout.
			err := run(t, o, func(c *Client) {
				var starts atomic.Int32
				var result atomic.Value
				result.Store("never returns")
				c.Go("worker", func(c *Client) {
					if starts.Add(1) == 1 {
						result.Store(callAfterWarmUp(c))
					}
				})
				time.Sleep(time.Second)
				c.Fault(fmt.Sprintf("for 3s %s process=worker call=Acquire", kind))

				if time.Sleep(time.Minute); result.Load() != want {
					c.Errorf("got %q, want %q", result.Load(), want)
				}
			}, folders{cases: t.TempDir(), reports: t.TempDir()})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// That test would also pass if its call were not streamed.
func TestACrashNeedsTheClientsHelp(t *testing.T) {
	longtest.Require(t, "builds this test binary again")
	edit := overlay.Edit{File: "client/streamslot.go",
		From: "defer simulated.AwaitLockstepCaller()", To: "_ = simulated"}
	mustMatch(t, runWithDefect(t, "TestOutagesOfAStreamedCall", edit), `want "never returns"`, `want "<nil> after 3s"`)
}

// callAfterWarmUp keeps a stream open for two seconds, and describes the result of an update with a timeout of one.
func callAfterWarmUp(c *Client) string {
	q := connect(c)
	_, _ = q.Acquire(c.Context(), "opens a session", "me")
	for began := time.Now(); time.Since(began) < 2*time.Second; time.Sleep(10 * time.Millisecond) {
		_, _ = q.Holder(c.Context(), "lock")
	}

	ctx, cancel := context.WithTimeout(c.Context(), time.Second)
	defer cancel()
	began := time.Now()
	_, err := q.Acquire(ctx, "lock", "me")
	outcome := fmt.Sprint(err)
	if errors.Is(err, client.ErrUnknown) {
		outcome = "unknown"
	} else if errors.Is(err, client.ErrRefused) {
		outcome = "refused"
	}
	return fmt.Sprint(outcome, " after ", time.Since(began).Round(time.Second))
}

// The model counts the leases, so it rejects the last call unless it has seen the streamed ones.
func TestStartJudgesStreamedCalls(t *testing.T) {
	c := Start(t, leaseOptions(t)).Client()
	q, streamed := connect(c), regexp.MustCompile(`(?m)^lockstep_requests_streamed_total\S* [1-9]`)
	hasStreamed := func(url string) bool {
		metrics, _ := fetch(c, "GET", url+"/metrics", time.Minute)
		return streamed.MatchString(metrics)
	}

	for i := 0; !slices.ContainsFunc(c.URLs(), hasStreamed); i++ {
		if _, err := q.Acquire(t.Context(), fmt.Sprint(i), "me"); err != nil || i == 10_000 {
			t.Fatalf("call %d: %v", i, err)
		}
	}
	c.Call("Acquire", "last", "me")
}
