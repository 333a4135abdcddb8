package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// remote accesses a cluster as its clients do, through the client ports only.
type remote struct {
	names     []string
	addresses []string
	replicas  []Replica
	client    *node.Client             // for all requests other than the clients' messages
	modules   []workload.Module        // the modules that were passed to install
	record    *record                  // records the driver's calls
	monitor   *propertymonitor.Monitor // nil without properties

	mu      sync.Mutex
	clients map[int]*node.Client // of the driver's clients, by number
}

// tryTimeout is how long a client waits for one replica before it resends its message to the next one; the client's
// session prevents the message from running twice. setupTimeout is the corresponding timeout for installations, which
// take longer because they compile a module.
const (
	tryTimeout   = 5 * time.Second
	setupTimeout = 2 * time.Minute
)

func newRemote(members []localcluster.Member) (*remote, error) {
	r := &remote{clients: map[int]*node.Client{}}
	for _, m := range members {
		r.names = append(r.names, m.ID)
		r.addresses = append(r.addresses, m.HTTP)
	}
	var err error
	r.client, err = node.NewClient(node.ClientConfig{Addresses: r.addresses, Timeout: setupTimeout})
	for _, m := range members {
		r.replicas = append(r.replicas, &remoteReplica{client: r.client, address: m.HTTP})
	}
	return r, err
}

// close frees the connections.
func (r *remote) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.clients {
		c.Close()
	}
	r.client.Close()
}

// hasLeader reports whether all replicas respond and one of them is the leader.
func (r *remote) hasLeader(ctx context.Context) bool {
	leads := false
	for _, replica := range r.replicas {
		report, err := replica.Report(ctx)
		if err != nil {
			return false
		}
		leads = leads || report.Role == "leader"
	}
	return leads
}

// newestRound waits until the leader has applied everything committed before the call, and returns the newest round of
// any replica.
func (r *remote) newestRound(ctx context.Context) (fsm.RoundNumber, error) {
	if _, err := r.client.OpenSession(ctx); err != nil {
		return 0, fmt.Errorf("the cluster accepts no messages: %w", err)
	}
	newest := fsm.RoundNumber(0)
	for i, replica := range r.replicas {
		report, err := replica.Report(ctx)
		if err != nil {
			return 0, fmt.Errorf("status of %s: %w", r.names[i], err)
		}
		newest = max(newest, report.Round)
	}
	return newest, nil
}

