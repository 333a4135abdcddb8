package chaoscmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// drillOptions are the flags of `cluster drill`.
type drillOptions struct {
	all, list, quick bool
	nodes, size      int
	data             string
	seed             uint64
	count            int
	verbose, asJSON  bool
}

func NewDrillCommand() *cobra.Command {
	var o drillOptions
	c := &cobra.Command{
		Use:     "drill [NAME…]",
		Short:   "Rehearse disaster recovery on a temporary cluster and verify the result",
		GroupID: cli.GroupRun,
		Long: `Each drill starts a local cluster, runs a workload, causes a disaster, repairs it as an operator
would, and runs the workload again. A drill passes only if:

  - the disaster was observed to happen;
  - all replicas end with the same root at the same round, no older than any reported round;
  - replaying the log of the first replica, which is spared, reproduces every reported root.

The verdict reports how many roots were compared. With --data, each drill uses a copy of a stopped
cluster's directory. A failed drill keeps its directory and prints the path; all other files are
removed.

With --quick, the drills run state machines and checkpoint stores in this process, without Raft.

Exit codes: 0 all passed or were skipped with a reason, 1 a root differed, 2 undecided (the disaster
could not be caused or the outcome was not observed), 3 usage error or a drill could not run.`,
		Example: `  cluster drill --list
  cluster drill wipe corrupt-leader
  cluster drill --all --size 64
  cluster drill --quick --count 60 --size 16`,
		Args: cli.Arguments(0, 100),
		RunE: func(c *cobra.Command, args []string) error { return o.run(c, args) },
	}
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.list, "list", false, "describe each drill")
	f.BoolVar(&o.all, "all", false, "run every drill")
	f.IntVar(&o.nodes, "nodes", chaos.DefaultNodes, "number of replicas, unless a drill needs more")
	f.IntVar(&o.size, "size", 4, "approximate size of the canisters' memories in MiB")
	f.StringVar(&o.data, "data", "", "directory of a stopped cluster (cluster run --data); each drill uses a copy")
	f.Uint64Var(&o.seed, "seed", 0, "seed for messages and delays (0: a random seed)")
	f.BoolVar(&o.quick, "quick", false, "run in one process without Raft, at many drills per second")
	f.IntVar(&o.count, "count", 12, "number of drills to run with --quick")
	f.BoolVar(&o.verbose, "verbose", false, "print each step as it happens")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object for each drill")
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
	ctx, forget := cli.CancelledBySignal(c, "ending the drill")
	defer forget()
	if o.quick {
		return o.runQuick(ctx, c)
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program to start replicas of it: %w", err)
	}
	config := drill.Config{Program: program, Args: []string{"cluster", "node"}, Nodes: o.nodes, Data: o.data, SizeMiB: o.size, Seed: o.seed}
	code := cli.ExitOK
	for i, d := range chosen {
		config.Step = func(text string) {
			cli.SetStep(c, fmt.Sprintf("drill %d of %d, %s: %s", i+1, len(chosen), d.Name, text))
			if o.verbose {
				fmt.Fprintln(c.ErrOrStderr(), "   ", text)
			}
		}
		result := drill.Run(ctx, d, config)
		if err := o.print(c.OutOrStdout(), &result); err != nil {
			return err
		}
		code = worse(code, result.Verdict.Judgement().ExitCode())
		if ctx.Err() != nil {
			return &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("interrupted: the drills that follow were not run")}
		}
	}
	if code != cli.ExitOK {
		return &cli.ExitError{Code: code}
	}
	return nil
}

// check reports everything about the command line that makes no sense.
func (o *drillOptions) check(c *cobra.Command, args []string) error {
	var errs []error
	wrong := func(holds bool, format string, args ...any) {
		if holds {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	set := c.Flags().Changed
	wrong(o.nodes < 3 || o.nodes > chaos.MaxNodes, "--nodes %d: a drill needs 3 to %d replicas", o.nodes, chaos.MaxNodes)
	wrong(o.size < 1 || o.size > 1024, "--size %d: use 1 to 1024 MiB", o.size)
	wrong(o.count < 1, "--count %d: at least one drill is needed", o.count)
	wrong(set("count") && !o.quick, "--count is for --quick; other drills are run once each, and named as often as wanted")
	wrong(o.quick && (set("data") || o.verbose), "--quick goes without --data and --verbose")
	wrong(len(args) > 0 && (o.all || o.quick || o.list), "%s: --all, --quick and --list go without names", strings.Join(args, " "))
	wrong(len(args) == 0 && !o.all && !o.quick && !o.list, "no drill is named: see cluster drill --list, or use --all")
	wrong(o.data != "" && set("nodes"), "--nodes with --data: the folder's cluster has its own number of replicas")
	wrong(set("data") && !chaos.HasCluster(o.data), "--data %q is no cluster's folder: name one of cluster run --data", o.data)
	if len(errs) > 0 {
		return cli.UsageError(c, errors.Join(errs...))
	}
	return nil
}

// choose finds the drills by name.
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
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	for _, d := range drill.Drills() {
		fmt.Fprintf(t, "%s\t%s\n", d.Name, d.Purpose)
	}
	return t.Flush()
}

// worse is the code that says more: a violation above all, then a drill that broke, then one that is undecided.
func worse(a, b int) int {
	rank := []int{cli.ExitOK, cli.ExitUndecided, cli.ExitFault, cli.ExitBad}
	if slices.Index(rank, a) > slices.Index(rank, b) {
		return a
	}
	return b
}

func (o *drillOptions) print(w io.Writer, r *drill.Result) error {
	if o.asJSON {
		return json.NewEncoder(w).Encode(r)
	}
	fmt.Fprintf(w, "%-9s  %-16s  %6.1fs", r.Verdict, r.Name, r.Elapsed.Seconds())
	if r.Recovery > 0 {
		fmt.Fprintf(w, ", all at one root %.1fs after the repair", r.Recovery.Seconds())
	}
	fmt.Fprintln(w)
	lines := r.Facts
	if r.Verdict == drill.Passed {
		lines = append(lines, r.Compared.String())
	}
	for _, text := range lines {
		fmt.Fprintf(w, "           %s\n", strings.ReplaceAll(text, "\n", "\n           "))
	}
	if r.Reason != "" {
		fmt.Fprintf(w, "           %s (seed %d)\n", r.Reason, o.seed)
	}
	if r.Folder != "" {
		fmt.Fprintf(w, "           evidence: %s\n", r.Folder)
	}
	return nil
}

// quickPace describes how many drills a minute that was.
func quickPace(n int, took time.Duration) string {
	return fmt.Sprintf("%d drills in %.2fs: %.0f a minute", n, took.Seconds(), float64(n)/took.Minutes())
}
