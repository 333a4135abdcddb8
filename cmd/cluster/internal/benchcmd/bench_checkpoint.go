package benchcmd

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm/bench"
)

// restoreCommand is the hidden command that `cluster bench checkpoint` runs to restore a checkpoint in a new process.
const restoreCommand = "bench-restore"

func NewBenchRestoreCommand() *cobra.Command {
	return &cobra.Command{
		Use:    restoreCommand + " DIR",
		Hidden: true,
		Args:   cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := bench.RestoreChild(args[0])
			if err != nil {
				return err
			}
			return json.NewEncoder(c.OutOrStdout()).Encode(r)
		},
	}
}

// benchCheckpoint holds the flags of `cluster bench checkpoint`.
type benchCheckpoint struct {
	json   bool
	config bench.Config
}

func newBenchCheckpointCommand() *cobra.Command {
	var b benchCheckpoint
	c := &cobra.Command{
		Use:   "checkpoint",
		Short: "Measure the cost of writing, transferring and restoring checkpoints",
		Long: `Measures checkpoints against the project's performance targets. The parts, as --only names them:

  - bytes: bytes written when few pages are dirty
  - merges: write amplification from merging checkpoint files, and peak disk use, in a long run
  - speed: writing and verifying a full state, compared with plain files and plain hashing
  - transfer, compression: bytes sent to followers, and the possible gain from compression
  - rounds: round latency while a checkpoint is being written
  - canisters: checkpoints of many modified programs
  - restore: restoring states of several sizes in a separate process, also after scattered writes

It takes up to four minutes, 3 GiB of disk and 2 GiB of memory.

Exit code 0 if the benchmark ran, whatever its results; 3 if it could not run.`,
		Example: `  cluster bench checkpoint
  cluster bench checkpoint --json > result.json
  cluster bench checkpoint --only restore --restore 64,1024,4096 --dir /data/tmp`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return b.run(c) },
	}
	c.Flags().BoolVar(&b.json, "json", false, "print JSON")
	c.Flags().StringVar(&b.config.Dir, "dir", "",
		"`directory` on the disk to measure (default: the system's temporary directory)")
	c.Flags().StringSliceVar(&b.config.Only, "only", nil,
		"measure only these `parts`: "+strings.Join(bench.Parts(), ", "))
	c.Flags().IntSliceVar(&b.config.Restore, "restore", []int{64, 1024},
		"state sizes to restore, in `MiB`, at most 4096 (which adds a minute and 10 GiB of disk)")
	c.Flags().IntVar(&b.config.Canisters, "canisters", 10_000,
		"number of programs that the part \"canisters\" modifies before each checkpoint")
	return c
}

func (b *benchCheckpoint) run(c *cobra.Command) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("measure checkpoints: %w", err)
	}
	b.config.RestoreCommand = []string{self, restoreCommand}
	b.config.Progress = func(what string) { fmt.Fprintf(c.ErrOrStderr(), "measuring %s\n", what) }
	result, err := bench.Run(c.Context(), b.config)
	if err != nil {
		err = fmt.Errorf("measure checkpoints: %w", err)
	}
	if result == nil {
		return err
	}
	return cli.WriteFinished(c.Context(), err, func() error {
		if b.json {
			return result.WriteJSON(c.OutOrStdout())
		}
		return result.WriteText(c.OutOrStdout())
	})
}
