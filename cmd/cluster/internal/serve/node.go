package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

// NodeOptions are the flags of `cluster node`.
type NodeOptions struct {
	id, clusterID, data   string
	certs, tokens         string
	raft, http            string
	peers, allowHosts     []string
	allowOrigins          []string
	outcalls              cli.Outcalls
	moduleCache           string
	tracker, optLevel     string
	checkpointEvery       uint64
	checkpointMiB         int64
	checkpointByBytes     bool
	trailingLogs          uint64
	mapState              mapStateFlag
	mapQuiet              time.Duration
	workers               int
	logStore              string
	logLevel              string
	expose, stopWithStdin bool
	noPeriodic            bool
	reportEvents          bool
	timeline              string
	proxies               map[string]string
}

func NewNodeCommand() *cobra.Command {
	var o NodeOptions
	c := &cobra.Command{
		Use:   "node --id ID --cluster-id NAME --data DIR --raft HOST:PORT --http HOST:PORT",
		Short: "Run one replica with explicit addresses, so that a cluster can span machines",
		Long: `Runs one replica until it receives SIGINT or SIGTERM. Give every replica the same membership: its
own addresses with --raft and --http, and each other replica with --peer. A replica that diverges or
fails keeps running, so that "cluster status" can show why.

--certs enables TLS on both ports, and --tokens requires a token from clients: see "cluster certs".
A Raft port that other machines can reach needs --certs, and such a client port needs both flags.
--expose leaves them unprotected instead.

The client port rejects unknown host names and, with one exception below, cross-origin browser
requests. Clients must use an IP address, localhost, or a host named in --http, --raft, --peer,
--allow-host or the replica's certificate.

Exit codes: 0 stopped, 1 the replica's root diverged or its live memory did not match its state, 2 a
disk or other system failure, 3 it could not start.`,
		Example: `  cluster node --id n1 --cluster-id demo --data ./n1 --raft 127.0.0.1:7001 --http 127.0.0.1:8001 \
    --peer n2=127.0.0.1:7002,127.0.0.1:8002 --peer n3=127.0.0.1:7003,127.0.0.1:8003`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: "" +
				`The Internet Computer's HTTP API accepts cross-origin requests from web pages that a canister
serves, and from the origins given with --allow-origin.`,
		},
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := cli.MissingFlags(c, "id", "cluster-id", "data", "raft", "http"); err != nil {
				return err
			}
			if err := o.outcalls.Open(c); err != nil {
				return cli.UsageError(c, err)
			}
			config, err := o.Config(c.ErrOrStderr())
			if err != nil {
				return cli.UsageError(c, err)
			}
			lifeline := io.Reader(nil)
			if o.stopWithStdin {
				lifeline = c.InOrStdin()
			}
			events := io.Writer(nil)
			if o.reportEvents {
				events = os.NewFile(3, "events")
			}
			return RunNode(c.Context(), config, lifeline, events)
		},
	}
	o.Register(c)
	return c
}

// Register adds the replica's flags to c.
func (o *NodeOptions) Register(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&o.id, "id", "", "name of this replica")
	f.StringVar(&o.clusterID, "cluster-id", "", "name of the cluster, the same on every replica")
	f.StringVar(&o.data, "data", "", "data directory of this replica; created if missing")
	f.StringVar(&o.raft, "raft", "", "host:port on which this replica serves its peers")
	f.StringVar(&o.http, "http", "", "host:port on which this replica serves clients")
	f.StringArrayVar(&o.peers, "peer", nil, "another replica, as ID=RAFTHOST:PORT,HTTPHOST:PORT (repeatable)")
	f.StringVar(&o.certs, "certs", "",
		"this replica's certificate directory, made by cluster certs; enables TLS on both ports")
	f.StringVar(&o.tokens, "tokens", "",
		"file that lists the valid access tokens, such as certs/n1/tokens; clients must then present one; needs "+
			"--certs")
	f.StringArrayVar(&o.allowHosts, "allow-host", nil,
		"host name, without a port, that clients may use for this replica (repeatable)")
	allowOriginFlag(f, &o.allowOrigins)
	o.outcalls.Register(c)
	f.BoolVar(&o.noPeriodic, "no-periodic", false, "do not call the methods under //lockstep:every while leading")
	f.StringVar(&o.tracker, "tracker", string(memstore.TrackerAuto),
		"mechanism that finds dirty pages (auto picks the fastest available): "+cli.Trackers())
	f.Uint64Var(&o.checkpointEvery, "checkpoint-every", 0,
		"rounds between checkpoints (0: 1024, and --checkpoint-by-bytes is turned on)")
	f.Int64Var(&o.checkpointMiB, "checkpoint-mib", 0, "largest checkpoint accepted from a leader, in MiB (0: 65536)")
	f.BoolVar(&o.checkpointByBytes, "checkpoint-by-bytes", false,
		"also take a checkpoint when the Raft log has grown by the size of the last checkpoint, or by 32 MiB if that "+
			"is more; always on if --checkpoint-every is 0")
	f.Uint64Var(&o.trailingLogs, "trailing-logs", 0,
		"Raft log entries to keep when the log is compacted; a follower that lags further is sent a checkpoint "+
			"(0: 10240, or fewer if they are large)")
	o.mapState.register(f)
	f.DurationVar(&o.mapQuiet, "map-quiet", 0, "map the state after it has been quiet for this long")
	_ = f.MarkHidden("map-quiet") // internal to cluster drill
	f.StringVar(&o.logStore, "log-store", "bolt",
		"storage for a new Raft log: bolt (raft-boltdb) or wal (Lockstep's own); an existing log keeps its format")
	f.StringVar(&o.optLevel, "opt-level", "",
		"optimisation level of the WebAssembly compiler (default: tiered): "+cli.OptLevels())
	f.StringVar(&o.moduleCache, "module-cache", "",
		"cache compiled modules in this `directory`, which must be writable only by you; replicas on one "+
			"machine can share it (default: inside --data)")
	f.IntVar(&o.workers, "workers", 0, "number of programs executed in parallel within a round (0: one per CPU)")
	f.StringVar(&o.logLevel, "log-level", "info", "debug, info, warn or error; the log goes to standard error")
	f.BoolVar(&o.expose, "expose", false, "let other machines reach both ports even without TLS and tokens")
	f.BoolVar(&o.stopWithStdin, "stop-with-stdin", false,
		"stop when standard input is closed, so that the replica ends with its parent process")
	f.BoolVar(&o.reportEvents, "tell-parent", false, "write history events to file descriptor 3")
	_ = f.MarkHidden("tell-parent") // internal to cluster run; the flag exists
	f.StringToStringVar(&o.proxies, "raft-proxy", nil, "dial a peer's Raft address through a proxy, as ADDRESS=PROXY")
	_ = f.MarkHidden("raft-proxy") // internal to cluster up --faults
	f.StringVar(&o.timeline, "timeline", "", "Unix socket that serves the dashboard's timeline")
	_ = f.MarkHidden("timeline") // internal to cluster up
}

