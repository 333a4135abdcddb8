package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// ErrRefused marks a call that certainly had no effect. After any other error from a Caller, the outcome is unknown.
var ErrRefused = errors.New("refused")

// Caller is one client's connection to the cluster. It is used by one goroutine.
type Caller interface {
	// Call sends a message and waits for its outcome.
	Call(ctx context.Context, m workload.Message) (fsm.Status, error)
}

// learner is a source of messages that wants the result of each.
type learner interface{ Answered(fsm.Result) }

// DriverConfig configures StartDriver.
type DriverConfig struct {
	// Clients is the number of concurrent clients, at least 1. Each has one message in flight at a time.
	Clients int
	// Connect makes a client's Caller, with a session of its own. It is called again when the session has expired.
	Connect func(ctx context.Context, client int) (Caller, error)
	// Messages returns a client's messages.
	Messages func(client int) workload.Messages
	// Grace is how long Stop waits for in-flight calls; 0 means 10 s.
	Grace time.Duration
}

// Traffic counts calls by outcome.
type Traffic struct {
	// Updates counts the acknowledged updates and Queries the answered queries. Both are keyed by the name of the
	// result's fsm.Status.
	Updates map[string]uint64 `json:"updates"`
	Queries map[string]uint64 `json:"queries"`
	// Refused counts the failed calls that certainly had no effect. Unknown counts all other failed calls.
	Refused uint64 `json:"refused"`
	Unknown uint64 `json:"unknown"`
	// LastError is the error of the most recent failed call.
	LastError string `json:"last_error,omitempty"`
	// Methods counts the outcomes of each method's calls, with their reasons.
	Methods []check.CallCount `json:"methods,omitempty"`
	// Latency summarises the latencies of acknowledged updates, and QueryLatency those of answered queries.
	Latency      Latency `json:"latency"`
	QueryLatency Latency `json:"query_latency"`
}

// Acknowledged returns the number of updates and queries that got a result.
func (t Traffic) Acknowledged() uint64 { return sum(t.Updates) + sum(t.Queries) }

func sum(counts map[string]uint64) uint64 {
	var n uint64
	for _, k := range counts {
		n += k
	}
	return n
}

// Latency summarises a histogram with three significant digits.
type Latency struct {
	Count uint64        `json:"count"`
	P50   time.Duration `json:"p50_ns"`
	P99   time.Duration `json:"p99_ns"`
	Max   time.Duration `json:"max_ns"`
}

// The range of the latency histograms. Values outside it are clamped.
const (
	latencyLeast = time.Microsecond
	latencyMost  = 10 * time.Minute
)

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(int64(latencyLeast), int64(latencyMost), 3)
}

func summarise(h *hdrhistogram.Histogram) Latency {
	return Latency{
		Count: uint64(h.TotalCount()), P50: time.Duration(h.ValueAtQuantile(50)),
		P99: time.Duration(h.ValueAtQuantile(99)), Max: time.Duration(h.Max()),
	}
}

// Driver runs clients against a cluster: one goroutine each, from StartDriver until Stop.
type Driver struct {
	cfg     DriverConfig
	issue   context.Context // ends when no new message may be sent
	stop    context.CancelFunc
	call    context.Context // ends when in-flight calls are abandoned
	abandon context.CancelFunc
	running sync.WaitGroup

	mu               sync.Mutex
	traffic          Traffic
	ends             check.CallCounts
	updates, queries *hdrhistogram.Histogram
	recent           *hdrhistogram.Histogram // update latencies since Recent was last called
}

// retryPause is a client's delay after an error, so that it does not flood a struggling cluster.
const retryPause = 50 * time.Millisecond

