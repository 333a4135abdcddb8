package drillcmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// drillOptions are the flags of `cluster drill`.
type drillOptions struct {
	all, list, quick bool
	nodes, size      int
	own              application.Spec
	outcalls         cli.Outcalls
	seed             uint64
	count            int
	verbose, asJSON  bool
	out              reportFolder
	junit            testcmd.JUnitFlag
	// load has the modules of --module or the state of --data, and their messages. It is nil without these flags.
	load *workload.Load
}

func NewDrillCommand() *cobra.Command {
	o := drillOptions{out: reportFolder{JSON: drillsJSON}}
	c := &cobra.Command{
		Use:   "drill [NAME…]",
		Short: "Rehearse disaster recovery on a temporary cluster and verify the result",
		Long: `If you have a raft.FSM, "cluster drill raft" checks the folders of your own hashicorp/raft nodes.

Each named drill starts a local cluster, runs a workload, causes a disaster, and repairs it as an
operator would. It reports what was destroyed, how the cluster recovered and how long that took. A
drill passes only if:

  - the disaster was observed to happen;
  - all replicas end at the same round with the same root, and no earlier reported round is lost;
    cluster-loss and carry rebuild from a checkpoint, and report how many later rounds that loses;
  - replaying the log of the first replica, which no disaster wipes or corrupts, reproduces every
    root that a replica reported.

With --module, each drill installs your program, and is undecided unless one of its updates
succeeds before the disaster. With --data, each drill starts from a copy of your state: a backup
file, or the data directory of a replica or cluster, written by any release of Lockstep. Clients
send the --call and --query calls in proportion to their weights, or follow a --workload file. By
default they call every exported method. Your properties are checked: methods named Invariant… must
always hold, and those named AtRest… at the end.

The command ends with a summary and a verdict. A failed drill keeps its directory and prints the
path. "cluster drill restore" checks and times the restore of a backup.

Exit codes: 0 all passed or were skipped with a reason, 1 a root differed or a property is false, 2
undecided (the disaster could not be caused, the outcome was not observed, or your program did
nothing), 3 usage error or a drill could not run.`,
		Example: `  cluster drill --list
  cluster drill wipe corrupt-leader
  cluster drill --all --module examples/leases/fixed --out ./drills
  cluster drill --all --data monday.backup --call 'bank.Deposit ["alice", 10]'
  cluster drill restore --data monday.backup
  cluster drill --quick --count 60 --size 16`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: testcmd.OtherLanguagesProperties + "\n" + testcmd.OtherLanguagesInit,
		},
		Args: cli.Arguments(0, 100),
		RunE: func(c *cobra.Command, args []string) error { return o.run(c, args) },
	}
	c.AddCommand(newDrillRestoreCommand(), newDrillRaftCommand())
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.list, "list", false, "list the drills and what each one does")
	f.BoolVar(&o.all, "all", false, "run every drill")
	testcmd.AddApplicationFlags(c, &o.own, "module", "init")
	testcmd.AddDataFlags(c, &o.own, "--module or --data")
	testcmd.AddApplicationFlags(c, &o.own, "corpus")
	f.StringVar(&o.out.Dir, "out", "", "write report.html and drills.json to this `directory`, replacing earlier ones "+
		"(default: a temporary one if the output is a terminal, otherwise none)")
	f.IntVar(&o.nodes, "nodes", localcluster.DefaultNodes,
		"minimum number of replicas; some drills start more. If you omit this flag and --data comes from a cluster "+
			"with more voters, that number is used")
	f.IntVar(&o.size, "size", 4, "approximate memory size of the built-in programs that the drill installs, in MiB")
	testcmd.AddApplicationFlags(c, &o.own, "limits")
	cli.SetUsage(c, "limits", "resource limits (see cluster limits) to set on your programs, such as Fuel=20000000")
	o.outcalls.RegisterFile(c)
	f.Uint64Var(&o.seed, "seed", 0, "seed for messages and delays (0: a random seed)")
	f.BoolVar(&o.quick, "quick", false, "run simplified drills in this process, without Raft; many finish each second")
	f.IntVar(&o.count, "count", 12, "number of drills to run with --quick")
	f.BoolVar(&o.verbose, "verbose", false, "print each step as it happens")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object for each drill; with --quick, one for all")
	o.junit.Register(c)
	testcmd.MarkRefusals(c, &o.junit, nil)
	return c
}

