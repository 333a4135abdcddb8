package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/node"
)

type upOptions struct {
	data       string
	nodes      int
	port       int
	detach     bool
	faults     bool
	noPeriodic bool
	asJSON     bool
	logLevel   string
	mapState   mapStateFlag
	origins    []string
	outcalls   cli.Outcalls
	modules    upModules

	// chosen is the folder that this process has created for lack of --data, or "".
	chosen string
	// isReady is set once the cluster is announced.
	isReady bool
}

// Timeouts for starting and stopping the cluster.
const (
	upWithin     = 60 * time.Second
	replayWithin = upWithin - 10*time.Second
	downWithin   = 30 * time.Second
)

var errNoLeader = fmt.Errorf("no leader within %v: if replicas were added with cluster member add, start them first",
	upWithin)

func NewUpCommand() *cobra.Command {
	var o upOptions
	c := &cobra.Command{
		Use:   "up",
		Short: "Start a local cluster that runs until cluster down",
		Long: `Starts replicas on this machine, and installs the programs of --module. There is no load. They run
until Ctrl-C or "cluster down". Other commands use this cluster unless --node or ` + ctl.NodesVariable + ` is
set.

With --data, the cluster continues from that directory. Without it, an empty cluster starts in a new
directory below $XDG_STATE_HOME/lockstep (by default in ~/.local/state), and the output has the
command that continues it. Each working directory keeps the newest three of these, and any that is
running or was continued. Each user can run only one "cluster up" at a time.

--module never replaces a program that --data already has. If its module or its Go source is the
same, it keeps its stored module and its state. Otherwise the command fails: use "cluster upgrade",
or --watch.

--watch upgrades a Go package at the start and after each saved edit. After a failed build or a
refused upgrade, the old code goes on. An edit that could lose data waits for "cluster upgrade".
Once an edit is running, --watch regenerates each existing client of the package that a line
"//go:generate cluster build DIR --client OUT" in its module names. It does not run that line.

Exit codes: 0 stopped on request or running in the background, 3 it could not start.`,
		Example: `  cluster up --module ./locks --port 8000 --watch
  cluster up --module ./locks --data ./mine --detach
  cluster status
  cluster down`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("nodes") && (o.nodes < 1 || o.nodes > localcluster.MaxNodes) {
				return cli.UsageError(c, fmt.Errorf("--nodes %d: a cluster has 1 to %d replicas", o.nodes,
					localcluster.MaxNodes))
			}
			if c.Flags().Changed("port") && (o.port < 1 || o.port > math.MaxUint16) {
				return cli.UsageError(c, fmt.Errorf("--port %d: want 1 to %d", o.port, math.MaxUint16))
			}
			if o.detach && o.modules.watch {
				return cli.UsageError(c, errors.New("--watch reports each edit, so it cannot run with --detach"))
			}
			if err := o.outcalls.Open(c); err != nil {
				return cli.UsageError(c, err)
			}
			if !c.Flags().Changed("nodes") {
				// 0 means the number of replicas that --data already has, or the default for a new cluster.
				o.nodes = 0
			}
			if err := o.modules.open(c, o.data); err != nil {
				return err
			}
			cli.SetStep(c, "starting the replicas and waiting for a leader")
			defer o.removeUnusedFolder()
			if o.detach {
				return o.startDetached(c)
			}
			return o.run(c)
		},
	}
	f := c.Flags()
	f.SortFlags = false
	o.modules.register(c)
	f.StringVar(&o.data, "data", "",
		"data directory of the cluster; created if missing (default: a new one below $XDG_STATE_HOME)")
	f.IntVar(&o.nodes, "nodes", localcluster.DefaultNodes,
		"number of replicas of a new cluster; for an existing --data directory, omit it or give the same number")
	f.IntVar(&o.port, "port", 0,
		"client port of the first replica, on 127.0.0.1; the others get the next ones (default: any free ports)")
	f.BoolVar(&o.detach, "detach", false, "return when the cluster is ready, and leave it running")
	f.BoolVar(&o.faults, "faults", false,
		"accept \"cluster fault\"; the replicas then reach each other through proxies, which is slower")
	f.BoolVar(&o.noPeriodic, "no-periodic", false,
		"do not call the methods under //lockstep:every, so that a restored state stays as it is")
	allowOriginFlag(f, &o.origins)
	o.mapState.register(f)
	f.StringVar(&o.logLevel, "log-level", "info", "log level of the replicas: debug, info, warn or error")
	o.outcalls.Register(c)
	f.BoolVar(&o.asJSON, "json", false, "print JSON")
	return c
}

