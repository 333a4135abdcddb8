package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/diagnose"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

// runOptions are the flags of `cluster run`.
type runOptions struct {
	nodes           int
	own             application.Spec
	workload        string // describes the messages, for the output
	outcalls        cli.Outcalls
	duration        time.Duration
	rounds          uint64
	checkpointEvery uint64
	trailingLogs    uint64
	tracker         string
	optLevel        string
	clients         int
	seed            uint64
	data, report    string
	keep            bool
	logLevel        string
	asJSON, verbose bool
	// saveCorpus copies the corpus, if there is one, into the folder of a report.
	saveCorpus func(report string) error
	// compiling announces a slow compilation.
	compiling func(workload.Module) (done func())
}

func NewRunCommand() *cobra.Command {
	var o runOptions
	c := &cobra.Command{
		Use:   "run",
		Short: "Run a demo or your program on a local cluster, and check that all replicas agree",
		Long: `Starts one process per replica on this machine, installs programs, sends messages from several
clients, and compares the replicas' roots after every round. It ends with a verdict. Ctrl-C stops
the run early, still with a verdict; a second Ctrl-C aborts it. While it runs, you can use the
cluster with curl, "cluster call" or "cluster status".

Without --module and --workload, it runs a demo. With only --module, it calls every exported method
with small random arguments. A --workload file may call the built-in example programs or those of
--module.

To have your application checked too, give it properties: methods without arguments that return
error or bool. Those named Invariant… must hold throughout the run. Those named AtRest… must hold at
the end, when no call is outstanding and timers have run.

Exit codes: 0 all replicas had the same root after every round, 1 they disagreed or a property is
false, 2 undecided (a replica was lost or stalled, no update succeeded, no round completed for 30 s
with --rounds, some rounds could not be compared, or a property got no answer), 3 usage error or the
run could not be executed.`,
		Example: `  cluster run
  cluster run --nodes 5 --duration 1m --data ./demo
  cluster run --module ./bank
  cluster run --module ./bank --call '3 Deposit ["alice", 10]' --query 'Balance ["alice"]'
  cluster run --module game=./server --workload ./game.jsonl --rounds 5000`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: testcmd.OtherLanguagesProperties + "\n" + testcmd.OtherLanguagesInit,
			cli.OtherLanguagesExample: "" +
				`  cluster run --module ./token.wasm --init '(record { name = "T" })' \
    --call '3 mint (5)' --query 'total ()'`,
		},
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	f := c.Flags()
	f.SortFlags = false
	f.IntVar(&o.nodes, "nodes", localcluster.DefaultNodes,
		"number of replicas of a new cluster; for an existing --data directory, omit it or give the same number")
	testcmd.AddApplicationFlags(c, &o.own, append(testcmd.ModuleFlagNames, "no-properties", "workload", "corpus")...)
	cli.SetUsage(c, "module", "a program to install: [NAME=]PATH, where PATH is the directory of a Go package, or a "+
		".wasm or .wat file (repeatable)")
	cli.SetUsage(c, "workload",
		"JSON Lines file that lists or generates the messages to send (format: docs/reference/workloads.md)")
	f.DurationVar(&o.duration, "duration", 10*time.Second, "how long the clients run (0: until Ctrl-C)")
	f.Uint64Var(&o.rounds, "rounds", 0,
		"stop after at least this many rounds; --duration then applies only if it is set explicitly")
	f.IntVar(&o.clients, "clients", 8, "number of concurrent clients")
	f.Uint64Var(&o.seed, "seed", 0, "seed for the messages (0: a random seed)")
	f.Uint64Var(&o.checkpointEvery, "checkpoint-every", 0,
		"rounds between checkpoints (default: 10 for each second of --duration, from 100 to 1000; 1000 without a "+
			"time limit). If you omit this flag, a checkpoint is also taken when the Raft log has grown large (see "+
			"--checkpoint-by-bytes in cluster node --help)")
	f.Uint64Var(&o.trailingLogs, "trailing-logs", 0,
		"Raft log entries to keep when the log is compacted; a follower that lags further is sent a checkpoint "+
			"(0: 10240, or fewer if they are large)")
	o.outcalls.Register(c)
	f.StringVar(&o.tracker, "tracker", string(memstore.TrackerAuto),
		"mechanism that finds dirty pages (auto picks the fastest available): "+cli.Trackers())
	f.StringVar(&o.optLevel, "opt-level", "",
		"optimisation level of the WebAssembly compiler (default: tiered): "+cli.OptLevels())
	f.StringVar(&o.data, "data", "",
		"data directory of the cluster, kept after the run; created if missing, and an existing cluster is "+
			"resumed and modified")
	f.StringVar(&o.report, "out", "",
		"write a report with the full history, of several hundred bytes per message, to this new directory")
	f.BoolVar(&o.keep, "keep", false, "without --data: do not remove the temporary data directory after the run")
	f.StringVar(&o.logLevel, "log-level", "info", "log level of the replicas: debug, info, warn or error")
	f.BoolVar(&o.verbose, "verbose", false,
		"also print all settings and addresses, the progress of each replica, and tables of the calls and the replicas")
	f.BoolVar(&o.asJSON, "json", false,
		"print one JSON object per line for each event, such as start, progress and verdict")
	return c
}

