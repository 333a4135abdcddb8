package propertymonitor

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

const (
	// sampleEvery is the pause between two samples of one replica.
	sampleEvery = 20 * time.Millisecond
	// requestTimeout is the timeout of one request. It is long enough for a query to use up the default fuel limit on a
	// busy machine.
	requestTimeout = time.Minute
)

// Remote implements Cluster for replica processes, through their client ports.
type Remote struct {
	client    *node.Client
	addresses []string
}

// Dial returns a Remote for the cluster whose replicas have these client addresses. The caller must close it.
func Dial(addresses []string) (*Remote, error) {
	return Connect(node.ClientConfig{Addresses: addresses})
}

// Connect is Dial for a cluster that needs TLS or a token. It ignores c.Timeout.
func Connect(c node.ClientConfig) (*Remote, error) {
	c.Timeout = requestTimeout
	client, err := node.NewClient(c)
	return &Remote{client: client, addresses: c.Addresses}, err
}

// Close frees the connections.
func (r *Remote) Close() { r.client.Close() }

// Watch samples m's invariants in the background, until ctx ends or stop is called. One goroutine per replica sends
// stale queries to that replica, so sampling continues without a leader and while other replicas hang.
func (r *Remote) Watch(ctx context.Context, m *Monitor) (stop func()) {
	if m == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var samplers sync.WaitGroup
	for _, address := range r.addresses {
		query := func(ctx context.Context, q fsm.Query) (fsm.Result, error) {
			response, err := r.client.QueryStale(node.WithCaller(ctx, q.Caller), address, q)
			return ResultOf(&response), err
		}
		samplers.Go(func() {
			for ctx.Err() == nil {
				m.Sample(ctx, query)
				ctxwait.Sleep(ctx, sampleEvery)
			}
		})
	}
	return func() { cancel(); samplers.Wait() }
}

// ResultOf returns the result in a response.
func ResultOf(r *node.Response) fsm.Result {
	return fsm.Result{Status: r.Status, Reply: r.Reply, Text: r.Text, Fuel: r.Fuel, Round: fsm.RoundNumber(r.Round)}
}

// Query implements Cluster.
func (r *Remote) Query(ctx context.Context, q fsm.Query) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := r.client.Query(node.WithCaller(ctx, q.Caller), q.Canister, q.Method, q.Arg)
	return ResultOf(&response), err
}

// Step implements Cluster. It creates a round by opening a session, which needs no canister.
func (r *Remote) Step(ctx context.Context) (fsm.MachineStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if _, err := r.client.OpenSession(ctx); err != nil {
		return fsm.MachineStatus{}, err
	}
	for _, address := range r.addresses {
		if s, err := r.client.Status(ctx, address); err == nil && s.Role == "leader" {
			return statusOf(&s), nil
		}
	}
	return fsm.MachineStatus{}, errors.New("no replica leads")
}

// Skip implements Cluster.
func (*Remote) Skip(time.Duration) bool { return false }

// statusOf converts a replica's status report to the parts of fsm.MachineStatus that Finish needs: the round, its time,
// and each canister's pending calls and timers.
func statusOf(s *node.StatusReport) fsm.MachineStatus {
	status := fsm.MachineStatus{Round: fsm.RoundNumber(s.Round), Time: s.Time}
	for _, c := range s.Canisters {
		life := fsm.Stopped
		if c.Life == fsm.Running.String() {
			life = fsm.Running
		}
		status.Canisters = append(status.Canisters, fsm.CanisterStatus{Name: c.Name, Life: life, Queued: c.Queued,
			Outstanding: c.Outstanding, Timer: c.Timer, Heartbeat: c.Heartbeat})
	}
	return status
}
