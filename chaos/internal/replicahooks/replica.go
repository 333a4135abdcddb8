package replicahooks

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/knobs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/watchcheck"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/access"
)

// ReplicaConfig configures a replica's process, which receives it as JSON in its last argument.
type ReplicaConfig struct {
	// Number identifies the replica, from 1 to Replicas.
	Number   int
	Replicas int
	Cluster  string
	Dir      string
	// ModuleCache is as in node.Config.
	ModuleCache string
	// AllowOutcalls is passed to node.Config.AllowOutcalls. OutcallFile, if not empty, names a file whose contents
	// become node.Config.OutcallAnswers.
	AllowOutcalls []string
	OutcallFile   string
	// Rounds, if not empty, is the folder for a story.RoundWriter.
	Rounds string `json:",omitempty"`
	// WatchUpgrades makes the leader judge upgrades with a sender.UpgradeWatch. Private keeps data out of its warnings.
	WatchUpgrades bool `json:",omitempty"`
	Private       bool `json:",omitempty"`
	// Periodic is as in node.Config.
	Periodic bool `json:",omitempty"`
	// Certs, if not empty, is the folder that IssueCerts has filled. The Raft port and the client port then require
	// TLS.
	Certs string
	// Peers lists all replicas. Proxies maps a peer's Raft address to the address of the proxy that this replica dials
	// instead.
	Peers    []node.Peer
	Proxies  map[string]string
	Options  plan.Options
	Election time.Duration
	// Timeout is the peer timeout. RequestTimeout is that of client requests; 0 means half of Timeout.
	Timeout, RequestTimeout time.Duration
}

// Exit codes of a replica's process.
const (
	ExitStopped  = 0
	ExitDiverged = 1
	ExitFailed   = 2
	ExitUnusable = 3
)

// ReplicaName returns the node ID for a replica number.
func ReplicaName(number int) string { return fmt.Sprintf("n%d", number) }

// Serve runs a node, configured by a ReplicaConfig in JSON, and returns the process's exit code. It reads fault
// commands (see storefaults.go) from the reader, and writes a history to events. It stops at the end of that input, or
// when the node stops.
func Serve(config string, in io.Reader, events, log io.Writer) int {
	if err := serve(config, in, events, log); err != nil {
		fmt.Fprintf(log, "error: %v\n", err)
		if code, ok := errors.AsType[exitCode](err); ok {
			return int(code)
		}
		return ExitUnusable
	}
	return ExitStopped
}

// exitCode is an error with a process exit code.
type exitCode int

func (c exitCode) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

func serve(config string, in io.Reader, events, log io.Writer) error {
	var c ReplicaConfig
	if err := json.Unmarshal([]byte(config), &c); err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	if c.Options.Procs > 0 {
		runtime.GOMAXPROCS(c.Options.Procs)
	}
	if files := c.Options.Files; files > 0 {
		if _, err := setLimit(syscall.RLIMIT_NOFILE, uint64(files)); err != nil {
			return fmt.Errorf("files=%d: %w", files, err)
		}
	}
	t, err := New(c, events)
	if err != nil {
		return err
	}
	wrap := t.Wrap()
	wrap.Machine = func(under node.Machine) node.Machine { return t.journal.wrapMachine(t.faults.gated(under)) }
	cfg := c.node(descriptorWatch{log, t.faults}, wrap)
	if cfg.AllowOutcalls = c.AllowOutcalls; c.OutcallFile != "" {
		if cfg.OutcallAnswers, err = os.ReadFile(c.OutcallFile); err != nil {
			return err
		}
	}
	if c.Certs != "" {
		cfg.CertsDir = filepath.Join(c.Certs, cfg.ID)
		cfg.TokensFile = filepath.Join(cfg.CertsDir, access.TokensFile)
	}
	n, err := node.Start(cfg)
	if err != nil {
		return err
	}
	t.faults.transfer = func(to string) error { return transfer(n.Raft(), to) }
	over := make(chan struct{})
	go func() { // ends with the process at the latest
		t.faults.listen(in)
		close(over)
	}()
	n.ObserveWatches(&watchcheck.Judge{Report: func(r history.WatchReport) { t.out.emit(r.Event()) }})
	finish := t.Follow(n)
	select {
	case <-over:
	case <-n.Done():
	}
	finish()
	return ending(n)
}

// transfer transfers leadership to the named replica, or to any replica if the name is empty.
func transfer(r *raft.Raft, to string) error {
	if r == nil {
		return errors.New("the cluster is bootstrapping: there is no leader yet")
	}
	if to == "" {
		return r.LeadershipTransfer().Error()
	}
	members := r.GetConfiguration()
	if err := members.Error(); err != nil {
		return err
	}
	for _, s := range members.Configuration().Servers {
		if string(s.ID) == to {
			return r.LeadershipTransferToServer(s.ID, s.Address).Error()
		}
	}
	return fmt.Errorf("replica %s is not a member", to)
}

// node returns the node's configuration.
func (c *ReplicaConfig) node(log io.Writer, w node.Wrap) node.Config {
	o := c.Options
	return knobs.Node(o, plan.Real, node.Config{
		ID: ReplicaName(c.Number), ClusterID: c.Cluster, DataDir: c.Dir, ModuleCache: c.ModuleCache, Peers: c.Peers,
		Tracker: memstore.Tracker(o.Tracker), OptLevel: canister.OptLevel(o.Opt), Workers: o.Workers,
		CheckpointEvery: uint64(o.Checkpoint), CheckpointsKept: o.Kept, TrailingLogs: uint64(o.Trailing),
		RoundMessages: o.Messages, RoundBytes: o.Bytes, RoundsInFlight: o.Inflight, AppendEntries: o.Append,
		LogStore: o.Store, Periodic: c.Periodic,
		ElectionTimeout: c.Election, PeerTimeout: c.Timeout, RequestTimeout: cmp.Or(c.RequestTimeout, c.Timeout/2),
		Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelInfo})),
		Wrap:   w,
	})
}

// ending stops the node and returns its failure, if any, wrapped with the exit code.
func ending(n *node.Node) error {
	reason := n.Err()
	stopErr := n.Stop()
	var diverged *fsm.DivergedError
	switch {
	case errors.As(reason, &diverged), errors.As(reason, new(*fsm.AuditError)):
		return fmt.Errorf("%w: %w", reason, exitCode(ExitDiverged))
	case errors.Join(reason, stopErr) != nil:
		return fmt.Errorf("%w: %w", errors.Join(reason, stopErr), exitCode(ExitFailed))
	}
	return nil
}

// emitter writes events to the parent without buffering.
type emitter struct {
	recorder *history.Recorder
	node     uint8
}

func newEmitter(to io.Writer, c ReplicaConfig) (*emitter, error) {
	r, err := history.NewRecorder(history.RecorderConfig{Out: to, MaxEvents: math.MaxInt,
		Header: history.Header{Format: 1, Replicas: c.Replicas, Layer: "real"}}) // which every release reads
	if err != nil {
		return nil, err
	}
	return &emitter{recorder: r, node: uint8(c.Number)}, r.Flush()
}

// emit sends an event. A closed pipe is ignored: the parent has exited, so this process is about to exit too.
func (e *emitter) emit(v history.Event) {
	v.Node = e.node
	e.recorder.Add(v)
	if err := e.recorder.Flush(); err != nil && !errors.Is(err, os.ErrClosed) && !errors.Is(err, syscall.EPIPE) {
		panic(fmt.Sprintf("chaos/real: event %s of index %d, round %d cannot be reported: %v", v.Kind, v.Index,
			v.Round, err))
	}
}
