package node

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/inprocess"
	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// machineID is the ID of the leader that a state machine without Raft stands for.
const machineID = "n1"

// MachineHandler returns the client port of a leader whose state machine is m, for tests without Raft. It must get only
// requests for the host localhost, and for which inprocess.NeedsReplicas returns false: the types in this file
// implement only the methods that those use.
func MachineHandler(m inprocess.Machine, c inprocess.Config) http.Handler {
	defaults := Config{ID: machineID}.WithDefaults()
	logger := slog.New(slog.DiscardHandler)
	cfg := httpapi.Config{ID: machineID, QueueBytes: defaults.QueueBytes,
		RequestTimeout: defaults.RequestTimeout, Logger: logger, Metrics: telemetry.NewMetrics(machineID, logger)}
	watches := watch.New(m.WatchSource())
	context.AfterFunc(c.Life, watches.Close)

	backend := machineBackend{replica: machineReplica{machine: m, watches: watches}}
	return httpapi.NewHandler(c.Life, cfg, simulatedBackend{Backend: backend, config: c}, nil)
}

type machineBackend struct {
	httpapi.Backend
	replica machineReplica
}

func (b machineBackend) State() State                      { return StateRunning }
func (b machineBackend) Serving() (httpapi.Replica, error) { return b.replica, nil }
func (b machineBackend) Current() httpapi.Replica          { return b.replica }
func (b machineBackend) Machine() httpapi.Machine          { return b.replica.Machine() }
func (b machineBackend) Peer(id string) (Peer, bool)       { return Peer{ID: id}, id == machineID }

type machineReplica struct {
	httpapi.Replica
	machine inprocess.Machine
	watches *watch.Hub
}

func (r machineReplica) IsLeader() bool                                 { return true }
func (r machineReplica) Leader() string                                 { return machineID }
func (r machineReplica) Identity() fsm.ClusterIdentity                  { return fsm.ClusterIdentity{1} }
func (r machineReplica) Machine() httpapi.Machine                       { return machineReader{machine: r.machine} }
func (r machineReplica) AwaitBootstrap(context.Context) error           { return nil }
func (r machineReplica) WaitLinearizable(context.Context) error         { return nil }
func (r machineReplica) BeginLinearizable() func(context.Context) error { return r.WaitLinearizable }

func (r machineReplica) Submit(ctx context.Context, m fsm.Message) (Answer, error) {
	return r.ticket(m).Wait(ctx)
}

func (r machineReplica) Enqueue(m fsm.Message) (httpapi.Ticket, error) { return r.ticket(m), nil }

func (r machineReplica) ticket(m fsm.Message) (t machineTicket) {
	t.wait, t.isPending = r.machine.Submit(m)
	return t
}

func (r machineReplica) Query(q fsm.Query) (Answer, error) {
	return nodeAnswer(r.machine.Query(q, true))
}

func (r machineReplica) QueryLinearized(_ context.Context, q fsm.Query) (Answer, error) {
	return nodeAnswer(r.machine.Query(q, false))
}

func (r machineReplica) Watch(ctx context.Context, p watch.Poll) (watch.Answer, error) {
	return r.watches.Await(ctx, p)
}

// HintWatches does nothing, since a hint would race with the other updates of its instant.
func (r machineReplica) HintWatches(string, []byte) {}

func nodeAnswer(a fsm.Answer, err error) (Answer, error) {
	return Answer{Result: a.Result, Time: a.Time}, err
}

type machineTicket struct {
	wait      func(context.Context) (fsm.Answer, error)
	isPending bool
}

func (t machineTicket) EndsPending(context.Context) bool { return t.isPending }

func (t machineTicket) Wait(ctx context.Context) (Answer, error) {
	a, err := t.wait(ctx)
	if err != nil {
		err = wire.Unknown(err)
	}
	return nodeAnswer(a, err)
}

type machineReader struct {
	httpapi.Machine
	machine inprocess.Machine
}

func (m machineReader) Status() fsm.MachineStatus                    { return m.machine.Status() }
func (m machineReader) Interface(name string) (string, bool)         { return m.machine.Interface(name) }
func (m machineReader) Limits() fsm.Limits                           { return fsm.DefaultLimits() }
func (m machineReader) Roots(fsm.RoundNumber, int) []fsm.Attestation { return nil }
func (m machineReader) CodeOf(*fsm.Message) (fsm.Code, bool)         { return fsm.Code{}, false }
func (m machineReader) Inspect(*fsm.Message) (string, error)         { return "", nil }
