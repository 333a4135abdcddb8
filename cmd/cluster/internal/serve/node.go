package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

// NodeOptions are the flags of `cluster node`.
type NodeOptions struct {
	id, clusterID, data   string
	certs, tokens         string
	raft, http            string
	peers, allowHosts     []string
	moduleCache           string
	tracker, optLevel     string
	checkpointEvery       uint64
	checkpointMiB         int64
	checkpointByBytes     bool
	trailingLogs          uint64
	workers               int
	logStore              string
	logLevel              string
	expose, stopWithStdin bool
	tellParent            bool
}

func NewNodeCommand() *cobra.Command {
	var o NodeOptions
	c := &cobra.Command{
		Use:     "node --id ID --cluster-id NAME --data DIR --raft HOST:PORT --http HOST:PORT [--peer ID=RAFT,HTTP]…",
		Short:   "Run one replica with explicit addresses, so that a cluster can span machines",
		GroupID: cli.GroupRun,
		Long: `Runs one replica until it is told to end (SIGINT or SIGTERM). Every replica of a cluster is given the same members:
itself by --raft and --http, every other by --peer.

--certs puts TLS on both ports, and --tokens makes clients show a token: see cluster certs. A client port that other machines can reach
needs both, or --expose for an open port. Such a Raft port starts without TLS, with a warning.

The client port refuses
what web pages of other sites send, and requests by a name that could be such a page's: clients use an IP address, localhost, a host of
--http or --peer, or a name that --allow-host gives.

Exit codes: 0 stopped, 1 the replica diverged or failed its memory audit, 2 the disk or another part of the world
failed, 3 it could not start.`,
		Example: `  cluster node --id n1 --cluster-id demo --data ./n1 --raft 127.0.0.1:7001 --http 127.0.0.1:8001 \
    --peer n2=127.0.0.1:7002,127.0.0.1:8002 --peer n3=127.0.0.1:7003,127.0.0.1:8003`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := cli.MissingFlags(c, "id", "cluster-id", "data", "raft", "http"); err != nil {
				return err
			}
			config, err := o.Config(c.ErrOrStderr())
			if err != nil {
				return cli.UsageError(c, err)
			}
			lifeline := io.Reader(nil)
			if o.stopWithStdin {
				lifeline = c.InOrStdin()
			}
			told := io.Writer(nil)
			if o.tellParent {
				told = os.NewFile(3, "events")
			}
			return RunNode(c.Context(), config, lifeline, told)
		},
	}
	o.Register(c)
	return c
}

// Register gives a command the flags of a replica.
func (o *NodeOptions) Register(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&o.id, "id", "", "name of this replica")
	f.StringVar(&o.clusterID, "cluster-id", "", "name of the cluster, the same on every replica")
	f.StringVar(&o.data, "data", "", "folder for this replica's data; made if missing, continued otherwise")
	f.StringVar(&o.raft, "raft", "", "host:port of this replica for the others")
	f.StringVar(&o.http, "http", "", "host:port of this replica's client port")
	f.StringArrayVar(&o.peers, "peer", nil, "another replica, as ID=RAFTHOST:PORT,HTTPHOST:PORT; once for each")
	f.StringVar(&o.certs, "certs", "", "this replica's folder from cluster certs: TLS on both ports")
	f.StringVar(&o.tokens, "tokens", "", "the list of tokens in that folder: clients need a token")
	f.StringArrayVar(&o.allowHosts, "allow-host", nil, "a name by which clients call this replica, without a port; once for each")
	f.StringVar(&o.tracker, "tracker", string(memstore.TrackerAuto), "how changed pages are found: "+cli.Trackers())
	f.Uint64Var(&o.checkpointEvery, "checkpoint-every", 0, "rounds between two checkpoints (0: the node's default)")
	f.Int64Var(&o.checkpointMiB, "checkpoint-mib", 0, "MiB that a checkpoint may have which a leader sends (0: 65536)")
	f.BoolVar(&o.checkpointByBytes, "checkpoint-by-bytes", false,
		"with --checkpoint-every: still take a checkpoint early when the log outgrows the state and 32 MiB")
	f.Uint64Var(&o.trailingLogs, "trailing-logs", 0, "log entries kept behind a checkpoint; who lags more is sent the checkpoint (0: the node's default)")
	f.StringVar(&o.logStore, "log-store", "bolt",
		"store of a new Raft log: bolt for raft-boltdb, or wal; an existing log keeps its store")
	f.StringVar(&o.optLevel, "opt-level", "", "optimisation of the WebAssembly compiler: "+cli.OptLevels())
	f.StringVar(&o.moduleCache, "module-cache", "", "`folder` of compiled modules, which replicas of one machine may share; nobody else may write to it (default: in --data)")
	f.IntVar(&o.workers, "workers", 0, "canisters of a round that run at the same time (0: one a processor)")
	f.StringVar(&o.logLevel, "log-level", "info", "debug, info, warn or error; the log goes to standard error")
	f.BoolVar(&o.expose, "expose", false, "allow a client port that other machines can reach without TLS or tokens")
	f.BoolVar(&o.stopWithStdin, "stop-with-stdin", false, "stop when standard input ends")
	f.BoolVar(&o.tellParent, "tell-parent", false, "write what the replica does to descriptor 3, as a history")
	_ = f.MarkHidden("tell-parent") // of cluster run; it is there
}

