package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/access"
	"github.com/lockstep-raft/lockstep/internal/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/membership"
	"github.com/lockstep-raft/lockstep/node/internal/statesync"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// resources are the configuration and the live state that a node shares with each of its replicas.
type resources struct {
	cfg       Config
	logger    *slog.Logger
	metrics   *telemetry.Metrics
	transfers *statesync.History
	peers     *membership.PeerTable
	keys      *access.Keys         // nil without TLS
	logBuffer *telemetry.LogBuffer // nil without a client port
}

// loadMembers replaces the configured peers with the stored roster, if there is one.
func (res *resources) loadMembers(marker raftguard.Marker) error {
	if err := res.peers.Load(marker); err != nil {
		return &DataDirError{Dir: res.cfg.DataDir, Reason: fmt.Sprintf("has a damaged roster in %s (%v): restore that file or start with an empty folder", datadir.MetaFile, err)}
	}
	return nil
}

// Node is one running replica of a cluster with its client port.
type Node struct {
	*resources
	env     Ground
	started time.Time

	// These are nil in a node that stands on no data folder.
	dir    *datadir.Dir
	socket *os.File // the Raft port, listening as long as the node lives
	server *httpapi.Server
	// openPort warns of a Raft port without TLS; "" if there is no need.
	openPort string

	quit       chan struct{}
	supervisor sync.WaitGroup
	done       chan struct{}
	stopOnce   sync.Once
	stopErr    error // of closing the replica, then of Stop

	// mu guards the fields below.
	mu          sync.Mutex
	state       State
	reason      error
	replica     *replica
	ended       *replica // that diverged or failed; closed but for its machine, which is kept for status and roots
	restarts    int
	quarantined string       // where a log that could not be used is kept, and why
	extent      FolderReport // how far the folder of a replica that has ended goes
}

// Start opens the data folder, joins the cluster and serves the client port. It returns when the node runs; a leader may not
// be known yet. Errors name the field, folder or port at fault.
func Start(cfg Config) (*Node, error) {
	cfg = cfg.WithDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("configuration of node %q: %w", cfg.ID, err)
	}
	logs := telemetry.NewLogBuffer()
	cfg.Logger = logs.Tee(cfg.Logger)
	n := newNode(cfg)
	n.logBuffer = logs
	logTracker(cfg.Tracker, n.logger)
	started, err := n.start(n.loadKeys, n.openDir, n.listen)
	if err == nil {
		n.logger.Info("started", "program", programVersion(), "clients", n.HTTPAddr(), "raft", n.peers.Self().Raft, "data", cfg.DataDir,
			"tls", cfg.CertsDir != "", "tokens", cfg.TokensFile != "")
	}
	return started, err
}

// StartOn starts a node on another ground than a data folder and TCP. It has no client port: Submit, Query and QueryStale take
// its place. Of the configuration, DataDir and all addresses mean nothing.
func StartOn(cfg Config, ground Ground) (*Node, error) {
	cfg = cfg.WithDefaults()
	errs := problems{}
	if cfg.validateReplica(&errs); len(errs) > 0 {
		return nil, fmt.Errorf("configuration of node %q: %w", cfg.ID, errors.Join(errs...))
	}
	n := newNode(cfg)
	n.env = ground
	return n.start()
}

func newNode(cfg Config) *Node {
	logger := cfg.Logger.With("node", cfg.ID)
	m := telemetry.NewMetrics(cfg.ID, logger)
	return &Node{
		resources: &resources{cfg: cfg, logger: logger, metrics: m, transfers: statesync.NewHistory(logger, m), peers: cfg.initialPeers()},
		started:   time.Now(), quit: make(chan struct{}), done: make(chan struct{}), state: StateStarting,
	}
}

// start takes the steps before the replica is opened, opens it and goes on beside the caller.
func (n *Node) start(steps ...func() error) (*Node, error) {
	for _, step := range append(steps, n.openFirst) {
		if err := step(); err != nil {
			return nil, fmt.Errorf("start node %s: %w", n.cfg.ID, errors.Join(err, n.release()))
		}
	}
	n.supervisor.Go(n.supervise)
	return n, nil
}

func (n *Node) openDir() (err error) {
	n.dir, err = datadir.Open(n.cfg.DataDir, datadir.Meta{Format: datadir.Format, Cluster: n.cfg.ClusterID, Node: n.cfg.ID})
	if err == nil {
		n.cfg.DataDir = n.dir.Path
		err = n.loadMembers(n.dir) // also for a node whose replica does not open
	}
	return err
}

