package offline

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// replayOptions are the flags of `cluster replay`.
type replayOptions struct {
	from     string
	to       moment.Moment
	tracker  string
	optLevel string
	workers  int
	scratch  string
	asJSON   bool

	calls        bool
	method       string
	untilChanged string
	since        moment.Moment

	// backup is set if --from names a backup. from is then its unpacked checkpoint.
	backup *timeline.Start
}

func NewReplayCommand() *cobra.Command {
	var o replayOptions
	c := &cobra.Command{
		Use:   "replay DIR",
		Short: "Execute a log or an archive again, when you doubt a root or look for a bad call",
		Long: `Executes the Raft log in a replica's data directory again, on a fresh state machine. After every
round, it compares the root with the one that the cluster recorded, in a later log entry or in a
checkpoint. For a cluster's directory, it replays each replica's log in turn. The roots must not
depend on --tracker, --opt-level or --workers. A mismatch is traced to its round, message, program,
page and bytes. The directory is not modified, and is refused if it is in use.

Choose it when you doubt a root or look for a bad call. "cluster verify" only checks the files.

The last rounds of the log have no recorded root yet, and may be uncommitted. They are replayed too.

DIR may be an archive of "cluster backup --follow", also while that is written.

--calls lists each call with its round, time, arguments and result. Queries are not in the log.
--until-changed names the first call that changes a field of a Go program, and says if it can have
missed an earlier one. "cluster inspect --state" shows the paths of the fields.

Release 0.1.0 miscompiles some expressions, mostly at --opt-level none, so its logs may hold wrong
results that differ on replay. The output has a note when this is the likely cause of a mismatch.

Exit codes: 0 all roots match, 1 a root differs or the log is corrupt, 2 nothing could be compared,
a member's log is lost, the log ends before --to, or --until-changed found no change, 3 the replay
could not run.`,
		Example: `  cluster replay ./demo
  cluster replay ./demo/n1
  cluster replay ./demo/n1 --tracker compare --opt-level none --workers 1
  cluster replay ./demo/n1 --from checkpoint-2048-2-0 --to 3000
  cluster replay archive --calls --since 14:00 --method Cancel
  cluster replay archive --until-changed 'balances["alice"]' --since 14:00`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(c); err != nil {
				return cli.UsageError(c, err)
			}
			switch {
			case o.calls:
				return o.withPast(c, args[0], o.listCalls)
			case o.untilChanged != "":
				return o.withPast(c, args[0], o.findChange)
			case archive.Is(args[0]):
				return o.withPast(c, args[0], o.checkArchive)
			case isBackup(o.fromPath()):
				return o.runFromBackup(c, args[0])
			}
			return o.runAll(c, args[0])
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.calls, "calls", false, "list the calls and their results")
	f.StringVar(&o.method, "method", "", "with --calls: list only the calls of this `[PROGRAM.]METHOD`")
	f.StringVar(&o.untilChanged, "until-changed", "", "find the first call that changes the field at this `path`")
	f.Var(&o.since, "since", "with --calls or --until-changed: first round or time, "+cli.MomentExamples)
	f.Var(&o.to, "to", "last round or time to replay (default: all)")
	f.StringVar(&o.from, "from", "",
		"state to start from: \"empty\", a checkpoint or a backup (default: the oldest state for which the log "+
			"still holds all later entries); --calls and --until-changed use it only to reach further back")
	f.StringVar(&o.tracker, "tracker", string(memstore.TrackerAuto),
		"mechanism that finds dirty pages (auto picks the fastest available): "+cli.Trackers())
	f.StringVar(&o.optLevel, "opt-level", "",
		"optimisation level of the WebAssembly compiler (default: tiered): "+cli.OptLevels())
	f.IntVar(&o.workers, "workers", 0, "number of programs executed in parallel within a round (0: one per CPU)")
	f.StringVar(&o.scratch, "scratch", "",
		"directory for temporary states (default: the system's temporary directory)")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object for each replica, span or call")
	return c
}