// Config makes a node's configuration of the flags.
func (o *NodeOptions) Config(log io.Writer) (node.Config, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.logLevel)); err != nil {
		return node.Config{}, fmt.Errorf("--log-level %q: use debug, info, warn or error", o.logLevel)
	}
	if err := checkLoopback(o.http, o.expose || o.certs != "" && o.tokens != ""); err != nil {
		return node.Config{}, err
	}
	peers := []node.Peer{{ID: o.id, Raft: o.raft, HTTP: o.http}}
	for _, text := range o.peers {
		p, err := cli.ParsePeer(text)
		if err != nil {
			return node.Config{}, err
		}
		peers = append(peers, p)
	}
	config := node.Config{
		ID: o.id, ClusterID: o.clusterID, DataDir: o.data, LogStore: o.logStore, Peers: peers, AllowHosts: o.allowHosts, CertsDir: o.certs, TokensFile: o.tokens,
		ModuleCache: o.moduleCache,
		Tracker:     memstore.Tracker(o.tracker), OptLevel: canister.OptLevel(o.optLevel), Workers: o.workers, CheckpointEvery: o.checkpointEvery,
		CheckpointBytes:   o.checkpointMiB << 20,
		CheckpointByBytes: o.checkpointByBytes,
		TrailingLogs:      o.trailingLogs,
		StopGrace:         time.Second,
		Logger:            slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: level})),
	}.WithDefaults()
	return config, config.Validate()
}

// checkLoopback refuses to serve clients of other machines unless that is allowed.
func checkLoopback(address string, expose bool) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("--http %q must be host:port", address)
	}
	ip := net.ParseIP(host)
	if expose || host == "localhost" || ip != nil && ip.IsLoopback() {
		return nil
	}
	return fmt.Errorf("--http %s is not on loopback, and whoever reaches it can change the state: "+
		"use 127.0.0.1, protect it with both --certs and --tokens (see cluster certs), or leave it open with --expose", address)
}

// RunNode runs a replica until it is told to end. One that has diverged or failed stays, to answer /v1/status. If lifeline
// is not nil, its end is another way to be told. told takes what the replica does; nil for nobody.
func RunNode(parent context.Context, config node.Config, lifeline io.Reader, told io.Writer) error {
	// Not SIGPIPE: whoever asks for it is sent it for every connection that a peer breaks while it is written to.
	ctx, forget := signal.NotifyContext(parent, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer forget()
	teller, err := newTeller(&config, told)
	if err != nil {
		return err
	}
	n, err := node.Start(config)
	if err != nil {
		return err
	}
	finish := func() {}
	if teller != nil {
		finish = teller.Follow(n)
	}
	ended := make(chan struct{})
	if lifeline != nil {
		go func() { // ends with the process at the latest
			_, _ = io.Copy(io.Discard, lifeline)
			close(ended)
		}()
	}
	select {
	case <-ended:
	case <-ctx.Done():
	}
	finish()
	reason := n.Err()
	stopErr := n.Stop()
	var diverged *fsm.DivergedError
	var unfinished *node.UnfinishedError
	switch {
	case errors.As(reason, &diverged), errors.As(reason, new(*fsm.AuditError)):
		return &cli.ExitError{Code: chaos.ExitDiverged, Err: reason}
	case reason == nil && errors.As(stopErr, &unfinished):
		config.Logger.Info("stopped", "unfinished", unfinished)
	case errors.Join(reason, stopErr) != nil:
		return &cli.ExitError{Code: chaos.ExitFailed, Err: errors.Join(reason, stopErr)}
	}
	return nil
}

// newTeller puts the layers of a teller into a node's configuration; nil if nobody wants to be told.
func newTeller(config *node.Config, told io.Writer) (*real.Teller, error) {
	if told == nil {
		return nil, nil
	}
	peers := slices.SortedFunc(slices.Values(config.Peers), func(a, b node.Peer) int { return strings.Compare(a.ID, b.ID) })
	number := 1 + slices.IndexFunc(peers, func(p node.Peer) bool { return p.ID == config.ID })
	teller, err := real.NewTeller(real.ReplicaConfig{Number: number, Replicas: len(peers), Dir: config.DataDir, Peers: peers}, told)
	if err != nil {
		return nil, err
	}
	wrap := teller.Wrap()
	wrap.Tracking = config.Wrap.Tracking
	config.Wrap = wrap
	return teller, nil
}
