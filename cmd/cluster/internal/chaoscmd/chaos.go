package chaoscmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// chaosOptions are the flags of `cluster chaos`.
type chaosOptions struct {
	sim, real bool
	exact     bool
	seed      uint64
	seeds     string
	planFile  string
	time      time.Duration
	nodes     int
	out       string
	jobs      int
	runs      int
	planted   bool
	plant     string
	shrink    bool
	rejudge   string
	asJSON    bool
	verbose   bool
	lie       bool
	own       application.Spec
	command   commandOptions
	outcalls  cli.Outcalls
	show      []string
	turn      turnOptions
	certain   bool
	order     uint64
	junit     testcmd.JUnitFlag
	shard     testcmd.ShardFlag
	budget    time.Duration
	failOn    []string

	// origin describes the run that --plan comes from. It is nil if that is unknown.
	origin *report.Origin
	// planCorpus has the calls of unit tests that this run has played, or is "".
	planCorpus string
}

func NewChaosCommand() *cobra.Command {
	var o chaosOptions
	c := &cobra.Command{
		Use:   "chaos [-- COMMAND...]",
		Short: "Inject faults into a cluster and check that its replicas still agree",
		Long: `Runs a cluster under a plan: a text file that lists the replicas, the workload and the faults to
inject. The plan is generated from a seed, or read from a file. Afterwards the run's events are
checked for equal roots after every round, log matching, one leader per term, durability of
committed entries, exactly-once execution, linearizability, correct checkpoints, and progress after
the faults end.

--sim runs the cluster in one process in virtual time, usually several times faster than real time.
--real runs one process per replica over TCP, with kill -9, SIGSTOP, broken, slow and corrupting
links, failing and full disks, and corrupted or wiped data directories. By default, a plan is
simulated if possible.

--real --exact runs the same processes one thread at a time, in virtual time. The same seed then
gives the same run, so --shrink needs to run each smaller plan only once.

--runs repeats one plan until a run fails or is undecided. In a simulation or with --exact, each
repetition adds 1 to --order, so that events interleave differently. --seeds runs many plans.
Without --out, it keeps only the reports of failed or undecided runs. With --out, it also writes
campaign.html, as "cluster chaos merge" does for shards.

--budget runs seeds until the time is over, and lets the last runs finish. If that leaves seeds of
FIRST-LAST out, the result is undecided. --shard splits the seeds between machines: give each its
own --out, and pass these folders to "cluster chaos merge". With either flag, --out keeps no reports
of runs that agreed.

A run in which no fault had an effect is undecided. With --runs and --seeds, such runs do not stop
the others, and make the result undecided only if no run agreed.

--module runs your own Go packages or modules. Clients send the --call and --query calls in
proportion to their weights, or follow a --workload file. By default they call every exported
method. They also send extra queries to the same query methods, at the rate that the plan sets. ARG
has the same syntax as in "cluster call". Without ARG, arguments are generated, or are empty if
their types are unknown.

--corpus makes the clients play the call sequences that "cluster fuzz --corpus" has saved. A
simulation skips their waits by moving the clock. Without calls of yours or --plan, they play the
calls of a Go package's unit tests, which run in a sandbox. With --seeds or --budget, a short search
first adds to those calls. If it finds a violation, no seed runs. After the seeds, the search goes
on for about half the time that they took.

Some generated plans upgrade your program during the faults, if it is a Go package or has upgrade
hooks. With --upgrade-from, all do.

To have your application checked too, give it properties: methods without arguments that return
error or bool. Those named Invariant… must hold throughout the run. Those named AtRest… must hold at
the end, when no call is outstanding and timers have run.

--data starts every run from a copy of your own state: a backup file, or the data directory of a
replica or cluster, written by any release of Lockstep. Flags such as --call, --query and --limits
apply to the programs in that state too, but --init does not. A simulation can load at most 512 MiB
of state.

A COMMAND after "--", such as your test suite, runs against a real cluster, and the plan repeats
until the command exits. $LOCKSTEP_URL and $LOCKSTEP_NODES give it the address of a proxy that stays
up during faults. The proxy listens on --listen, by default on a free port. If the command fails,
that is a violation. If it passes without calling a program, before any fault took effect, or with
most of its calls unanswered, the run is undecided. The run's own clients call your programs only if
you give --call, --query or --workload.

That proxy hides the faults from a client. With --direct, both variables list an address for each
replica, separated by commas. The command then meets refused connections, timeouts, unknown
outcomes, stale replicas, and replies that are lost after their update has run.

A single run prints a one-screen summary, and in a pipe also the evidence for violations. With
--verbose, it prints the whole plan, the outcomes of calls and that evidence.

"cluster chaos explain" describes the faults, checks and rarely reached code paths that are named in
plans and verdicts.

On Ctrl-C, a real run ends its faults and checks the history so far; a second Ctrl-C aborts it. An
interrupted simulation is not checked. If runs are left unfinished, the result is undecided.

Exit codes: 0 all required checks passed, 1 a violation, 2 undecided (nothing failed, but not
everything could be checked), 3 usage error or the run could not be executed.`,
		Example: `  cluster chaos
  cluster chaos --module ./locks --seeds 1-100
  cluster chaos --real --seed 42 --duration 1m --out ./report
  cluster chaos --real --exact --seed 42
  cluster chaos --sim --seeds 1-500 --jobs 2
  cluster chaos --budget 10m --shard 1/4 --out shards/1 --junit shards/1/junit.xml
  cluster chaos --plan failing.plan --shrink
  cluster chaos --seed 42 --until 12.5s --out ./moment
  cluster chaos --rejudge ./report
  cluster chaos --real --module ./locks
  cluster chaos --direct --module ./locks -- go test ./e2e
  cluster chaos --seeds 1-20 --data monday.backup --call 'bank.Deposit ["alice", 10]'`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: testcmd.OtherLanguagesProperties + "\n" + testcmd.OtherLanguagesInit + `

If ./icp.yaml (the project file of the icp tool) has a network with "mode: connected", its address
is the default of --listen.`,
			cli.OtherLanguagesExample: "" +
				`  cluster chaos --seeds 1-50 --module my.wasm \
    --call '3 inc ()' --call 'put ("k", 5)' --query 'get ()'`,
		},
		Args: testcmd.CommandArguments,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.command.args, o.real = args, !o.sim
			}
			o.real = o.real || o.lie && !o.sim
			if f := c.Flags(); f.Changed("budget") && !f.Changed("seeds") && !f.Changed("seed") && o.planFile == "" {
				o.seeds = "1-"
			}
			return o.run(c)
		},
	}
	cli.SetShortHelp(c, chaosShortHelp)
	c.AddCommand(newChaosExplainCommand(), newChaosMergeCommand())
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.sim, "sim", false, "simulate the cluster in one process, in virtual time")
	f.BoolVar(&o.real, "real", false, "run a real cluster, with one process per replica")
	f.BoolVar(&o.exact, "exact", false,
		"with --real: run the processes one thread at a time in virtual time, so that the same seed always gives the "+
			"same run")
	f.Uint64Var(&o.seed, "seed", 0, "generate the plan from this seed (0: a random seed)")
	f.StringVar(&o.seeds, "seeds", "",
		"generate and run a plan for each seed in the range FIRST-LAST; with --budget, FIRST- has no end")
	f.DurationVar(&o.budget, "budget", 0,
		"start no more seeds after this time, and print the command that goes on (default seeds: 1-)")
	f.StringVar(&o.shard.Text, "shard", "",
		"with `I/N`, run only the seeds I, I+N, I+2N, ... of --seeds or --budget; I counts from 1 to N")
	f.StringSliceVar(&o.failOn, "fail-on", nil,
		"further `checks` of cluster fuzz. never-succeeded: the result is undecided unless every update succeeds "+
			"in some run. With --seeds or --budget, nondeterminism and snapshots are added to the search; that of "+
			"a raft.FSM always has both")
	f.StringVar(&o.planFile, "plan", "", "file with a plan to run (- for standard input)")
	f.DurationVar(&o.time, "duration", 0,
		"how long a generated plan injects faults (default: random in a simulation, 5s with --real, 30s for each "+
			"repetition of the plan while a COMMAND runs)")
	f.IntVar(&o.nodes, "nodes", 0, "number of replicas in generated plans (default: 3 with --real, otherwise 3 or 5)")
	f.StringVar(&o.out, "out", "",
		"directory for the report (default: a temporary one). --shrink writes no report: it saves the reduced plan "+
			"here (default: the current directory)")
	f.IntVar(&o.jobs, "jobs", 0,
		"number of parallel runs for --seeds (default: one per CPU and at most one per GiB of memory, "+
			"but only 1 for --real without --exact)")
	f.IntVar(&o.runs, "runs", 0,
		"repeat the plan until a run fails, at most this many times (default 1). For --shrink, and for the plan "+
			"of a failed run's report, the default is 20 (5 with --real)")
	f.Uint64Var(&o.order, "order", 0,
		"number that selects how concurrent events interleave; change it to get a different run of the same plan "+
			"(only in a simulation or with --exact)")
	f.StringSliceVar(&o.show, "show", nil,
		"add details to a simulation's report (repeatable): \"logs\" for the replicas' logs, \"messages\" for the "+
			"messages between replicas, \"canister=NAME\" for the messages that this program executed. "+
			"In any run, \"state\" shows and keeps the state of a failed Go program even with --data, which may be "+
			"private")
	o.turn.register(c)
	f.BoolVar(&o.certain, "certain", true,
		"after a simulation fails, run it about 20 more times to find the moment from which the failure was "+
			"inevitable. Ignored with --seeds, --shrink or --until. Use --certain=false to skip this search. On a "+
			"terminal, a failure that needs no faults gets it only with --certain, --verbose or --json")
	f.BoolVar(&o.shrink, "shrink", false,
		"search for a smaller version of a failing plan that still fails the same check, and save it")
	f.StringVar(&o.rejudge, "rejudge", "",
		"run the checks again on the earlier run whose report is in this directory, without starting a cluster")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object per line")
	o.junit.Register(c)
	testcmd.MarkRefusals(c, &o.junit, &o.shard)
	f.BoolVar(&o.verbose, "verbose", false,
		"print a single run's whole plan, the outcomes of its calls and the evidence for violations")
	testcmd.AddApplicationFlags(c, &o.own,
		append(testcmd.ModuleFlagNames, "workload", "corpus", "upgrade-from", "upgrade-arg", "tracker", "module-cache",
			"data",
			"no-properties", "no-unit-tests")...)
	cli.SetUsage(c, "upgrade-from", "older Go package or .wasm file to install first; each run upgrades it to "+
		"--module during the faults. git:REVISION is that package at a revision of its repository. With several "+
		"programs, NAME=PATH (repeatable)")
	cli.SetUsage(c, "upgrade-arg", "argument for upgrades, as ARG, or as NAME=ARG if there are several programs "+
		"(repeatable; default: the install argument)")
	cli.SetUsage(c, "no-unit-tests", "do not run a Go package's unit tests to learn valid calls")
	o.outcalls.Register(c)
	cli.SetUsage(c, "allow-outcall",
		"with --real: let programs send HTTP requests (outcalls) to this `HOST:PORT`; not with --exact or --data "+
			"(repeatable; default: none)")
	f.StringVar(&o.command.listen, "listen", "",
		"loopback `address`, [HOST:]PORT, at which the COMMAND after -- reaches the cluster")
	f.BoolVar(&o.command.direct, "direct", false,
		"give the COMMAND after -- an address for each replica, and no proxy that retries for it; lose some replies")

	f.BoolVar(&o.planted, "planted", false, "run each built-in bug, and report which check finds it")
	f.StringVar(&o.plant, "plant", "", "inject this built-in bug into a simulation")
	f.BoolVar(&o.lie, "lie", false, "inject a bug: change a message's argument on one replica")
	testcmd.HideSelfTestFlags(c, "planted", "plant", "lie")
	return c
}