// listen takes both ports, so that one in use is known before anything else happens.
func (n *Node) listen() error {
	listener, err := net.Listen("tcp", n.cfg.RaftAddr)
	if err != nil {
		return fmt.Errorf("listen on the Raft port: %w", err)
	}
	n.warnOfOpenPort(listener.Addr())
	// Each replica of this node gets a descriptor of its own for the port, so that it stays ours in between.
	n.socket, err = listener.(*net.TCPListener).File()
	if err := errors.Join(err, listener.Close()); err != nil {
		return fmt.Errorf("listen on the Raft port: %w", err)
	}
	n.server, err = httpapi.Listen(n.serverConfig(), apiBackend{n})
	if err != nil {
		return fmt.Errorf("listen on the client port: %w", err)
	}
	n.metrics.Registry.MustRegister(gauges{n})
	n.server.Start()
	n.env = &diskEnvironment{resources: n.resources, dir: n.dir, socket: n.socket}
	return nil
}

// openFirst opens the replica, unless an earlier divergence has not been dealt with.
func (n *Node) openFirst() error {
	if found, err := n.env.FindEvidence(); err != nil || found != nil {
		if err == nil {
			n.logger.Error("this folder's replica has diverged before and is not started", "round", found.Round, "err", found)
			n.setState(StateDiverged, found)
			n.recordExtent()
			err = n.closeSocket()
		}
		return err
	}
	r, err := openOrQuarantine(n.resources, n.env, nil)
	if err != nil {
		return err
	}
	n.run(r)
	return nil
}

// run makes a replica the node's.
func (n *Node) run(r *replica) {
	n.mu.Lock()
	n.replica = r
	if r.quarantined != "" {
		n.quarantined = r.quarantined
	}
	n.mu.Unlock()
	n.setState(StateRunning, nil)
}

func (n *Node) setState(s State, reason error) {
	n.mu.Lock()
	n.state, n.reason = s, hostlimit.Explain(reason)
	n.mu.Unlock()
	n.metrics.SetState(n.peers.VisibleState(s))
}

// current gives the replica, nil when none runs.
func (n *Node) current() *replica {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.replica
}

// machine gives the state machine that can be asked for its status and roots, nil when there is none.
func (n *Node) machine() *countedMachine {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.replica != nil {
		return n.replica.machine
	}
	if n.ended != nil {
		return n.ended.machine
	}
	return nil
}

// serving gives the replica to serve with, or why there is none.
func (n *Node) serving() (*replica, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == StateRunning {
		if err := n.peers.Removal(); err != nil {
			return nil, fmt.Errorf("node %s is %s: %w", n.cfg.ID, StateRemoved, err)
		}
		return n.replica, nil
	}
	if n.reason == nil {
		return nil, fmt.Errorf("node %s is %s", n.cfg.ID, n.state)
	}
	return nil, fmt.Errorf("node %s is %s: %w", n.cfg.ID, n.state, n.reason)
}

// Stop ends the node: calls that wait are told, files and ports are closed, and no goroutine is left. It takes no checkpoint.
// Later calls return what the first returned.
func (n *Node) Stop() error {
	n.stopOnce.Do(func() {
		n.logger.Info("stopping")
		close(n.quit)
		n.supervisor.Wait()
		n.stopErr = errors.Join(n.stopErr, n.release())
	})
	return n.stopErr
}

// release gives back what Start took. The replica is closed already.
func (n *Node) release() error {
	var errs []error
	if n.server != nil {
		errs = append(errs, n.server.Close())
	}
	if n.ended != nil {
		errs = append(errs, n.ended.closeMachine())
	}
	errs = append(errs, n.closeSocket())
	if n.dir != nil {
		errs = append(errs, n.dir.Close())
	}
	return errors.Join(errs...)
}

// closeSocket gives up the Raft port, so that the other nodes are refused at once.
func (n *Node) closeSocket() error {
	if n.socket == nil {
		return nil
	}
	err := n.socket.Close()
	n.socket = nil
	return err
}

// Done is closed when the replica has ended for good: stopped, diverged or failed. After the last two the client port still
// answers /v1/status until Stop.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err says why the replica has ended: a *fsm.DivergedError, a *raftguard.StorageError or another failure; nil while it runs or after a
// mere Stop.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == StateDiverged || n.state == StateFailed {
		return n.reason
	}
	return nil
}

// HTTPAddr is the address on which the client port listens. The node must have one.
func (n *Node) HTTPAddr() string { return n.server.Addr() }