// run executes the command, and converts the verdict to an exit code.
func (o *runOptions) run(c *cobra.Command) error {
	config, err := o.config(c)
	if err != nil {
		return err
	}
	var out runOutput
	var sayCompiling func(string)
	switch {
	case o.asJSON:
		out = newJSONOutput(c, o)
		sayCompiling = out.say
	case o.verbose:
		text := newTextOutput(c, o)
		if text.screen.Terminal {
			config.Every = time.Second / 2
		}
		out = text
		sayCompiling = out.say
	default:
		out = newBriefOutput(c, o)
	}
	stop, ctx, forget := cli.Interrupts(c.Context(),
		func() { out.ending("interrupted: waiting for calls in flight; interrupt again to abort") })
	defer forget()
	config.Stop = stop
	var precompiler precompile.Compiler
	var running *localcluster.Cluster
	appStarted := config.Started
	config.Started = func(cluster *localcluster.Cluster) {
		if appStarted != nil {
			appStarted(cluster)
		}
		running = cluster
		out.started(cluster)
		// Precompile only for a new cluster. An existing one may have other limits, which change the compiled code.
		if cluster.Fresh() {
			precompiler = precompile.Compiler{Cache: cluster.ModuleCache(), Modules: config.Modules, Say: sayCompiling,
				Slow: o.compiling, Stop: stop, Kept: precompile.Restore(cluster.ModuleCache(), config.Modules)}
			precompiler.Compile(ctx, o.optLevel)
		}
	}
	config.Ready, config.Progressed, config.Settling = out.ready, out.progressed, out.settling
	config.Judging = out.judging
	notice := ""
	config.Installed = func(canisters []chaos.Canister) {
		precompiler.Kept.Save() // the replicas have compiled the small modules
		own := slices.ContainsFunc(canisters, func(c chaos.Canister) bool { return !testcmd.BuiltIn(c.Name) })
		if own || len(o.own.Modules) > 0 {
			notice = testcmd.WithFSMNotice(testcmd.NotJudged(&o.own, config.Modules, canisters), config.Modules)
			if !running.Fresh() {
				addStoredTerms(c, running, canisters)
			}
			out.installed(canisters)
			for _, line := range testcmd.FSMLines(config.Modules...) {
				out.say(line)
			}
		}
	}
	var told *story.Story
	config.Stopped = func(cluster *localcluster.Cluster, v *chaos.Verdict) {
		if v.Judgement == verdict.Violation {
			told = testcmd.NewDiagnoses(o.own.Modules, cli.SlowSteps(c)).Story(ctx,
				o.failedRun(cluster, v, config.Modules),
				diagnose.Folder(cluster.Path()), "")
		}
	}
	verdict, err := chaos.Run(ctx, config)
	if err == nil {
		err = o.saveCorpus(o.report)
	}
	if err != nil {
		code := cli.ExitFault
		if errors.Is(err, chaos.ErrInterrupted) || context.Cause(ctx) == cli.ErrInterruptedTwice {
			code = cli.ExitUndecided
		}
		return &cli.ExitError{Code: code, Err: err}
	}
	if notice != "" {
		out.say(notice)
	}
	if err := out.verdict(verdict, told); err != nil {
		return err
	}
	if code := verdict.Judgement.ExitCode(); code != 0 {
		return &cli.ExitError{Code: code}
	}
	return nil
}

