package offline

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// importOptions are the flags of `cluster import`.
type importOptions struct {
	data          string
	nodes         int
	id, clusterID string
	members       []string
	to            moment.Moment
	backup        string
	accepted      cli.Accepted
	asJSON        bool
}

func NewImportCommand() *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:   "import FOLDER --data DIR",
		Short: "Create a cluster when you have only a replica's folder or a checkpoint",
		Long: `Creates the data directories of a new cluster, whose replicas all start from the state in FOLDER,
with an empty log. Every byte is verified and copied, so replicas share no files. FOLDER is not
modified. It can be:

  - a stopped replica's directory: its newest valid checkpoint and all later rounds are used
  - a cluster's directory: the replica with the newest readable state is used
  - a checkpoint, which you can copy with cp -r even while its replica runs
  - an archive, a backup file, or - for standard input

Choose it when you have only a replica's data. For a backup, use "cluster restore".

It refuses to leave out writes that may have been acknowledged. If they can still be read, as in the
log of a running replica, only --to leaves them out. If they are lost with corrupt or missing files,
--accept lost-writes goes on without them. "cluster drill restore --data FOLDER" takes the same
state, so it rehearses this import.

--to imports the state of an earlier round or time, for example the last one before a bad call. The
replicas of FOLDER must be stopped, and their checkpoints and log must still cover it. The log often
reaches further back than the checkpoints: --from adds an older backup to start from.

By default, it creates the directory of a local cluster of --nodes replicas, for "cluster up --data"
or "cluster run --data". With --id, it creates the directory of one replica for "cluster node".
Repeat the import for every member, with the same FOLDER, --cluster-id and members. The cluster
starts working once a majority of its members runs.

The new cluster gets a new cluster identity, so it refuses to talk to replicas of the old cluster or
of other imports. Their data is not touched.

Exit codes: 0 created, 1 the checkpoint is corrupt, or a root differs with --from, 3 there is no
checkpoint, writes would be left out, --to is ambiguous or not covered, or the directory could not
be created.`,
		Example: `  cluster import ./demo/n1 --data ./rebuilt --nodes 5
  cluster up --data ./rebuilt
  cluster import ./demo --to 4711 --data ./before
  cluster import ./demo --from monday.backup --to 14:03 --data ./before
  cluster import ./checkpoint-2048-2-0 --data /var/lib/lockstep \
    --cluster-id demo --id n1 --member n2 --member n3`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(c, args[0]); err != nil {
				return cli.UsageError(c, err)
			}
			return corruptionExit(o.run(c, args[0]))
		},
	}
	o.register(c)
	c.Flags().StringVar(&o.backup, "from", "", "`backup` of the same cluster, from which the log of FOLDER continues")
	return c
}

func (o *importOptions) register(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&o.data, "data", "", "directory to create; an existing one must be empty")
	f.Var(&o.to, "to", "last round or time to include, "+cli.MomentExamples+" (default: all)")
	f.IntVar(&o.nodes, "nodes", localcluster.DefaultNodes, "number of replicas of a local cluster")
	f.StringVar(&o.id, "id", "", "create only the data directory of the replica with this name, for cluster node")
	f.StringVar(&o.clusterID, "cluster-id", "", "with --id: name of the cluster")
	f.StringArrayVar(&o.members, "member", nil, "with --id: name of another replica of the new cluster (repeatable)")
	o.accepted.Register(c, cli.LostWrites)
	f.BoolVar(&o.asJSON, "json", false, "print JSON")
}