func (o *replayOptions) check(c *cobra.Command) error {
	errs := []error{checkTo(c, o.to)}
	switch {
	case c.Flags().Changed("until-changed") && o.untilChanged == "":
		errs = append(errs, errors.New(`--until-changed needs a path, such as 'balances["alice"]'`))
	case o.calls && o.untilChanged != "":
		errs = append(errs, errors.New("use either --calls or --until-changed"))
	case o.method != "" && !o.calls:
		errs = append(errs, errors.New("--method goes with --calls"))
	case !o.since.IsZero() && !o.calls && o.untilChanged == "":
		errs = append(errs, errors.New("--since goes with --calls or --until-changed"))
	case (o.calls || o.untilChanged != "") && o.from != "" && !isBackup(o.fromPath()) && !isDir(o.fromPath()):
		errs = append(errs, fmt.Errorf("--from %s: with --calls or --until-changed, name a backup file", o.from))
	case o.to.IsTime() && o.since.Time.After(o.to.Time), o.to.Round > 0 && o.since.Round > o.to.Round:
		errs = append(errs, fmt.Errorf("--since %v is after --to %v", o.since, o.to))
	}

	if o.tracker != "" {
		if _, err := memstore.ParseTracker(o.tracker); err != nil {
			errs = append(errs, fmt.Errorf("--tracker: %w", err))
		}
	}
	if err := (canister.EngineConfig{OptLevel: canister.OptLevel(o.optLevel)}).Validate(); err != nil {
		errs = append(errs, fmt.Errorf("--opt-level: %w", err))
	}
	if o.workers < 0 || o.workers > 1024 {
		errs = append(errs, fmt.Errorf("--workers %d: use 0 to 1024", o.workers))
	}
	return errors.Join(errs...)
}

// runAll replays the log of the replica in dir, or of every replica if dir is a local cluster's directory. It returns
// the worst result.
func (o *replayOptions) runAll(c *cobra.Command, dir string) error {
	folders, err := replicaFolders(dir)
	if err != nil {
		return err
	}
	lacksMember := warnOfMissingMembers(c, dir)
	lacksLog := warnOfMissingLogs(c, dir)

	var worst *cli.ExitError
	if lacksMember || lacksLog {
		worst = &cli.ExitError{Code: cli.ExitUndecided, Err: fmt.Errorf("%s: not every member's log was replayed", dir)}
	}
	for _, folder := range folders {
		if len(folders) > 1 && !o.asJSON {
			fmt.Fprintf(c.OutOrStdout(), "%s:\n", folder)
		}
		err := o.run(c, folder)
		var code *cli.ExitError
		if err != nil && !errors.As(err, &code) {
			return err
		}
		if code == nil {
			continue
		}
		if worst == nil {
			worst = &cli.ExitError{Code: code.Code}
		}
		worst.Code, worst.Err = min(worst.Code, code.Code), errors.Join(worst.Err, code.Err)
	}
	if worst != nil {
		return worst
	}
	return nil
}

// replicaFolders returns the folders at or in dir that have a log.
func replicaFolders(dir string) ([]string, error) {
	folders := replicadir.WithLog(dir)
	switch err := localcluster.CheckVersions(dir); {
	case err != nil || len(folders) > 0:
		return folders, err
	case layout.Has(dir, layout.ClusterFile):
		return nil, fmt.Errorf("the run in %s has no replica with a %s", dir, layout.LogFile)
	}
	return []string{dir}, nil // opening it reports the error
}

func (o *replayOptions) run(c *cobra.Command, dir string) error {
	folder, err := replay.OpenFolder(dir)
	if _, ok := errors.AsType[*logstore.DamageError](err); ok {
		return &cli.ExitError{Code: cli.ExitBad, Err: err}
	}
	if err != nil {
		return err
	}
	defer folder.Close()
	if o.backup != nil {
		if err := storedstate.CheckSameCluster(o.backup, dir); err != nil {
			return err
		}
	}
	to, isLate, err := o.lastRound(folder)
	if err != nil {
		return err
	}

	cli.SetStep(c, "replaying the log of "+dir)
	ctx, forget := cli.CancelledBySignal(c, "ending after this round")
	defer forget()
	report, err := replay.Replay(ctx, replay.Config{
		Log: folder.Log, Checkpoints: folder.Checkpoints, From: o.from, To: fsm.RoundNumber(to), Scratch: o.scratch,
		Options: o.machineOptions(),
	})
	if _, ok := errors.AsType[*replay.EntryError](err); ok {
		return &cli.ExitError{Code: cli.ExitBad,
			Err: fmt.Errorf("%s, after round %d: %w; take the folder of another replica", dir, report.Round, err)}
	}
	if err != nil {
		return corruptionExit(fmt.Errorf("replay %s: %w", dir, err))
	}

	if o.backup != nil {
		report.From = o.backup.Name
	}
	return o.conclude(c, dir, &report, isLate || uint64(report.Round) < o.to.Round)
}