// addStoredTerms asks a continued cluster for the terms of the Go packages that no --module names.
func addStoredTerms(c *cobra.Command, cluster *localcluster.Cluster, canisters []chaos.Canister) {
	var addresses, names []string
	for _, m := range cluster.Members() {
		addresses = append(addresses, m.HTTP)
	}
	for _, k := range canisters {
		names = append(names, k.Name)
	}

	client, err := node.NewClient(node.ClientConfig{Addresses: addresses})
	if err != nil { // the run has a client with the same addresses
		return
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
	defer cancel()

	terms := goterms.Terms{}
	maps.Copy(terms, cli.Terms(c))
	maps.Copy(terms, cli.LiveTerms(ctx, client, slices.DeleteFunc(names, terms.IsGo)))
	cli.SetTerms(c, terms)
}

// failedRun describes a run in which a property was false.
func (o *runOptions) failedRun(cluster *localcluster.Cluster, v *chaos.Verdict,
	modules []workload.Module) diagnose.Config {
	c := diagnose.Config{Findings: v.Checks, Modules: modules, Cache: cluster.ModuleCache(), Report: o.report}
	if cluster.Fresh() {
		return c
	}

	// The state and the earlier calls of a continued cluster may be production's.
	c.Private = testcmd.PrivateFolderNote(o.data)
	for _, r := range v.Replicas {
		c.Since = max(c.Since, r.Round-min(r.Round, fsm.RoundNumber(v.Rounds.Rounds)))
	}
	return c
}

// config validates the flags, reads the files that they name, and returns the run's configuration. It starts nothing.
func (o *runOptions) config(c *cobra.Command) (chaos.RunConfig, error) {
	fail := func(err error) (chaos.RunConfig, error) { return chaos.RunConfig{}, err }
	untimed := o.rounds > 0 && !c.Flags().Changed("duration")
	if untimed {
		o.duration = 0
	}
	if !c.Flags().Changed("checkpoint-every") {
		o.checkpointEvery = defaultCheckpointEvery(o.duration)
	}
	if err := errors.Join(o.check(), o.outcalls.Open(c)); err != nil {
		return fail(cli.UsageError(c, err))
	}
	program, err := os.Executable()
	if err != nil {
		return fail(fmt.Errorf("find this program to start replicas of it: %w", err))
	}
	log := slog.New(slog.NewTextHandler(c.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
	nodes := o.nodes
	if !c.Flags().Changed("nodes") {
		nodes = 0
	}
	extra := []string{"--checkpoint-every", strconv.FormatUint(o.checkpointEvery, 10),
		"--trailing-logs", strconv.FormatUint(o.trailingLogs, 10), "--log-level", o.logLevel}
	if !c.Flags().Changed("checkpoint-every") {
		extra = append(extra, "--checkpoint-by-bytes")
	}
	extra = append(extra, o.outcalls.Args()...)
	if o.tracker != "" {
		extra = append(extra, "--tracker", o.tracker)
	}
	if o.optLevel != "" {
		extra = append(extra, "--opt-level", o.optLevel)
	}
	config := chaos.RunConfig{
		Cluster: localcluster.ClusterConfig{
			Program: program, Args: []string{"cluster", "node"}, Extra: extra,
			Nodes: nodes, Dir: o.data, Keep: o.keep, ShareModules: true, Log: log,
		},
		Clients: o.clients, Rounds: o.rounds, Log: log, Report: o.report, Seed: o.seed,
		Version: cli.BuildVersion().Program(),
	}
	app := cli.NewApp(c, o.own)
	defer app.Close()
	o.compiling = app.Compiling
	work, err := app.OpenRun(c.Context(), &config)
	if err != nil {
		return fail(cli.AdviseUpgrade(app, err))
	}
	if o.data != "" || app.HasPrivateCalls() {
		cli.KeepPrivate()
	}
	cli.WarnOfOutdated(app)
	o.saveCorpus = app.SaveCorpus
	if o.workload = work.Name; len(o.own.Calls)+len(o.own.Queries) > 0 {
		calls := o.own
		calls.Modules = nil
		o.workload = strings.TrimSpace(testcmd.CommandLine(calls.Args()...))
	}
	if untimed && work.NoRounds {
		return fail(cli.UsageError(c,
			errors.New("--rounds waits for rounds, and queries make none: say --duration, or --call an update")))
	}
	config.Duration = o.duration
	return config, nil
}

// defaultCheckpointEvery returns the rounds between checkpoints for a run of the given duration, where 0 means no
// limit. A run of 10 s or more then reaches a checkpoint even at 10 rounds a second.
func defaultCheckpointEvery(duration time.Duration) uint64 {
	const slowRound, least, most = 100 * time.Millisecond, 100, 1000
	if duration <= 0 {
		return most
	}
	return min(max(uint64(duration/slowRound), least), most)
}

// check validates the flags, reports all errors at once, and generates a seed if none is given.
func (o *runOptions) check() error {
	var errs []error
	if o.nodes < 1 || o.nodes > localcluster.MaxNodes {
		errs = append(errs, fmt.Errorf("--nodes %d: a cluster has 1 to %d replicas", o.nodes, localcluster.MaxNodes))
	}
	if o.clients < 1 || o.clients > 4096 {
		errs = append(errs, fmt.Errorf("--clients %d: use 1 to 4096", o.clients))
	}
	if o.duration < 0 {
		errs = append(errs, fmt.Errorf("--duration %v: must not be negative", o.duration))
	}
	if o.checkpointEvery < 1 {
		errs = append(errs, errors.New("--checkpoint-every 0: use 1 or more"))
	}
	if o.tracker != "" {
		if _, err := memstore.ParseTracker(o.tracker); err != nil {
			errs = append(errs, fmt.Errorf("--tracker: %w", err))
		}
	}
	if (canister.EngineConfig{OptLevel: canister.OptLevel(o.optLevel)}).Validate() != nil {
		errs = append(errs, fmt.Errorf("--opt-level %q: use %s", o.optLevel, cli.OptLevels()))
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.logLevel)); err != nil {
		errs = append(errs, fmt.Errorf("--log-level %q: use debug, info, warn or error", o.logLevel))
	}
	own := o.own
	if len(own.Modules) == 0 {
		own.Workload = "" // it may call the built-in canisters
	}
	errs = append(errs, own.Validate())
	for o.seed == 0 {
		o.seed = rand.Uint64() >> 32 // short enough to be typed
	}
	return errors.Join(errs...)
}