// maxRuns bounds --runs.
const maxRuns = 10_000

// check validates the flags, reports all errors at once, and returns the seed range. given lists the flags that were
// set.
func (o *chaosOptions) check(given []string) (seeds campaign.Range, err error) {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if o.sim && o.real {
		bad("--sim and --real: choose one")
	}
	errs = append(errs, o.checkExact(), o.checkAlone(given), o.checkCommand(given), o.checkOutcalls(),
		o.checkUpgrades(), o.checkNeedsUpdates(), o.own.ValidateOutside(o.out))
	if _, err := o.twinProblems(); err != nil {
		errs = append(errs, err)
	} else if len(o.searchChecks()) > 0 && o.seeds == "" && !o.mayOnlySelectFSM() {
		errs = append(errs, errNoSearch)
	}
	if err := o.own.Validate(); err != nil {
		errs = append(errs, err)
	}
	if len(o.own.Modules) > 0 && (o.planted || o.plant != "" || o.rejudge != "") {
		bad("--module is for runs without planted bugs")
	}
	if slices.Contains(given, "data") && (o.own.Data == "" || o.planted || o.plant != "") {
		bad("--data needs a backup file or a directory, and is for runs without planted bugs")
	}
	sources := 0
	for _, given := range []bool{o.seed != 0, o.seeds != "", o.planFile != "", o.rejudge != "", o.planted} {
		if given {
			sources++
		}
	}
	if sources > 1 && o.planted {
		bad("--seed, --seeds, --plan, --planted and --rejudge: choose one")
	} else if sources > 1 {
		bad("--seed, --seeds, --plan and --rejudge: choose one")
	}
	if o.plant != "" {
		if _, err := plant.Find(o.plant); err != nil {
			bad("--plant: %w; those that can: %s", err, strings.Join(plantNames(), ", "))
		}
		if o.real || o.planted {
			bad("--plant is for simulated runs")
		}
		if (o.nodes != 0 || o.time != 0) && o.seeds == "" && o.plant != plant.BareRaft {
			bad("--nodes and --duration are for generated plans: the plan that triggers %s has its own", o.plant)
		}
	}
	seeds, err = o.checkSeeds(given)
	errs = append(errs, err)
	if o.time < 0 || o.time > plan.MaxTime {
		bad("--duration %v: use 0 to %v", o.time, plan.MaxTime)
	}
	if o.nodes < 0 || o.nodes > plan.MaxReplicas {
		bad("--nodes %d: a cluster has 1 to %d replicas", o.nodes, plan.MaxReplicas)
	}
	if o.jobs < 0 || o.jobs > 256 {
		bad("--jobs %d: use 1 to 256", o.jobs)
	}
	if o.runs < 0 || o.runs > maxRuns {
		bad("--runs %d: use 1 to %d", o.runs, maxRuns)
	}
	if o.runs != 0 && (o.planted || o.seeds != "" || o.rejudge != "") {
		bad("--runs is for one plan: --seed or --plan")
	}
	if o.order != 0 && (o.real && !o.exact || o.planted || o.seeds != "" || o.rejudge != "") {
		bad("--order is for one simulated or exact plan: --seed or --plan")
	}
	errs = append(errs, o.checkShow(), o.turn.check(!o.real && !o.planted && !o.shrink && o.seeds == "" &&
		o.rejudge == ""))
	if o.planFile != "" && (o.nodes != 0 || o.time != 0) {
		bad("--nodes and --duration are for generated plans: %s has its own", o.planFile)
	}
	return seeds, errors.Join(errs...)
}

// plantNames returns the names of the built-in bugs that --plant can inject.
func plantNames() []string {
	names := []string{plant.BareRaft}
	for _, p := range plant.All() {
		names = append(names, p.Name)
	}
	return names
}
