package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/crashloop"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/membership"
	"github.com/lockstep-raft/lockstep/node/internal/statesync"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/watch"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// resources are the configuration and the live state that a node shares with each of its replicas.
type resources struct {
	cfg       Config
	logger    *slog.Logger
	metrics   *telemetry.Metrics
	disk      *telemetry.DiskMonitor // sees no write in a node from StartOn
	transfers *statesync.History
	peers     *membership.PeerTable
	keys      *access.Keys         // nil without TLS
	logBuffer *telemetry.LogBuffer // nil without a client port
	// clientAddr is where the client port listens, or "".
	clientAddr string
	// crashLoop belongs to the newest replica. It is nil in a node from StartOn.
	crashLoop atomic.Pointer[crashloop.Monitor]
	// watchObserver is nil unless a test has called ObserveWatches.
	watchObserver atomic.Pointer[watch.Observer]
}

// loadMembers replaces the configured peers with the stored membership, if there is one.
func (res *resources) loadMembers(marker raftguard.Marker) error {
	if err := res.peers.Load(marker); err != nil {
		return &DataDirError{
			Dir: res.cfg.DataDir, Reason: fmt.Sprintf("has a corrupt membership in %s (%v): "+
				"restore that file or start with an empty folder", datadir.MetaFile, err),
		}
	}
	return nil
}

// Node is one running member of a cluster. Its methods are safe for concurrent use.
type Node struct {
	*resources
	env     Ground
	started time.Time

	// These are nil in a node from StartOn.
	dir    *datadir.Dir
	socket *os.File // the Raft port, listening as long as the node lives
	server *httpapi.Server
	// openPort is the warning about a Raft port without TLS, or "".
	openPort string

	quit       chan struct{}
	supervisor sync.WaitGroup
	done       chan struct{}
	stopOnce   sync.Once
	stopErr    error // the error from closing the replica; later, Stop's result

	// mu guards the fields below.
	mu      sync.Mutex
	state   State
	reason  error
	replica *replica
	// ended is the replica that diverged or failed, or nil. Only its state machine stays open, to serve status and
	// roots.
	ended       *replica
	restarts    int
	quarantined string       // where this process has quarantined a log, and why; "" if it has not
	corruption  string       // see StatusReport.Corruption
	extent      FolderReport // how far the log on disk is readable; set once the replica has diverged or failed
}

// Start opens the data directory, listens on both ports and starts the replica. It does not wait for a leader.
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
		n.logger.Info("started", "program", programVersion(), "clients", n.HTTPAddr(), "raft", n.peers.Self().Raft,
			"data", cfg.DataDir,
			"tls", cfg.CertsDir != "", "tokens", cfg.TokensFile != "")
	}
	return started, err
}

// StartOn starts a node in a custom environment. The node has no client port: use Submit, Query and QueryStale.
// It does not listen on the addresses in cfg or keep its data in DataDir, though status and error texts still name
// them.
func StartOn(cfg Config, env Ground) (*Node, error) {
	cfg = cfg.WithDefaults()
	errs := problems{}
	if cfg.validateReplica(&errs); len(errs) > 0 {
		return nil, fmt.Errorf("configuration of node %q: %w", cfg.ID, errors.Join(errs...))
	}
	n := newNode(cfg)
	n.env = env
	return n.start()
}

func newNode(cfg Config) *Node {
	logger := cfg.Logger.With("node", cfg.ID)
	m := telemetry.NewMetrics(cfg.ID, logger)
	return &Node{
		resources: &resources{
			cfg: cfg, logger: logger, metrics: m, transfers: statesync.NewHistory(logger, m), peers: cfg.initialPeers(),
			disk: telemetry.NewDiskMonitor(logger, m),
		},
		started: time.Now(), quit: make(chan struct{}), done: make(chan struct{}), state: StateStarting,
	}
}

// start runs the setup steps, opens the replica and starts the supervisor.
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
	n.dir, err = datadir.Open(n.cfg.DataDir, datadir.Meta{
		Format: datadir.Format, Cluster: n.cfg.ClusterID, Node: n.cfg.ID,
	})
	if err == nil {
		n.cfg.DataDir = n.dir.Path
		if err := n.dir.MakePrivate(); err != nil {
			n.logger.Warn("files of another owner in the data folder stay open to other users", "err", err)
		}
		err = n.loadMembers(n.dir) // also for a node whose replica does not open
	}
	if err == nil && n.peers.Alone() {
		n.reinstateCheckpoints()
	}
	return err
}

