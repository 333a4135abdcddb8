package chaoscmd

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
)

func newChaosMergeCommand() *cobra.Command {
	var out string
	var asJSON bool
	c := &cobra.Command{
		Use:   "merge DIR...",
		Short: "Merge the shards of a chaos or fuzz campaign into one verdict and one page",
		Long: `Reads the folders that "cluster chaos --shard" or "cluster fuzz --shard" wrote with --out. Each DIR
is such a folder, or has them up to four levels below it. The verdict and the page campaign.html
show the failures grouped by cause, the faults that struck, and the rare paths that no run reached.

The campaign is undecided if a shard is missing, is there twice, or did not finish, or if the shards
differ in their executable, program, flags, seeds or number. A violation in any shard is reported as
such, even then.

Exit codes: 0 the campaign passed, 1 a violation, 2 undecided, 3 usage error, a run could not be
executed, or the page could not be written.`,
		Example: `  cluster chaos --seeds 1-1000 --shard 1/2 --out shards/1
  cluster chaos --seeds 1-1000 --shard 2/2 --out shards/2
  cluster chaos merge shards`,
		Args: cli.Arguments(1, math.MaxInt),
		RunE: func(c *cobra.Command, dirs []string) error {
			if out == "" {
				out = "."
				if info, err := os.Stat(dirs[0]); len(dirs) == 1 && err == nil && info.IsDir() {
					out = dirs[0]
				}
			}
			return merge(c, dirs, out, asJSON)
		},
	}
	c.Flags().StringVar(&out, "out", "",
		"write campaign.html to this `directory`, replacing an earlier one (default: DIR if there is only one, "+
			"otherwise the current directory)")
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object")
	return c
}

// merge prints the verdict of the shards in dirs, even if it cannot write their page to out.
func merge(c *cobra.Command, dirs []string, out string, asJSON bool) error {
	cli.SetStep(c, "reading the shards")
	r := campaign.Merge(dirs)
	err := os.Remove(filepath.Join(out, campaign.PageFile)) // an earlier verdict must not outlive a failed write
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = r.WritePage(out)
	}
	if err != nil {
		err = fmt.Errorf("write the page: %w; name another directory with --out", err)
	}
	if asJSON {
		err = errors.Join(err, cli.PrintJSON(c, r.JSON()))
	} else {
		err = errors.Join(err, r.Print(c.OutOrStdout()))
	}
	exit := &cli.ExitError{Code: r.Judgement.ExitCode()}
	switch {
	case err != nil:
		return testcmd.ExitAlso(exit, err)
	case exit.Code != cli.ExitOK:
		return exit
	}
	return nil
}
