package clustertest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
)

const (
	// realElection is shorter than a node's default, so that a cluster starts and fails over quickly.
	realElection = 300 * time.Millisecond
	// attemptTimeout bounds one attempt of a call.
	attemptTimeout = 30 * time.Second
)

// nodes are the replicas of a Cluster. They implement sim.TestCluster.
type nodes struct {
	dir, moduleCache string
	observer         *observer
	peers            []node.Peer
	ports            []*node.Reservation

	// mu serializes starts and stops.
	mu     sync.Mutex
	closed bool
	live   [replicas]atomic.Pointer[node.Node]
	reads  readCheck
}

func newNodes(dir string, o *observer) (*nodes, error) {
	ns := &nodes{dir: dir, moduleCache: filepath.Join(dir, layout.ModulesDir), observer: o}
	for range 2 * replicas {
		port, err := node.Reserve()
		if err != nil {
			ns.close()
			return nil, err
		}
		ns.ports = append(ns.ports, port)
	}
	for i := range replicas {
		ns.peers = append(ns.peers,
			node.Peer{ID: replicaID(i + 1), Raft: ns.ports[2*i].Addr, HTTP: ns.ports[2*i+1].Addr})
	}
	return ns, nil
}

func (ns *nodes) httpAddrs() (addrs []string) {
	for _, p := range ns.peers {
		addrs = append(addrs, p.HTTP)
	}
	return addrs
}

// running returns a replica's node, or nil if it is stopped.
func (ns *nodes) running(replica int) *node.Node { return ns.live[replica-1].Load() }

func (ns *nodes) start(replica int) error {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if ns.closed {
		return errors.New("the test has ended")
	} else if ns.running(replica) != nil {
		return nil
	}
	id := ns.peers[replica-1].ID
	n, err := node.Start(node.Config{
		ID: id, ClusterID: "clustertest", DataDir: filepath.Join(ns.dir, id), Peers: ns.peers,
		ModuleCache: ns.moduleCache, ElectionTimeout: realElection, Periodic: true,
		Wrap: node.Wrap{Machine: func(m node.Machine) node.Machine { return &observed{m, ns.observer, replica} }},
	})
	ns.live[replica-1].Store(n)
	return err
}

// stop stops a replica. It also returns the reason why the replica has diverged or failed.
func (ns *nodes) stop(replica int) error {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n := ns.live[replica-1].Swap(nil); n != nil {
		return errors.Join(n.Err(), n.Stop())
	}
	return nil
}

// close releases the ports.
func (ns *nodes) close() {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.closed = true
	for _, port := range ns.ports {
		_ = port.Close() // nothing was written
	}
}

// receiver returns the node that receives a call.
func (ns *nodes) receiver(r sim.CallRoute) (*node.Node, error) {
	if r.Replica != 0 {
		if n := ns.running(r.Replica); n != nil {
			return n, nil
		}
		return nil, fmt.Errorf("%w: replica %d is stopped", ErrRefused, r.Replica)
	}
	for i := range uint64(replicas) {
		if n := ns.live[(r.Seed%replicas+i)%replicas].Load(); n != nil {
			return n, nil
		}
	}
	return nil, fmt.Errorf("%w: all replicas are stopped", ErrRefused)
}

type nodeCall func(context.Context, *node.Node) (node.Answer, error)

// onLeader makes a call on the leader that the route's replica knows.
func (ns *nodes) onLeader(r sim.CallRoute, call nodeCall) (node.Answer, error) {
	n, err := ns.receiver(r)
	if err != nil {
		return node.Answer{}, err
	}
	status := n.Status()
	r.Replica = 1 + slices.IndexFunc(ns.peers, func(p node.Peer) bool { return p.ID == status.Leader })
	if r.Replica == 0 {
		return node.Answer{}, fmt.Errorf("%w: %s is %s and knows no leader", ErrRefused, status.Node, status.State)
	}
	if n, err = ns.receiver(r); err != nil {
		return node.Answer{}, err
	}
	ctx, cancel := context.WithTimeout(ns.observer.run.ctx, attemptTimeout)
	defer cancel()
	a, err := call(ctx, n)
	if err != nil && node.OutcomeOf(err) == node.OutcomeRefused {
		err = fmt.Errorf("%w: %v", ErrRefused, err)
	}
	return a, err
}

func (ns *nodes) Send(r sim.CallRoute, m fsm.Message) (node.Answer, error) {
	a, err := ns.onLeader(r, func(ctx context.Context, n *node.Node) (node.Answer, error) { return n.Submit(ctx, m) })
	if err == nil {
		ns.reads.completed(a.Round)
	}
	return a, err
}

func (ns *nodes) Query(r sim.CallRoute, q fsm.Query) (node.Answer, error) {
	ns.noteLeaderRound()
	a, err := ns.reads.judge(q, func() (node.Answer, error) {
		return ns.onLeader(r, func(ctx context.Context, n *node.Node) (node.Answer, error) { return n.Query(ctx, q) })
	})
	if errors.Is(err, errStaleRead) {
		ns.observer.run.fail(&failure{Text: err.Error()})
	}
	return a, err
}

// noteLeaderRound accounts for the writes that were acknowledged over HTTP. A follower's rounds prove nothing: it may
// apply a round before the leader does.
func (ns *nodes) noteLeaderRound() {
	for replica := 1; replica <= replicas; replica++ {
		n := ns.running(replica)
		if n == nil {
			continue
		}
		before := n.Status()
		if before.Leader != before.Node {
			continue
		}
		if after := n.Status(); after.Leader == after.Node && after.Term == before.Term { // a status is not atomic
			ns.reads.completed(fsm.RoundNumber(before.Round))
		}
	}
}

func (ns *nodes) Stale(r sim.CallRoute, q fsm.Query) (node.Answer, error) {
	n, err := ns.receiver(r)
	if err != nil {
		return node.Answer{}, err
	}
	return n.QueryStale(q)
}

func (ns *nodes) Fault(string) (end func(), err error) {
	return nil, errors.New("only Run injects faults: use the Cluster's Stop and Restart")
}

func (ns *nodes) Leader() (leader int) {
	var term uint64
	for replica := 1; replica <= replicas; replica++ {
		if n := ns.running(replica); n != nil {
			if s := n.Status(); s.Leader == s.Node && s.Term > term {
				leader, term = replica, s.Term
			}
		}
	}
	return leader
}