func (o *drillOptions) run(c *cobra.Command, args []string) error {
	if err := o.check(c, args); err != nil {
		return err
	}
	if o.list {
		return listDrills(c.OutOrStdout(), o.asJSON)
	}
	chosen, err := o.choose(c, args)
	if err != nil {
		return err
	}
	for o.seed == 0 {
		o.seed = rand.Uint64() >> 32
	}
	return o.junit.Record(c, &o.own, func() error {
		if err := o.outcalls.Open(c); err != nil {
			return err
		}
		ctx, forget := cli.CancelledBySignal(c, "ending the drill")
		defer forget()
		if o.quick {
			return o.runQuick(ctx, c)
		}
		return o.runDrills(ctx, c, chosen)
	})
}

// check validates the command line, and reports all errors at once.
func (o *drillOptions) check(c *cobra.Command, args []string) error {
	var errs []error
	wrong := func(holds bool, format string, args ...any) {
		if holds {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	set := c.Flags().Changed
	wrong(o.nodes < 3 || o.nodes > localcluster.MaxNodes, "--nodes %d: a drill needs 3 to %d replicas", o.nodes,
		localcluster.MaxNodes)
	wrong(o.size < 1 || o.size > 1024, "--size %d: use 1 to 1024 MiB", o.size)
	wrong(o.count < 1, "--count %d: at least one drill is needed", o.count)
	wrong(len(args) > 0 && (o.all || o.quick || o.list), "%s: --all, --quick and --list go without names",
		strings.Join(args, " "))
	wrong(len(args) == 0 && !o.all && !o.quick && !o.list, "no drill is named: see cluster drill --list, or use --all")
	wrong(set("data") && o.own.Data == "", "--data is empty: name a backup file or a directory")
	wrong(set("out") && o.out.Dir == "", "--out is empty: name a directory")
	wrong(slices.Contains(args, "restore"), "the restore drill runs alone: cluster drill restore --data FILE")
	wrong(slices.Contains(args, "raft"), "the raft drill runs alone: cluster drill raft --module DIR --data FOLDER")
	if err := errors.Join(append(errs, o.checkApplicable(c), o.own.ValidateOutside(o.out.Dir))...); err != nil {
		return cli.UsageError(c, err)
	}
	return nil
}

// checkApplicable returns an error if a flag would have no effect.
func (o *drillOptions) checkApplicable(c *cobra.Command) error {
	refuse := func(format string, allowed ...string) error {
		var refused []string
		c.Flags().Visit(func(f *pflag.Flag) {
			if !slices.Contains(allowed, f.Name) && (f.Value.Type() != "bool" || f.Value.String() == "true") {
				refused = append(refused, "--"+f.Name)
			}
		})
		if refused == nil {
			return nil
		}
		return fmt.Errorf(format, strings.Join(refused, ", "))
	}
	switch {
	case o.list:
		return refuse("--list goes without %s: it runs no drill", "list", "json")
	case o.quick:
		return refuse("--quick goes without %s: it runs its own drills on built-in canisters, and prints one line",
			"quick", "count", "nodes", "size", "seed", "json", "junit")
	case c.Flags().Changed("count"):
		return errors.New("--count is for --quick; other drills are run once each, and named as often as wanted")
	case o.own.Data == "" && len(o.own.Modules) == 0 && c.Flags().Changed("outcalls"):
		return errors.New("--outcalls is for the canisters of --data or --module")
	case o.own.Data == "" && len(o.own.Modules) == 0:
		return refuse("these flags are for --data or --module: %s",
			"all", "nodes", "size", "seed", "out", "verbose", "json", "junit", "data")
	}
	return o.own.Validate()
}

// choose returns the drills that args name, or all drills with --all.
func (o *drillOptions) choose(c *cobra.Command, args []string) ([]drill.Drill, error) {
	all := drill.Drills()
	if o.all {
		return all, nil
	}
	var chosen []drill.Drill
	for _, name := range args {
		i := slices.IndexFunc(all, func(d drill.Drill) bool { return d.Name == name })
		if i < 0 {
			return nil, cli.UsageError(c, fmt.Errorf("there is no drill %q: see cluster drill --list", name))
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

func listDrills(w io.Writer, asJSON bool) error {
	if asJSON {
		var err error
		for _, d := range drill.Drills() {
			err = cmp.Or(err, json.NewEncoder(w).Encode(map[string]string{"name": d.Name, "purpose": d.Purpose}))
		}
		return err
	}
	for _, d := range drill.Drills() {
		printProse(w, fmt.Sprintf("%-16s  ", d.Name), d.Purpose)
	}
	return nil
}