// Config builds a node configuration from the flags.
func (o *NodeOptions) Config(log io.Writer) (node.Config, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.logLevel)); err != nil {
		return node.Config{}, fmt.Errorf("--log-level %q: use debug, info, warn or error", o.logLevel)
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
		ID: o.id, ClusterID: o.clusterID, DataDir: o.data, LogStore: o.logStore, Peers: peers, AllowHosts: o.allowHosts,
		AllowOrigins: o.allowOrigins, CertsDir: o.certs, TokensFile: o.tokens, Expose: o.expose,
		AllowOutcalls: o.outcalls.Allow, OutcallAnswers: o.outcalls.Answers,
		ModuleCache: o.moduleCache,
		Tracker:     memstore.Tracker(o.tracker), OptLevel: canister.OptLevel(o.optLevel), Workers: o.workers,
		CheckpointEvery:   o.checkpointEvery,
		CheckpointBytes:   o.checkpointMiB << 20,
		CheckpointByBytes: o.checkpointByBytes,
		TrailingLogs:      o.trailingLogs,
		MapState:          string(o.mapState),
		MapQuiet:          o.mapQuiet,
		StopGrace:         time.Second,
		Logger:            slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: level})),
	}.WithDefaults()
	// The parent of a run or a drill expects a state at rest. It cannot pass a flag that older releases lack.
	mustRest := o.reportEvents || os.Getenv(metadata.NoPeriodicVariable) != ""
	config.Periodic = !o.noPeriodic && !mustRest
	if o.timeline != "" {
		config.Timeline = timelineFrom(o.timeline)
	}
	if len(o.proxies) > 0 {
		config.Wrap.RaftAddr = func(address string) string { return cmp.Or(o.proxies[address], address) }
	}
	return config, config.Validate()
}

// RunNode runs a replica until a termination signal arrives, parent is done, or lifeline, if not nil, reaches EOF. A
// diverged or failed replica stays up to serve /v1/status. If events is not nil, it receives the replica's events.
func RunNode(parent context.Context, config node.Config, lifeline io.Reader, events io.Writer) error {
	// Not SIGPIPE: once subscribed, the process would get it for every write to a connection that a peer has closed.
	ctx, forget := signal.NotifyContext(parent, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer forget()
	reporter, err := newReporter(&config, events)
	if err != nil {
		return err
	}
	n, err := node.Start(config)
	if err != nil {
		return err
	}
	finish := func() {}
	if reporter != nil {
		finish = reporter.Follow(n)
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
		return &cli.ExitError{Code: localcluster.ExitDiverged, Err: reason}
	case reason == nil && errors.As(stopErr, &unfinished):
		config.Logger.Info("stopped", "unfinished", unfinished)
	case errors.Join(reason, stopErr) != nil:
		return &cli.ExitError{Code: localcluster.ExitFailed, Err: errors.Join(reason, stopErr)}
	}
	return nil
}

// newReporter wraps parts of config so that the replica writes its history to events, for the parent process to
// check. It returns nil if events is nil.
func newReporter(config *node.Config, events io.Writer) (*real.Teller, error) {
	if events == nil {
		return nil, nil
	}
	peers := slices.SortedFunc(slices.Values(config.Peers),
		func(a, b node.Peer) int { return strings.Compare(a.ID, b.ID) })
	number := 1 + slices.IndexFunc(peers, func(p node.Peer) bool { return p.ID == config.ID })
	reporter, err := real.NewTeller(real.ReplicaConfig{Number: number, Replicas: len(peers), Dir: config.DataDir,
		Peers: peers}, events)
	if err != nil {
		return nil, err
	}
	wrap := reporter.Wrap()
	wrap.Tracking = config.Wrap.Tracking
	config.Wrap = wrap
	return reporter, nil
}
