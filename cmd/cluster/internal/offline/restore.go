package offline

import (
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// standardStream is the file name for standard input and output.
const standardStream = "-"

// findState returns the newest state in source, or that of o.To. It prints a warning for everything that the state
// leaves out.
func findState(c *cobra.Command, source string, o storedstate.Options) (storedstate.Found, error) {
	cli.SetStep(c, "reading "+source)
	found, err := storedstate.Find(c.Context(), source, withStreams(c, o))
	printWarnings(c, found.Notes)

	hasBackup := isBackup(source) || archive.Is(source) || o.Backup != ""
	if hasBackup && storedstate.IsCorrupt(err) {
		err = &cli.ExitError{Code: cli.ExitBad, Err: err}
	}
	return found, err
}

// withStreams connects o to the command's input and progress line.
func withStreams(c *cobra.Command, o storedstate.Options) storedstate.Options {
	o.Stdin = c.InOrStdin()
	o.Progress = func(step string) { cli.SetStep(c, step) }
	return o
}

func printWarnings(c *cobra.Command, notes []string) {
	for _, note := range notes {
		cli.Println(c.ErrOrStderr(), "warning:", note)
	}
}

// readBackup unpacks a backup into a temporary checkpoint directory, and calls do with it.
func readBackup(c *cobra.Command, path string, do func(folder string) error) error {
	return cli.WithScratch(c, func(scratch string) error {
		found, err := findState(c, path, storedstate.Options{Scratch: scratch})
		if err != nil {
			return err
		}
		return do(found.Checkpoint)
	})
}

// isBackup reports whether a path is a file, a pipe or standard input.
func isBackup(path string) bool {
	info, err := os.Stat(path)
	return path == standardStream || err == nil && (info.Mode().IsRegular() || info.Mode()&fs.ModeNamedPipe != 0)
}

func NewRestoreCommand() *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:   "restore FILE --data DIR",
		Short: "Create a cluster when you have a backup, or an archive and a moment to go back to",
		Long: `Creates data directories whose replicas all start from the state in a backup. Every byte is
verified, and FILE is not modified. Use - as FILE for standard input.

Choose it when you have a backup or an archive. For a replica's folder, use "cluster import".

FILE may be an archive of "cluster backup --follow". --to then selects a round or a time. The rounds
since the backup before it run again, and their roots must be those that the cluster recorded.
"cluster inspect" lists the times that an archive covers, and "cluster replay --calls" its calls.
--to is needed if newer rounds may be in a renamed or compressed file, or have no backup yet.

By default, it creates the directory of a local cluster of --nodes replicas, for
"cluster up --data". With --id, it creates the directory of one replica for "cluster node". Repeat
the restore for every member, with the same FILE, --cluster-id and members. The cluster starts
working once a majority of its members runs; the others can follow.

The new cluster gets a new cluster identity, so it refuses to talk to replicas of the old cluster or
of other restores. Their data is not touched. It also rejects client sessions that were opened after
the backup.

Exit codes: 0 created, 1 the file is corrupt or truncated, or a root differs, 3 the file is missing,
--to is needed, ambiguous or not covered, or the directory could not be created.`,
		Example: `  cluster restore monday.backup --data ./again
  cluster up --data ./again
  cluster restore archive --to '2027-01-02 14:03' --data ./before`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(c, args[0]); err != nil {
				return cli.UsageError(c, err)
			}
			if _, err := os.Stat(args[0]); err != nil && args[0] != standardStream {
				return err
			}
			if !isBackup(args[0]) && !archive.Is(args[0]) {
				return fmt.Errorf("%s is not a backup file: for a folder, use cluster import", args[0])
			}
			return corruptionExit(o.run(c, args[0]))
		},
	}
	o.register(c)
	return c
}