func (o *importOptions) check(c *cobra.Command, source string) error {
	var errs []error
	if o.data == "" {
		errs = append(errs, errors.New("--data is missing: name the folder to make"))
	}
	errs = append(errs, checkTo(c, o.to))
	if o.id != "" && (o.to.IsRelative || o.to.IsZero() && archive.Is(source)) {
		errs = append(errs, errors.New("all members must restore the same round: with --id, give --to a round, "+
			"or a time with its date and zone, such as '2027-01-02 14:03 +01:00'"))
	}
	if o.id == "" && (o.clusterID != "" || len(o.members) > 0) {
		errs = append(errs, errors.New("--cluster-id and --member go with --id"))
	}
	if o.id != "" && c.Flags().Changed("nodes") {
		errs = append(errs,
			errors.New("--nodes makes a local cluster, --id the folder of one replica: use one of them"))
	}
	if o.id != "" && o.clusterID == "" {
		errs = append(errs, errors.New("--cluster-id is missing"))
	}
	if o.nodes < 1 || o.nodes > localcluster.MaxNodes || len(o.members)+1 > localcluster.MaxNodes {
		errs = append(errs, fmt.Errorf("a cluster has 1 to %d replicas", localcluster.MaxNodes))
	}
	return errors.Join(errs...)
}

// checkTo refuses --to 0, which would otherwise mean all rounds.
func checkTo(c *cobra.Command, to moment.Moment) error {
	if c.Flags().Changed("to") && to.IsZero() {
		return errors.New("invalid --to 0: rounds are numbered from 1")
	}
	return nil
}

// checkOmissions refuses the state of a round if it may lack acknowledged writes. Accepting a loss does not cover
// writes that can still be read.
func (o *importOptions) checkOmissions(omits storedstate.Omissions, round uint64) error {
	stopHere := fmt.Sprintf("To stop at that round all the same, use --to %d", round)
	switch {
	case omits.InUse:
		return fmt.Errorf("a replica is running, and its log may have writes after round %d: stop it first, or use "+
			"cluster backup. %s", round, stopHere)
	case omits.Unread:
		return fmt.Errorf("the parts that the warnings name may have writes after round %d. %s", round, stopHere)
	case omits.Lost && !o.accepted.Has(cli.LostWrites):
		return fmt.Errorf("acknowledged writes may be lost, as the warnings say: take the folder of another replica. "+
			"To go on from round %d without them, add %s", round, cli.LostWrites.Flag())
	}
	return nil
}

// imported is the result that `cluster import` and `cluster restore` print.
type imported struct {
	Data string `json:"data"`
	From string `json:"from"`
	// LogRounds is the number of rounds applied from the log after the checkpoint.
	LogRounds uint64 `json:"log_rounds"`
	Round     uint64 `json:"round"`
	Root      string `json:"root"`
	*storedstate.Position

	isPeriodic bool // a program has a method under //lockstep:every
}

func (o *importOptions) run(c *cobra.Command, from string) error {
	copies := o.nodes
	if o.id != "" {
		copies = 1
	}

	var done imported
	err := withScratchAt(c, o.data, copies, func(scratch string) error {
		options := storedstate.Options{Scratch: scratch, To: o.to, Backup: o.backup, Skims: true}
		source, err := findState(c, from, options)
		if err != nil {
			return err
		}
		if o.id != "" && source.EndsEarly {
			return errors.New("all members must restore the same round, and another replica's log may be longer: " +
				"with --id, give --to a round, or a time within the log")
		}

		state, err := snapshot.OpenDir(source.Checkpoint)
		if err != nil {
			return err
		}
		done = imported{Data: o.data, From: source.From, LogRounds: source.LogRounds, Round: state.Round,
			Root: state.Root.String(), Position: source.Position, isPeriodic: hasPeriodicMethod(state)}
		if done.Position == nil && done.LogRounds > 0 { // no later round attests the end of a log
			done.Position = &storedstate.Position{}
		}
		if err := errors.Join(state.Close(), o.checkOmissions(source.Omits, done.Round)); err != nil {
			return err
		}
		return o.fill(c, source.Checkpoint)
	})
	if err != nil {
		return err
	}

	// A closed pipe ends the process, so the temporary copy of the state must be gone by now.
	return o.print(c, done)
}

