package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// fakeNode is a Backend that records the calls that handlers make. Its canisters echo their argument.
type fakeNode struct {
	id, leader string
	peers      []wire.Peer
	down       error  // returned by Serving
	err        error  // returned by operations that need Raft or the disk
	refusal    string // returned by Inspect
	lagging    bool   // applies a change that raised the limits only in WaitLinearizable

	// did, unless it is "", is the canisters' interface. They then answer with reply, and have the default limits.
	did        string
	reply      []byte
	queueBytes int // 0 for 1 MiB

	leaderless atomic.Bool // has lost its leader, and knows no other

	mu    sync.Mutex
	calls []string
}

func (f *fakeNode) record(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
}

func (f *fakeNode) recorded() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.calls, "; ")
}

func (f *fakeNode) State() wire.State         { return wire.StateRunning }
func (f *fakeNode) Serving() (Replica, error) { return fakeReplica{f}, f.down }
func (f *fakeNode) Current() Replica          { return fakeReplica{f} }
func (f *fakeNode) Machine() Machine          { return fakeMachine{f} }
func (f *fakeNode) Peers() []wire.Peer        { return f.peers }
func (f *fakeNode) Status() wire.StatusReport { return wire.StatusReport{Node: f.id, State: f.State()} }

func (f *fakeNode) Peer(id string) (wire.Peer, bool) {
	for _, p := range f.peers {
		if p.ID == id {
			return p, true
		}
	}
	return wire.Peer{}, false
}

func (f *fakeNode) Audit(context.Context) (wire.AuditReport, error) {
	return wire.AuditReport{Node: f.id}, f.err
}

func (f *fakeNode) ChangeMembers(_ context.Context, c wire.MemberChange) (wire.MembersReport, error) {
	f.record("%s %s", c.Action, c.ID)
	return wire.MembersReport{}, f.err
}

type fakeReplica struct{ *fakeNode }

func (f fakeReplica) IsLeader() bool                       { return f.leader == f.id }
func (f fakeReplica) Identity() fsm.ClusterIdentity        { return fsm.ClusterIdentity{} }
func (f fakeReplica) LastContact() time.Time               { return time.Now() }
func (f fakeReplica) Members() wire.MembersReport          { return wire.MembersReport{Leader: f.leader} }
func (f fakeReplica) AwaitBootstrap(context.Context) error { return nil }
func (f fakeReplica) RoundTime() time.Time                 { return time.Now() }
func (f fakeReplica) Advance()                             {}

func (f fakeReplica) Leader() string {
	if f.leaderless.Load() {
		return ""
	}
	return f.leader
}

func echo(arg []byte) wire.Answer {
	return wire.Answer{Status: fsm.StatusReplied, Reply: arg}
}

func (f *fakeNode) answer(arg []byte) wire.Answer {
	if f.did != "" {
		return echo(f.reply)
	}
	return echo(arg)
}

func (f fakeReplica) Submit(_ context.Context, m fsm.Message) (wire.Answer, error) {
	f.record("%s %s %d.%d", m.Kind, m.Canister, m.Session, m.Sequence)
	return f.answer(m.Arg), f.err
}

func (f fakeReplica) Enqueue(m fsm.Message) (Ticket, error) {
	f.record("enqueue %s", m.Arg)
	return fakeTicket(m.Arg), f.err
}

func (f fakeReplica) WaitLinearizable(context.Context) error {
	f.record("wait")
	return f.err
}

func (f fakeReplica) BeginLinearizable() func(context.Context) error { return f.WaitLinearizable }

func (f fakeReplica) QueryLinearized(_ context.Context, q fsm.Query) (wire.Answer, error) {
	return f.Query(q)
}

func (f fakeReplica) Query(q fsm.Query) (wire.Answer, error) {
	f.record("query %s", q.Canister)
	return f.answer(q.Arg), nil
}