// nodeFlags returns the flags that the replicas get.
func (o *upOptions) nodeFlags() []string {
	flags := []string{"--log-level", o.logLevel, "--map-state", string(o.mapState)}
	if o.noPeriodic {
		flags = append(flags, "--no-periodic")
	}
	for _, origin := range o.origins {
		flags = append(flags, "--allow-origin", origin)
	}
	return append(flags, o.outcalls.Args()...)
}

// chooseFolder creates a folder if there is no --data.
func (o *upOptions) chooseFolder() (err error) {
	if o.data != "" {
		return nil
	}
	if o.chosen, err = newDisposableFolder(); err != nil {
		return fmt.Errorf("create the cluster's folder: %w; name one with --data, or set XDG_STATE_HOME", err)
	}
	o.data = o.chosen
	return nil
}

// removeUnusedFolder removes the chosen folder after a failed start, so that it displaces none with data.
func (o *upOptions) removeUnusedFolder() {
	if o.chosen != "" && !o.isReady {
		_, _ = removeDisposable(o.chosen) // a later start tries again
	}
}

// run runs a cluster until it is stopped.
func (o *upOptions) run(c *cobra.Command) error {
	publish, release, err := ctl.ClaimLocal()
	if err != nil {
		return err
	}
	defer release()
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program to start replicas of it: %w", err)
	}
	stop, ctx, forget := cli.Interrupts(c.Context(), func() {
		fmt.Fprintln(c.ErrOrStderr(), "stopping the replicas")
		cli.SetStep(c, "waiting for the replicas to end; Ctrl-C kills them")
	})
	defer forget()
	// Publish the PID before the cluster is ready, so that "cluster down" can interrupt the startup.
	if err := publish(ctl.LocalCluster{PID: os.Getpid()}); err != nil {
		return err
	}
	if err := o.chooseFolder(); err != nil {
		return err
	}
	cluster, stopCluster, err := startLive(localcluster.ClusterConfig{Program: program, Args: []string{"cluster",
		"node"},
		Extra: o.nodeFlags(), Port: o.port,
		ShareModules: true, Nodes: o.nodes, Dir: o.data, Log: slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil))},
		o.faults)
	if err != nil {
		return err
	}
	known := ctl.LocalCluster{PID: os.Getpid(), Data: cluster.Path(), Faults: o.faults}
	for _, m := range cluster.Members() {
		known.Nodes = append(known.Nodes, m.HTTP)
	}
	ready, err := awaitLeader(ctx, stop, cluster, known.Nodes)
	if err == nil {
		ready.warn(c.ErrOrStderr())
		known.Dashboard = "http://" + cmp.Or(ready.member, known.Nodes[0]) + "/"
		err = o.modules.install(ctx, stop, known)
	}
	if err == nil {
		for i := range known.Nodes {
			known.PIDs = append(known.PIDs, cluster.Process(i).PID)
		}
		err = publish(known)
	}
	if err == nil {
		err = o.announce(c, known)
	}
	if err == nil {
		running, cancel := untilStopped(ctx, stop)
		if o.modules.watch {
			o.watch(running, c, known)
		}
		<-running.Done()
		cancel()
	}
	if errors.Is(err, chaos.ErrInterrupted) {
		err = nil
	}
	ending, cancel := context.WithTimeout(ctx, downWithin)
	defer cancel()
	return errors.Join(err, stopCluster(ending))
}

