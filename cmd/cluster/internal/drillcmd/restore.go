package drillcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// restoreOptions are the flags of `cluster drill restore`.
type restoreOptions struct {
	own             application.Spec
	nodes           int
	to              moment.Moment
	maxAge, maxTime time.Duration
	out             reportFolder
	junit           testcmd.JUnitFlag
	seed            uint64
	verbose, asJSON bool
}

// restoreMessages is the most messages of a --workload that the drill sends.
const restoreMessages = 1000

func newDrillRestoreCommand() *cobra.Command {
	o := restoreOptions{out: reportFolder{JSON: restoreJSON}}
	c := &cobra.Command{
		Use:   "restore --data FILE",
		Short: "Time a restore on a temporary cluster, when you need to know that a backup works",
		Long: `Restores a backup on a temporary local cluster. It verifies every byte, restores and starts all
replicas, sends messages, and compares the replicas' roots with the backup's root and with a replay
of the new log. It prints the age of the backup's newest round, the time to the first answer, and
the time to full redundancy, when every replica votes and has applied a new write.

Choose it when you need to know that a backup works. "cluster verify" only checks its bytes.

--data is a backup file, or the data directory of a replica or cluster, written by any release of
Lockstep. It is not modified. The drill needs room in TMPDIR for one copy of the state per replica,
and one more.

--data may also be an archive of "cluster backup --follow". Its age is the time since its writer
last reached the leader, so --max-age fails for a dead writer and passes for an idle cluster. Gaps
are warnings. --to rehearses the restore of an earlier moment.

By default each query method is called once, and any outcome is accepted. Each --query and then each
--call is sent once. A --workload is sent once, up to its first 1000 messages. A method that these
flags name must reply at least once.

Exit codes: 0 the backup restores; 1 it is corrupt, a root differs, a named method does not reply, a
property (Invariant…, AtRest…) is false, or --max-age or --max-time is exceeded; 2 undecided,
also if there are no programs; 3 usage error, the file is missing, or the drill could not run.`,
		Example: `  cluster drill restore --data monday.backup
  cluster drill restore --data monday.backup --query 'bank.Balance ["alice"]' \
    --max-age 26h --max-time 10m --out ./restore-report --json`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: testcmd.OtherLanguagesProperties,
		},
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	f := c.Flags()
	f.SortFlags = false
	testcmd.AddDataFlags(c, &o.own, "--data")
	cli.SetUsage(c, "data", "backup file or archive to restore, or the data directory of a replica or cluster")
	cli.SetUsage(c, "call",
		"update to send once to a restored program: '[NAME.]METHOD [ARG]', where NAME is the program; a leading "+
			"weight, as in cluster drill, is ignored (repeatable)")
	cli.SetUsage(c, "query", "query to send once, in the syntax of --call (repeatable)")
	cli.SetUsage(c, "workload",
		"JSON Lines file that lists or generates messages; the first 1000 are sent once (format: "+
			"docs/reference/workloads.md)")
	f.IntVar(&o.nodes, "nodes", 0, "number of replicas (default: as many as the backup's cluster had voters)")
	f.Var(&o.to, "to", "last round or time to restore, "+cli.MomentExamples+" (default: all)")
	f.Var((*moment.Duration)(&o.maxAge), "max-age",
		"fail if the backup's newest round, or the archive's end, is older than this, such as 1m or 2d")
	f.DurationVar(&o.maxTime, "max-time", 0,
		"fail if it takes longer than this until every replica votes and has applied a new write")
	f.StringVar(&o.out.Dir, "out", "", "write report.html and restore.json to this `directory`, replacing earlier ones")
	f.Uint64Var(&o.seed, "seed", 1, "seed for generated arguments")
	f.BoolVar(&o.verbose, "verbose", false, "print each phase as it begins")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object")
	o.junit.Register(c)
	testcmd.MarkRefusals(c, &o.junit, nil)
	return c
}

func (o *restoreOptions) check(c *cobra.Command) error {
	errs := []error{o.own.ValidateData()}
	if o.own.Data == "" {
		errs = append(errs, errors.New("--data is missing: name a backup file"))
	}
	if c.Flags().Changed("nodes") && (o.nodes < 1 || o.nodes > localcluster.MaxNodes) {
		errs = append(errs, fmt.Errorf("--nodes %d: use 1 to %d", o.nodes, localcluster.MaxNodes))
	}
	if c.Flags().Changed("to") && o.to.IsZero() {
		errs = append(errs, errors.New("invalid --to 0: rounds are numbered from 1"))
	}
	for flag, limit := range map[string]time.Duration{"max-age": o.maxAge, "max-time": o.maxTime} {
		if c.Flags().Changed(flag) && limit <= 0 {
			errs = append(errs, fmt.Errorf("--%s %v: use a positive duration", flag, limit))
		}
	}
	return errors.Join(append(errs, o.own.ValidateOutside(o.out.Dir))...)
}

func (o *restoreOptions) run(c *cobra.Command) error {
	if err := o.check(c); err != nil {
		return cli.UsageError(c, err)
	}
	return o.junit.Record(c, &o.own, func() error { return o.restore(c) })
}

func (o *restoreOptions) restore(c *cobra.Command) error {
	if err := o.out.Clear(); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	config, err := drillConfig(c, "", o.verbose)
	if err != nil {
		return err
	}
	config.Data, config.Nodes, config.Seed = o.own.Data, o.nodes, o.seed
	ctx, forget := cli.CancelledBySignal(c, "ending the drill")
	defer forget()
	var restored []workload.Module
	r := drill.Restore(ctx, drill.RestoreConfig{Config: config, MaxAge: o.maxAge, MaxTime: o.maxTime,
		ToRound: o.to.Round, ToTime: o.to.Time,
		Messages: func(s *workload.State, modules []workload.Module) ([]workload.Message, error) {
			restored = modules
			return o.messages(c, s, modules)
		}})
	cli.SetTerms(c, goterms.Of(restored...))
	shown := restoreReport{RestoreResult: &r, NotJudged: testcmd.WhyNotJudged(&o.own, restored),
		Terms: cli.Terms(c)}
	o.junit.Add(shown.Case(testcmd.GivenCommand(c)))
	page, written := o.out.Write(&r)
	if o.asJSON {
		err = cli.PrintJSON(c, shown.Terms.JSON(&r, wording.Export(&r)...))
	} else {
		err = shown.Print(c.OutOrStdout(), page)
	}
	return drillExit(r.Verdict, errors.Join(err, written))
}

// messages returns the messages that the flags specify.
func (o *restoreOptions) messages(c *cobra.Command, s *workload.State, modules []workload.Module) (
	messages []workload.Message, err error) {
	app := cli.NewApp(c, o.own)
	if err := app.OpenState(s, modules); err != nil {
		return nil, err
	}
	if len(app.Calls) > 0 {
		return s.Once(modules, app.Calls, o.seed), nil
	}
	if o.own.Workload == "" {
		return nil, nil
	}
	load, err := app.Load(o.seed)
	if err != nil {
		return nil, err
	}
	w, _, err := load.Open("")
	if err != nil {
		return nil, err
	}
	for i := range min(w.Len(), restoreMessages) {
		messages = append(messages, w.Message(o.seed, i))
	}
	return messages, nil
}