// Watch answers a first poll, and keeps all others waiting.
func (f fakeReplica) Watch(ctx context.Context, p watch.Poll) (watch.Answer, error) {
	f.record("watch %s", p.Query.Canister)
	if p.Seen == "" || p.Seen == "outdated" {
		return watch.AnswerOf(fsm.QueryResult{Result: f.answer(p.Query.Arg).Result}), nil
	}
	if p.Seen == "slow" {
		return watch.Answer{}, watch.ErrBehind
	}

	// A poll with Settle ignores its wait, so that a request fails if it never closes that.
	if p.Settle == nil {
		ctxwait.Sleep(ctx, p.Wait)
	} else {
		select {
		case <-p.Settle:
		case <-ctx.Done():
		}
	}
	return watch.Answer{Token: p.Seen}, ctx.Err()
}

func (fakeReplica) HintWatches(string, []byte) {}

func (f fakeReplica) HoldLog(request wire.Hold) error {
	f.record("hold %d %d", request.Writer, request.After)
	return f.err
}

func (f fakeReplica) Checkpoint(_ context.Context, isOptional bool) (io.ReadCloser, int64, error) {
	if isOptional {
		f.record("optional")
	}
	f.record("checkpoint")
	return io.NopCloser(strings.NewReader("pages")), 5, f.err
}

type fakeTicket []byte

func (fakeTicket) EndsPending(context.Context) bool            { return false }
func (t fakeTicket) Wait(context.Context) (wire.Answer, error) { return echo(t), nil }

type fakeMachine struct{ *fakeNode }

func (fakeMachine) Status() fsm.MachineStatus              { return fsm.MachineStatus{} }
func (f fakeMachine) Interface(string) (string, bool)      { return cmp.Or(f.did, "service : {}"), true }
func (fakeMachine) Refusal(fsm.Code) string                { return "" }
func (f fakeMachine) Inspect(*fsm.Message) (string, error) { return f.refusal, nil }
func (fakeMachine) CodeOf(m *fsm.Message) (fsm.Code, bool) { return fsm.Code{}, hasModule(m.Kind) }

func (f fakeMachine) Limits() fsm.Limits {
	if f.did != "" {
		return fsm.DefaultLimits()
	}
	if f.lagging && !strings.Contains(f.recorded(), "wait") {
		return fsm.Limits{ArgBytes: 1, ModuleBytes: 1}
	}
	return fsm.Limits{ArgBytes: 16, ModuleBytes: 64}
}

func (fakeMachine) Roots(from fsm.RoundNumber, _ int) []fsm.Attestation {
	return []fsm.Attestation{{Round: from}}
}

func (fakeMachine) View(context.Context, fsm.RoundNumber) (*fsm.StateView, error) {
	return nil, &fsm.StateGoneError{}
}

func (f fakeMachine) Compile(fsm.Code) (canister.ModuleHash, string, error) {
	f.record("compile")
	return canister.ModuleHash{}, "", nil
}

// serve starts a server for f. Its requests to peers go to loopback, whatever their host name.
func serve(t *testing.T, f *fakeNode) *Server {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	s, err := Listen(Config{
		ID: f.id, HTTPAddr: "127.0.0.1:0", QueueBytes: cmp.Or(f.queueBytes, 1<<20), RequestTimeout: time.Minute,
		ElectionTimeout: time.Minute,
		Logger:          logger, Logs: telemetry.NewLogBuffer(), Metrics: telemetry.NewMetrics(f.id, logger),
	}, f)
	if err != nil {
		t.Fatal(err)
	}
	s.peerClient.Transport.(*http.Transport).DialContext = dialLoopback
	f.peers = append(f.peers, wire.Peer{ID: f.id, HTTP: s.Addr()})
	s.Start()
	t.Cleanup(func() {
		if err := s.Close(); err != nil || s.BytesHeld() != 0 {
			t.Errorf("Close = %v, with %d bytes held", err, s.BytesHeld())
		}
	})
	return s
}

func dialLoopback(ctx context.Context, network, addr string) (net.Conn, error) {
	_, port, _ := strings.Cut(addr, ":")
	return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
}

func (fakeReplica) Rounds(uint64, func(wire.LogRound) error) error { return nil }