// StartDriver starts the clients. The caller must call Stop.
func StartDriver(c DriverConfig) *Driver {
	if c.Grace == 0 {
		c.Grace = 10 * time.Second
	}
	d := &Driver{
		cfg:     c,
		traffic: Traffic{Updates: map[string]uint64{}, Queries: map[string]uint64{}},
		ends:    make(check.CallCounts),
		updates: newHistogram(), queries: newHistogram(), recent: newHistogram(),
	}
	d.issue, d.stop = context.WithCancel(context.Background())
	d.call, d.abandon = context.WithCancel(context.Background())
	for i := range c.Clients {
		d.running.Go(func() { d.client(i) })
	}
	return d
}

// Stop waits up to DriverConfig.Grace for in-flight calls and ends the clients. If ctx ends first, it abandons the
// calls at once. Stop may be called more than once.
func (d *Driver) Stop(ctx context.Context) {
	d.stop()
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Grace)
	defer cancel()
	ended := context.AfterFunc(ctx, d.abandon)
	d.running.Wait()
	ended()
	d.abandon()
}

// client sends one client's messages.
func (d *Driver) client(number int) {
	messages := d.cfg.Messages(number)
	var caller Caller
	for d.issue.Err() == nil {
		if caller == nil {
			var err error
			if caller, err = d.cfg.Connect(d.issue, number); err != nil {
				if d.issue.Err() != nil {
					return // the run is over, so this failure does not count
				}
				caller = nil
				d.failed(fmt.Errorf("%w: open a session: %w", ErrRefused, err))
				continue
			}
		}
		result := d.send(caller, messages.Next())
		if l, ok := messages.(learner); ok {
			l.Answered(result)
		}
		if result.Status == fsm.StatusSessionExpired {
			caller = nil
		}
	}
}

// send sends one message and records its outcome. It returns status 0 after an error.
func (d *Driver) send(caller Caller, m workload.Message) fsm.Result {
	began := time.Now()
	status, err := caller.Call(d.call, m)
	if err != nil {
		d.book(m, endOf(err), err.Error(), nil)
		d.failed(fmt.Errorf("%s.%s: %w", m.Canister, m.Method, err))
		return fsm.Result{}
	}
	reason := ""
	if r, ok := caller.(reasoner); ok {
		reason = r.Reason()
	}
	var reply []byte
	if r, ok := caller.(replier); ok {
		reply = r.Reply()
	}
	d.book(m, status.String(), reason, reply)
	took := int64(min(max(time.Since(began), latencyLeast), latencyMost))
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.Query {
		d.traffic.Queries[status.String()]++
		d.queries.RecordValue(took) // within bounds: no error
		return fsm.Result{Status: status, Reply: reply}
	}
	d.traffic.Updates[status.String()]++
	d.updates.RecordValue(took)
	d.recent.RecordValue(took)
	return fsm.Result{Status: status, Reply: reply}
}

func endOf(err error) string {
	if errors.Is(err, ErrRefused) {
		return endRefused
	}
	return endUnknown
}

func (d *Driver) book(m workload.Message, end, reason string, reply []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ends.AddReply(check.CallCount{Method: m.Title(), Query: m.Query, Ended: end, Reason: reason}, reply)
}

// failed records an error and pauses.
func (d *Driver) failed(err error) {
	d.mu.Lock()
	if errors.Is(err, ErrRefused) {
		d.traffic.Refused++
	} else {
		d.traffic.Unknown++
	}
	d.traffic.LastError = err.Error()
	d.mu.Unlock()
	ctxwait.Sleep(d.issue, retryPause)
}

// Traffic returns the outcomes of the calls so far. The caller owns the result.
func (d *Driver) Traffic() Traffic {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.traffic
	t.Updates, t.Queries = map[string]uint64{}, map[string]uint64{}
	maps.Copy(t.Updates, d.traffic.Updates)
	maps.Copy(t.Queries, d.traffic.Queries)
	t.Methods = d.ends.List()
	t.Latency, t.QueryLatency = summarise(d.updates), summarise(d.queries)
	return t
}

// Recent returns the latency of the updates acknowledged since the previous call.
func (d *Driver) Recent() Latency {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := summarise(d.recent)
	d.recent.Reset()
	return l
}