// hasPeriodicMethod reports whether a leader would change the state by itself. It ignores corruption, which fill
// reports.
func hasPeriodicMethod(state *snapshot.Checkpoint) bool {
	canisters, _ := statesource.FromCheckpoint(state)
	return slices.ContainsFunc(canisters, func(c statesource.Canister) bool {
		module, _ := c.Module()
		return len(metadata.ParsePeriods(gostate.CustomSections(module)[metadata.PeriodicSection])) > 0
	})
}

// fill creates the data directory. Ctrl-C removes partial results, so the same command can be run again.
func (o *importOptions) fill(c *cobra.Command, checkpoint string) error {
	cli.SetStep(c, "verifying the state and copying it to "+o.data)
	dir, err := filepath.Abs(o.data)
	if err != nil {
		return err
	}
	if o.id != "" {
		defer cli.OnAbort(c, removeNew(filepath.Dir(dir), regexp.QuoteMeta(filepath.Base(dir))+`\.importing-\d+`))()
		defer cli.OnAbort(c, removeNew(dir, `importing-\d+`))()
		return node.Import(node.Founding{DataDir: o.data, ClusterID: o.clusterID, ID: o.id,
			Members: append([]string{o.id}, o.members...)}, checkpoint)
	}
	defer cli.OnAbort(c, removeNew(dir, `n\d(\.importing-\d+)?|cluster\.json|logs`))()
	_, err = localcluster.ImportCluster(checkpoint, o.data, o.nodes)
	return err
}

// removeNew lists dir now, and returns a cleanup function. That function removes the entries of dir that have appeared
// since and whose names match the regular expression pattern.
func removeNew(dir, pattern string) func() {
	before, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return func() {}
	}
	ours := regexp.MustCompile("^(" + strings.ToValidUTF8(pattern, ".") + ")$")
	return func() {
		// Scan twice, since a concurrent writer may rename a temporary folder during the first pass.
		for range 2 {
			entries, _ := os.ReadDir(dir) // it may not have been made yet
			for _, e := range entries {
				if ours.MatchString(e.Name()) && !has(before, e.Name()) {
					cli.RemoveBusy(filepath.Join(dir, e.Name()))
				}
			}
		}
	}
}

func has(entries []os.DirEntry, name string) bool {
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == name })
}

func (o *importOptions) print(c *cobra.Command, done imported) error {
	if o.asJSON {
		return cli.PrintJSON(c, done)
	}
	w, behind := c.OutOrStdout(), ""
	if done.LogRounds == 1 {
		behind = " and 1 later round of the log"
	} else if done.LogRounds > 1 {
		behind = fmt.Sprintf(" and %d later rounds of the log", done.LogRounds)
	}
	cli.Printf(w, "%s begins with %s%s: round %d, root %s\n", o.data, done.From, behind, done.Round, done.Root)
	if done.Position != nil {
		printPosition(w, done.Round, done.Position)
	}

	start := "cluster node"
	if o.id == "" {
		start = "cluster up"
		cli.Printf(w, "%d replicas; start them with: cluster up --data %s\n", o.nodes, cli.QuoteArg(o.data))
	}
	if done.isPeriodic {
		cli.Printf(w, "a periodic method will run at once; to keep the state as it is, use %s --no-periodic\n", start)
	}
	return nil
}

func printPosition(w io.Writer, round uint64, p *storedstate.Position) {
	if p.IsVerified {
		cli.Println(w, "the root is verified: the cluster has recorded the same one")
	} else {
		cli.Println(w, "the root is unverified: no record of the cluster confirms it")
	}
	if p.Time.IsZero() {
		return
	}

	when := moment.Format(p.Time)
	if _, offset := p.Time.Local().Zone(); offset != 0 {
		when += " (" + p.Time.UTC().Format(time.DateTime) + " UTC)"
	}
	cli.Printf(w, "round %d is of %s\n", round, when)
	if p.LeftOut == nil {
		cli.Println(w, "no later call is recorded before that log or history ends")
		return
	}
	fmt.Fprintf(w, "the first call left out: %v\n", p.LeftOut)
}