// untilStopped returns a context that also ends when stop is closed, with the cause chaos.ErrInterrupted.
func untilStopped(ctx context.Context, stop <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-stop:
			cancel(chaos.ErrInterrupted)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// awaitLeader waits until all replicas answer, the members among them follow one leader, and that leader has applied
// the log. The leader may be a replica that was added by hand. It returns the last survey.
func awaitLeader(ctx context.Context, stop <-chan struct{}, cluster *localcluster.Cluster, nodes []string) (last survey,
	err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, upWithin, errNoLeader)
	defer cancel()
	ctx, release := untilStopped(ctx, stop)
	defer release()
	client, err := node.NewClient(node.ClientConfig{Addresses: nodes, Timeout: time.Second})
	if err != nil {
		return last, err
	}
	defer client.Close()
	// A leader is elected before the log is applied, so only a read shows that its rounds do not fail. A replay that
	// takes longer than replayWithin does not prevent the start.
	began := time.Now()
	err = cluster.WaitReady(ctx, func() bool {
		if last.update(ctx, client, nodes); !last.led {
			return last.final
		}
		read, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := client.Limits(read); err != nil && time.Since(began) < replayWithin {
			return false
		}
		last.update(ctx, client, nodes)
		isInFatalRound := last.lacksMajority && time.Since(began) < replayWithin
		return (last.led && !isInFatalRound) || last.final
	})
	if last.failure != nil && (last.final || errors.Is(err, errNoLeader)) {
		err = last.failure
	}
	return last, err
}

// startDetached runs this command again in a new session, and waits until the cluster is ready.
func (o *upOptions) startDetached(c *cobra.Command) error {
	if known, err := ctl.FindLocal(); err == nil {
		return ctl.RunsAlready(known)
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.CreateTemp("", "lockstep-up-")
	if err != nil {
		return err
	}
	defer log.Close()
	if err := os.Remove(log.Name()); err != nil { // the open descriptors keep it alive
		return err
	}
	if err := o.chooseFolder(); err != nil {
		return err
	}
	args := append([]string{"up", "--data", o.data}, o.nodeFlags()...)
	if o.faults {
		args = append(args, "--faults")
	}
	if o.nodes != 0 {
		args = append(args, "--nodes", strconv.Itoa(o.nodes))
	}
	if o.port != 0 {
		args = append(args, "--port", strconv.Itoa(o.port))
	}
	command := exec.Command(program, args...)
	command.Stdout, command.Stderr, command.SysProcAttr = log, log, &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	ctx, forget := cli.CancelledBySignal(c, "stopping the replicas")
	defer forget()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ended:
			said, _ := io.ReadAll(io.NewSectionReader(log, 0, 1<<20))
			return fmt.Errorf("the cluster did not start: %s",
				strings.TrimPrefix(strings.TrimSpace(string(said)), "error: "))
		case <-ctx.Done():
			_ = command.Process.Signal(syscall.SIGTERM) // it may have ended
			<-ended
			return &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("interrupted: the cluster was ended again")}
		case <-tick.C:
			if known, err := ctl.FindLocal(); err == nil && known.PID == command.Process.Pid {
				surveyOnce(ctx, known.Nodes).warn(c.ErrOrStderr()) // the user does not see the child's warnings
				if err = o.modules.install(ctx, nil, known); err == nil {
					return o.announce(c, known)
				}
				if ctx.Err() == nil {
					_ = command.Process.Signal(syscall.SIGTERM) // it may have ended
					<-ended
					return err
				}
			}
		}
	}
}

func NewDownCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "down",
		Short: "Stop the cluster that cluster up started",
		Long: `Shuts the replicas down gracefully and waits for them. All acknowledged writes are on disk.

Exit codes: 0 no cluster is running any more, 3 the cluster did not stop.`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			cli.SetStep(c, "waiting for the replicas to end")
			known, err := endLocal()
			switch {
			case err != nil:
				return err
			case asJSON:
				return cli.PrintJSON(c, map[string]any{"ended": known.PID != 0, "data": known.Data})
			case known.PID == 0:
				fmt.Fprintln(c.OutOrStdout(), "no cluster runs here")
			default:
				fmt.Fprintf(c.OutOrStdout(), "the cluster has ended: %s\n", cmp.Or(known.Data, "it was still starting"))
			}
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// endLocal stops the user's cluster and returns its description, or the zero value if none was running.
func endLocal() (ctl.LocalCluster, error) {
	known, err := ctl.FindLocal()
	if errors.Is(err, ctl.ErrNoLocal) {
		return ctl.LocalCluster{}, nil
	} else if err != nil && (!errors.Is(err, ctl.ErrStarting) || known.PID <= 0) {
		return known, err
	}
	if err := syscall.Kill(known.PID, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return known, fmt.Errorf("end process %d: %w", known.PID, err)
	}
	if !ctl.LocalEnds(downWithin + 5*time.Second) {
		return known, fmt.Errorf("process %d has not ended", known.PID)
	}
	return known, nil
}