// install installs modules under their names. It skips a canister that already has the same module.
func (r *remote) install(ctx context.Context, modules []workload.Module) error {
	r.modules = modules
	for _, m := range modules {
		there, err := r.has(ctx, m)
		for !there && err == nil {
			there, err = r.installOne(ctx, m)
		}
		if err == nil {
			err = sender.SetLimits(ctx, r.client, m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// installOne makes one attempt to install a module and reports whether the canister exists. false with a nil error
// means that the outcome is unknown.
func (r *remote) installOne(ctx context.Context, m workload.Module) (there bool, err error) {
	response, err := r.client.Change(node.WithCaller(ctx, m.Caller), m.Name, m.Installation())
	var call *node.CallError
	switch {
	case errors.As(err, &call) && call.Outcome == node.OutcomeUnknown && ctx.Err() == nil:
		return r.has(ctx, m)
	case err != nil:
		return false, wording.Errorf("install canister %s: %w", m.Name, err)
	case response.Status == fsm.StatusReplied || response.Status == fsm.StatusNoReply:
		return true, nil
	}
	// An earlier attempt with an unknown outcome may have succeeded.
	if there, err := r.has(ctx, m); there || err != nil {
		return there, err
	}
	return false, m.NotInstalled(response.Status, response.Text)
}

// has reports whether any replica has a canister with m's name and module. Replicas that do not respond are ignored,
// since they may be restarting. It returns an error if the canister has a different module or if no replica responds.
func (r *remote) has(ctx context.Context, m workload.Module) (bool, error) {
	found, silent := false, []error(nil)
	for _, address := range r.addresses {
		status, err := r.client.Status(ctx, address)
		if err != nil {
			silent = append(silent, err)
			continue
		}
		i := slices.IndexFunc(status.Canisters, func(c node.CanisterReport) bool { return c.Name == m.Name })
		if i < 0 {
			continue
		}
		if have := status.Canisters[i].Module; have != m.Hash.String() {
			return false, wording.Errorf("canister %s exists already with another module (%.16s…, not %.16s…): "+
				"use another name or another --data, or replace the module with cluster up and cluster upgrade",
				m.Name, have, m.Hash)
		}
		found = true
	}
	if len(silent) == len(r.addresses) {
		return false, wording.Errorf("look for canister %s: %w", m.Name, errors.Join(silent...))
	}
	return found, nil
}

// complete returns given, plus the built-in module for each name in needed that is neither in given nor installed in
// the cluster.
func (r *remote) complete(ctx context.Context, given []workload.Module, needed []string) ([]workload.Module, error) {
	if len(needed) == 0 {
		return given, nil
	}
	there, err := r.canisters(ctx)
	if err != nil {
		return nil, err
	}
	missing := slices.DeleteFunc(slices.Clone(needed), func(name string) bool {
		return slices.ContainsFunc(there, func(c node.CanisterReport) bool { return c.Name == name })
	})
	modules, err := workload.CompleteModules(given, missing)
	if err != nil {
		return nil, fmt.Errorf("the cluster has no such canister, and %w", err)
	}
	return modules, nil
}

// Equipment is the tracker and optimisation level that the replicas actually use, after resolving automatic choices. ""
// means unknown.
type Equipment struct {
	Tracker, OptLevel string
}

// equipment asks one replica for its tracker and optimisation level. All replicas run the same program on the same
// machine.
func (r *remote) equipment(ctx context.Context) Equipment {
	status, err := r.client.Status(ctx, r.addresses[0])
	if err != nil {
		return Equipment{}
	}
	return Equipment{Tracker: status.Tracker, OptLevel: status.OptLevel}
}

// connect opens a session for one of the driver's clients. The client's number selects the replica that it tries first.
func (r *remote) connect(ctx context.Context, number int) (Caller, error) {
	client, err := r.clientOf(number)
	if err != nil {
		return nil, err
	}
	session, err := client.OpenSession(ctx)
	if err != nil {
		return nil, err
	}
	return &remoteCaller{client: client, session: session, modules: r.modules, record: r.record, monitor: r.monitor,
		number: uint32(number)}, nil
}

func (r *remote) clientOf(number int) (*node.Client, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.clients[number]; c != nil {
		return c, nil
	}
	first := number % len(r.addresses)
	c, err := node.NewClient(node.ClientConfig{
		Addresses: slices.Concat(r.addresses[first:], r.addresses[:first]), Timeout: tryTimeout,
	})
	if err == nil {
		r.clients[number] = c
	}
	return c, err
}

// remoteReplica implements Replica through a client port.
type remoteReplica struct {
	client  *node.Client
	address string
}

// Report asks for the replica's status.
func (r *remoteReplica) Report(ctx context.Context) (ReplicaReport, error) {
	s, err := r.client.Status(ctx, r.address)
	if err != nil {
		return ReplicaReport{}, err
	}
	root, err := parseRoot(s.Root)
	if err != nil {
		return ReplicaReport{}, err
	}
	report := ReplicaReport{
		Incarnation: s.Started.Format(time.RFC3339Nano) + " " + strconv.Itoa(s.Restarts),
		Role:        s.Role, Term: s.Term, Round: fsm.RoundNumber(s.Round), Root: Root(root), RootsBegan: fsm.RoundNumber(s.RootsBegan),
		Checkpoint: fsm.RoundNumber(s.Checkpoints.Round), CheckpointEvery: s.Checkpoints.Every, CheckpointFailure: s.Checkpoints.Failure,
		Joining: s.Joining, PID: s.PID,
	}
	if s.State == node.StateDiverged || s.State == node.StateFailed {
		report.Stopped, report.Diverged = s.Reason, s.State == node.StateDiverged
	}
	return report, nil
}

// Roots asks for the roots of the replica's rounds.
func (r *remoteReplica) Roots(ctx context.Context, from fsm.RoundNumber, limit int) ([]fsm.Attestation, error) {
	report, err := r.client.Roots(ctx, r.address, uint64(from), limit)
	if err != nil {
		return nil, err
	}
	var roots []fsm.Attestation
	for _, line := range report.Roots {
		root, err := parseRoot(line.Root)
		if err != nil {
			return nil, err
		}
		if line.Round > 0 {
			roots = append(roots, fsm.Attestation{Round: fsm.RoundNumber(line.Round), Root: root})
		}
	}
	return roots, nil
}

// parseRoot parses a root. A replica that has no root yet reports "".
func parseRoot(text string) (pagetrie.Hash, error) {
	if text == "" {
		return pagetrie.Hash{}, nil
	}
	return pagetrie.ParseHash(text)
}

// Counters requests the counters of the replica's process.
func (r *remoteReplica) Counters(ctx context.Context) (ReplicaCounters, error) {
	s, err := r.client.Status(ctx, r.address)
	return ReplicaCounters{
		Process: s.Started.Format(time.RFC3339Nano), Checkpoints: s.CheckpointsTaken, Installs: s.Installed, Failed: s.Checkpoints.Failed,
	}, err
}