// reinstateCheckpoints runs once for each start, since the replica may quarantine the same checkpoints again.
func (n *Node) reinstateCheckpoints() {
	names, err := n.dir.ReinstateCheckpoints()
	if len(names) > 0 {
		n.logger.Warn("quarantined checkpoints are valid again, and will be used", "checkpoints", names)
	}
	if err != nil { // the replica reports what it then lacks
		n.logger.Warn("quarantined checkpoints could not be examined", "err", err)
	}
}

// listen binds both ports before the replica opens, so that a port in use is reported early.
func (n *Node) listen() (err error) {
	if n.cfg.Sockets == nil {
		if err := n.bindRaftPort(); err != nil {
			return fmt.Errorf("listen on the Raft port: %w", err)
		}
	}
	n.server, err = httpapi.Listen(n.serverConfig(), apiBackend{n})
	if err != nil {
		return fmt.Errorf("listen on the client port: %w", err)
	}
	n.clientAddr = n.server.Addr()
	n.metrics.Registry.MustRegister(gauges{n})
	n.server.Start()
	n.env = &diskEnvironment{resources: n.resources, dir: n.dir, socket: n.socket}
	return nil
}

// bindRaftPort sets n.socket. Each start of Raft duplicates that descriptor, so the port stays bound in between.
func (n *Node) bindRaftPort() error {
	listener, err := net.Listen("tcp", n.cfg.RaftAddr)
	if err != nil {
		return err
	}
	n.warnOfOpenPort(listener.Addr())
	n.socket, err = listener.(*net.TCPListener).File()
	return errors.Join(err, listener.Close())
}

// openFirst opens the replica, unless its directory holds evidence of an earlier divergence.
func (n *Node) openFirst() error {
	if found, err := n.env.FindEvidence(); err != nil || found != nil {
		if err == nil {
			n.logger.Error("this folder's replica has diverged before and is not started", "round", found.Round,
				"err", found)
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

// run makes r the current replica.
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

// current returns the open replica, or nil.
func (n *Node) current() *replica {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.replica
}

// machine returns the state machine of the current or the failed replica, or nil.
func (n *Node) machine() *fsmWrapper {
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

// serving returns the replica, or the reason why the node accepts no calls.
func (n *Node) serving() (*replica, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == StateRunning {
		if err := n.peers.Removal(); err != nil {
			return nil, fmt.Errorf("node %s is %s: %w", n.cfg.ID, StateRemoved, err)
		}

		// After a quarantine, the state would be older than answers that the replica has given.
		if committed := n.replica.guards.CommittedAtStart().Index; n.replica.raft.LastIndex() < committed {
			return nil, fmt.Errorf("node %s %w, and serves again once a leader has sent it those up to %d",
				n.cfg.ID, wire.ErrLostCommits, committed)
		}
		return n.replica, nil
	}
	if n.reason == nil {
		return nil, fmt.Errorf("node %s is %s", n.cfg.ID, n.state)
	}
	return nil, fmt.Errorf("node %s is %s: %w", n.cfg.ID, n.state, n.reason)
}

// Stop shuts the node down. It fails waiting calls, closes files and ports, and waits for the node's goroutines. It
// takes no checkpoint. Later calls return the same result.
func (n *Node) Stop() error {
	n.stopOnce.Do(func() {
		n.logger.Info("stopping")
		close(n.quit)
		n.supervisor.Wait()
		n.stopErr = errors.Join(n.stopErr, n.release())
	})
	return n.stopErr
}

// release closes the ports and the data directory. The replica must be closed.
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

// closeSocket closes the Raft port, so that peers fail fast.
func (n *Node) closeSocket() error {
	if n.socket == nil {
		return nil
	}
	err := n.socket.Close()
	n.socket = nil
	return err
}

// Done returns a channel that is closed when the node has stopped, diverged or failed. In the last two cases it still
// serves /v1/status until Stop.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err returns why the node diverged or failed, such as a *fsm.DivergedError or a *raftguard.StorageError. It returns
// nil while the node runs and after a normal Stop.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == StateDiverged || n.state == StateFailed {
		return n.reason
	}
	return nil
}

// HTTPAddr returns the address of the client port. It panics for a node from StartOn.
func (n *Node) HTTPAddr() string { return n.server.Addr() }