func (o *replayOptions) machineOptions() replay.Options {
	return replay.Options{Tracker: memstore.Tracker(o.tracker), OptLevel: canister.OptLevel(o.optLevel),
		Workers: o.workers}
}

// conclude prints a report, and returns the error with its exit code. isShort is set if the log ends before --to.
func (o *replayOptions) conclude(c *cobra.Command, dir string, report *replay.Report, isShort bool) error {
	if err := printReplay(c.OutOrStdout(), dir, report, o.asJSON); err != nil {
		return err
	}
	switch {
	case report.Finding != nil:
		return &cli.ExitError{Code: cli.ExitBad}
	case isShort:
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: fmt.Errorf("%s: %v was not reached: the log ends with round %d", dir, o.to, report.Round)}
	case compared(report) == 0:
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: fmt.Errorf("%s: there are no roots to compare with: no replayed round is attested or has a checkpoint",
				dir)}
	}
	return nil
}

// replayed is the JSON output of `cluster replay` for one replica.
type replayed struct {
	Replica string `json:"replica"` // its data folder
	*replay.Report
}

// compared returns the number of roots that were checked against a recorded root.
func compared(r *replay.Report) uint64 { return r.Attested + r.Known + comparedCheckpoints(r) }

func comparedCheckpoints(r *replay.Report) (n uint64) {
	for _, c := range r.Checkpoints {
		if c.Compared {
			n++
		}
	}
	return n
}

func printReplay(w io.Writer, dir string, r *replay.Report, asJSON bool) error {
	if asJSON {
		return cli.WriteIndentedJSON(w, &replayed{dir, r})
	}
	cli.Printf(w, "from %s (round %d) to round %d, log index %d: %d rounds, %d messages in %s\n",
		r.From, r.FromRound, r.Round, r.Index, r.Rounds, r.Messages, r.Elapsed.Round(time.Millisecond))
	fmt.Fprintf(w, "root %s\n", r.Root)
	cli.Printf(w, "compared with the roots that %d later rounds attest%s, and with %d checkpoints on the way\n",
		r.Attested, attestedUpTo(r), comparedCheckpoints(r))
	for _, c := range r.Checkpoints {
		if !c.Compared {
			cli.Printf(w, "not compared: %s: %s\n", c.Path, c.Note)
		}
	}
	switch {
	case r.Finding != nil:
		printFinding(w, r.Finding)
	case compared(r) > 0:
		cli.Println(w, "every root agrees")
	}
	return nil
}

// attestedUpTo returns a note that names the last round whose root is attested in the log, or "" if there is none. A
// root is attested only by a later round, so the note also names any unattested rounds at the end.
func attestedUpTo(r *replay.Report) string {
	switch {
	case r.Attested == 0:
		return ""
	case r.LastAttested < r.Round:
		return fmt.Sprintf(" (the newest is that of round %d: no later round attests rounds %d to %d)", r.LastAttested,
			r.LastAttested+1, r.Round)
	}
	return fmt.Sprintf(" (the newest is that of round %d)", r.LastAttested)
}

func printFinding(w io.Writer, f *replay.Finding) {
	cli.Printf(w, "ROUND %d DIFFERS (round %d agreed)\n  replayed %s\n  expected %s (%s)\n", f.Round, f.Since, f.Got,
		f.Want, f.Says)
	if c := f.Cause; c != nil {
		cli.Printf(w, "message %d of %d of round %d (log index %d): "+
			"%s %s.%s, session %d sequence %d, %d bytes of argument\n",
			c.Position, c.Messages, c.Round, c.Index, c.Kind, c.Canister, c.Method, c.Session, c.Sequence, c.ArgBytes)
	}
	if f.Difference != nil {
		fmt.Fprintf(w, "A: %s\nB: %s\n", f.A, f.B)
		printStateDifference(w, f.Difference)
	}
	for _, n := range f.Notes {
		cli.Printf(w, "note: %s\n", n)
	}
}
