package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// timedNode takes confirm to confirm leadership. A message takes as long as its argument says, and an update of the
// method "calls" is pending meanwhile. The times are those of a synctest bubble.
type timedNode struct {
	fakeReplica
	confirm time.Duration
}

func (n timedNode) Serving() (Replica, error) { return n, nil }

func (n timedNode) BeginLinearizable() func(context.Context) error {
	end := time.Now().Add(n.confirm)
	return func(ctx context.Context) error { return sleepUntil(ctx, end) }
}

func (timedNode) QueryLinearized(_ context.Context, q fsm.Query) (wire.Answer, error) {
	d, err := time.ParseDuration(string(q.Arg))
	time.Sleep(d)
	return echo(nil), err
}

func (timedNode) Enqueue(m fsm.Message) (Ticket, error) {
	d, err := time.ParseDuration(string(m.Arg))
	return timedTicket{time.Now().Add(d), m.Method == "calls"}, err
}

type timedTicket struct {
	end     time.Time
	pending bool
}

func (t timedTicket) EndsPending(ctx context.Context) bool {
	if !t.pending {
		_ = sleepUntil(ctx, t.end) // Wait reports it
	}
	return t.pending
}

func (t timedTicket) Wait(ctx context.Context) (wire.Answer, error) {
	return echo(nil), sleepUntil(ctx, t.end)
}

func sleepUntil(ctx context.Context, end time.Time) error {
	if d := time.Until(end); d > 0 && !ctxwait.Sleep(ctx, d) {
		return ctx.Err()
	}
	return nil
}

// outcomeTimes serves lines of the form "METHOD DURATION TIMEOUT", where the method "query" is a query. It returns the
// status code and time of each line's outcome.
func outcomeTimes(t *testing.T, confirm time.Duration, lines []string) []string {
	var body []byte
	for i, line := range lines {
		f := strings.Fields(line)
		body = (&wire.MessageLine{ID: uint64(i), Canister: "c", Method: f[0], Query: f[0] == "query", Text: f[1],
			Timeout: f[2]}).AppendJSON(body)
	}
	cfg, times := Config{Metrics: telemetry.NewMetrics("n1", nil), QueueBytes: 1 << 20}, make([]string, len(lines))
	synctest.Test(t, func(t *testing.T) {
		s := &Server{cfg: cfg, backend: timedNode{fakeReplica{&fakeNode{}}, confirm}, queries: make(chan struct{}, 99)}
		st, start := newStream(s.newStreamBase(t.Context(), time.Minute), ""), time.Now()
		st.replies.guesses = map[string]int{"query": 0, "update": 0, "calls": 0}
		go st.serve(st, bytes.NewReader(body), func() {})
		for outcomes := wire.ScanLines(st.out, wire.MaxLineBytes); outcomes.Scan(); {
			o, _, err := wire.DecodeOutcome(outcomes.Bytes())
			if err != nil {
				t.Fatal(err)
			}
			times[o.ID] += fmt.Sprint(o.Code, " ", time.Since(start))
		}
		if held := s.BytesHeld(); held != 0 {
			t.Errorf("%d bytes are still held", held)
		}
	})
	return times
}

// Messages share goroutines, but none waits for another's round or read index.
func TestOutcomesComeOnTime(t *testing.T) {
	full := func(s string) []string { return slices.Repeat([]string{s}, wire.StreamWindow) }
	for _, c := range []struct {
		name        string
		confirm     time.Duration
		lines, want []string
	}{
		{"short timeout of an update", 0,
			[]string{"update 9s 1m", "update 9s 1s", "update 9s 1m"}, []string{"200 9s", "504 1s", "200 9s"}},
		{"short timeout of a query", 9 * time.Second,
			append(full("query 0s 1m")[:20], "query 0s 1s"), append(full("200 9s")[:20], "504 1s")},
		{"pending update", 0, []string{"calls 9s 1m", "update 1s 1m"}, []string{"200 9s", "200 1s"}},
		{"slow query and update", time.Second,
			[]string{"query 9s 1m", "update 5s 1m", "query 0s 1m"}, []string{"200 10s", "200 5s", "200 1s"}},
		{"refused update", 0, []string{"update 9s 1m", "update ? 1m"}, []string{"200 9s", "504 0s"}},
		{"queries are limited, and expire in the queue", 0,
			append(full("query 2s 1s")[:streamQueries], "query 0s 1s"),
			append(full("200 2s")[:streamQueries], "503 2s")},
		{"full window", 0,
			append(full("calls 9s 1m"), "query 0s 1m"), append(full("200 9s"), "200 9s")},
	} {
		if got := outcomeTimes(t, c.confirm, c.lines); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %.200q, want %.200q", c.name, strings.Join(got, ", "), strings.Join(c.want, ", "))
		}
	}
}

// A query with an earlier deadline runs outside the lane, but within the limit.
func TestQueriesOutsideTheLaneAreLimited(t *testing.T) {
	got := outcomeTimes(t, 0, append(slices.Repeat([]string{"query 2s 1m"}, streamQueries), "query 2s 30s"))
	want := append(slices.Repeat([]string{"200 2s"}, streamQueries), "200 4s")
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// countingNode answers each update at once with a reply of the given size, and counts the answers that were taken.
type countingNode struct {
	fakeReplica
	replyBytes int
	taken      *atomic.Int64
}

func (n countingNode) Serving() (Replica, error)           { return n, nil }
func (n countingNode) Enqueue(fsm.Message) (Ticket, error) { return n, nil }
func (countingNode) EndsPending(context.Context) bool      { return false }

func (n countingNode) Wait(context.Context) (wire.Answer, error) {
	n.taken.Add(1)
	return echo(make([]byte, n.replyBytes)), nil
}

// An answer that is not taken from its ticket counts against no limit, and its update is not withdrawn at its deadline.
func TestUpdatesDoNotWaitForASlowClient(t *testing.T) {
	const updates = 40 // their replies overfill the write buffer
	body := bytes.Repeat((&wire.MessageLine{Canister: "c", Method: "update"}).AppendJSON(nil), updates)
	cfg := Config{Metrics: telemetry.NewMetrics("n1", nil), QueueBytes: 1 << 20}
	for _, size := range []int{wire.StreamBuffer, wire.StreamBuffer + 1} {
		synctest.Test(t, func(t *testing.T) {
			n := countingNode{fakeReplica{&fakeNode{}}, size, new(atomic.Int64)}
			st := newStream((&Server{cfg: cfg, backend: n}).newStreamBase(t.Context(), time.Minute), "")
			st.replies.guesses = map[string]int{"update": 0}
			go st.serve(st, bytes.NewReader(body), func() {})
			if synctest.Wait(); n.taken.Load() != updates {
				t.Errorf("%d of %d replies of %d bytes were taken", n.taken.Load(), updates, size)
			}
			if text, _ := io.ReadAll(st.out); bytes.Count(text, []byte("\n")) != updates {
				t.Errorf("%d outcomes, want %d", bytes.Count(text, []byte("\n")), updates)
			}
		})
	}
}
