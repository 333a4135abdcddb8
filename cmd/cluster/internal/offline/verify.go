package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func NewVerifyCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "verify DIR…",
		Short: "Check stored files for corruption, when you doubt a disk or a copy",
		Long: `Verifies every byte of each checkpoint: its metadata, every page against its hash, and the root hash
of every program's memory. The argument is a checkpoint, a directory of checkpoints, a replica's or
a cluster's data directory, or a backup file. The first error in each checkpoint is reported with
its file and offset. Checkpoints that a replica has already quarantined as corrupt are listed but
not verified.

Choose it when you doubt a disk or a copy. It runs no program; "cluster drill restore" does.

The log of each stopped replica is verified too: every entry, the term and the vote. The log of a
running replica is skipped. In an archive, every backup and every round's checksum is verified.

Exit codes: 0 all are valid, 1 a checkpoint or log is corrupt, 3 there is no checkpoint to verify or
a file could not be read.`,
		Example: `  cluster verify ./demo
  cluster verify ./demo/n1/checkpoints/checkpoint-2048-2-0`,
		Args: cli.Arguments(1, 1000),
		RunE: func(c *cobra.Command, args []string) error {
			return verifyFolders(c, args, asJSON)
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object for each checkpoint and each corrupt log")
	return c
}

// checked is the result of `cluster verify` for one checkpoint or log.
type checked struct {
	Path     string  `json:"path"`
	Sound    bool    `json:"sound"`
	Index    uint64  `json:"index,omitempty"`
	Term     uint64  `json:"term,omitempty"`
	Round    uint64  `json:"round,omitempty"`
	Root     string  `json:"root,omitempty"`
	Memories int     `json:"memories,omitempty"`
	Files    int     `json:"files,omitempty"`
	Pages    uint64  `json:"pages,omitempty"`
	Bytes    uint64  `json:"bytes,omitempty"`
	Seconds  float64 `json:"seconds,omitempty"`
	// File, Offset and Fault describe the first corruption found.
	File   string `json:"file,omitempty"`
	Offset int64  `json:"offset,omitempty"`
	Fault  string `json:"fault,omitempty"`
	// Note says why the checkpoint or log was skipped, or is "" if it was verified.
	Note string `json:"note,omitempty"`
	// Log is set for a log file, and for the rounds of an archive. valid names their verified contents.
	Log   bool `json:"log,omitempty"`
	valid string
}

func verifyFolders(c *cobra.Command, dirs []string, asJSON bool) error {
	w := c.OutOrStdout()
	code, verified := cli.ExitOK, 0
	for _, dir := range dirs {
		if isBackup(dir) {
			result, err := verifyBackup(c, dir)
			if err != nil {
				return err
			}
			result.print(w, asJSON)
			verified++
			continue
		}

		verify := verifyFolder
		if archive.Is(dir) {
			verify = verifyArchive
		}
		n, err := verify(c, dir, func(result *checked) {
			if result.print(w, asJSON); result.Fault != "" {
				code = cli.ExitBad
			}
		})
		if err != nil {
			return err
		}
		verified += n
	}
	if verified == 0 && code == cli.ExitOK {
		return errors.New("all checkpoints there are quarantined, so nothing was checked; name one of them to check it")
	}
	if code != cli.ExitOK {
		return &cli.ExitError{Code: code}
	}
	return nil
}

// verifyFolder verifies the checkpoints and logs in dir, and passes each result to report. It returns the number of
// checkpoints. A folder without any is an error, unless it has a corrupt log.
func verifyFolder(c *cobra.Command, dir string, report func(*checked)) (int, error) {
	found, quarantined, findErr := storedstate.Checkpoints(dir)
	if findErr != nil && !errors.Is(findErr, storedstate.ErrNoCheckpoint) {
		return 0, findErr
	}
	warnOfMissingMembers(c, dir)

	for _, path := range quarantined {
		report(&checked{Path: path, Note: "quarantined by its replica as corrupt; see its file REASON"})
	}
	for i, path := range found {
		cli.SetStep(c, fmt.Sprintf("verifying checkpoint %d of %d, %s", i+1, len(found), path))
		result, err := verifyOne(path)
		if err != nil {
			return 0, err
		}
		report(result)
	}
	cli.SetStep(c, "verifying the logs in "+dir)
	logs, err := verifyLogs(dir)
	if err != nil {
		return 0, err
	}
	for _, result := range logs {
		if report(result); result.Fault != "" {
			findErr = nil
		}
	}
	return len(found), findErr
}

// verifyBackup verifies a backup file. It stops at the first corruption.
func verifyBackup(c *cobra.Command, path string) (result *checked, err error) {
	err = readBackup(c, path, func(folder string) (err error) {
		cli.SetStep(c, "verifying "+path)
		if result, err = verifyOne(folder); err == nil {
			result.Path = path
		}
		return err
	})
	return result, err
}

func verifyOne(path string) (*checked, error) {
	began := time.Now()
	report, err := snapshot.Verify(path, fsm.Hashing())
	var corruption *snapshot.Damage
	switch {
	case errors.As(err, &corruption):
		if _, gone := os.Stat(path); errors.Is(gone, fs.ErrNotExist) {
			return &checked{Path: path, Note: "its replica removed it meanwhile"}, nil
		}
		return &checked{
			Path: path, File: corruption.File, Offset: corruption.Offset, Fault: corruption.Fault,
		}, nil
	case err != nil:
		return nil, fmt.Errorf("verify %s: %w", path, err)
	}
	return &checked{Path: path, Sound: true, Index: report.Index, Term: report.Term, Round: report.Round,
		Root: report.Root.String(), Memories: report.Memories, Files: report.Files, Pages: report.Pages,
		Bytes:   report.Bytes,
		Seconds: time.Since(began).Seconds()}, nil
}

func (c *checked) print(w io.Writer, asJSON bool) {
	switch {
	case asJSON && c.Log && c.Fault == "": // scripts expect only checkpoints from a valid folder
	case asJSON:
		_ = json.NewEncoder(w).Encode(c) // a write error cannot be reported anywhere
	case c.Note != "":
		fmt.Fprintln(w, cli.Hang(w, "skipped  ", c.Path+": "+c.Note))
	case c.Fault != "" && (c.Log || c.File == ""):
		fmt.Fprintf(w, "DAMAGED  %s\n%s\n", c.Path, cli.Hang(w, "         ", c.Fault))
	case c.Log:
		fmt.Fprintf(w, "log      %s\n         %s are valid\n", c.Path, c.valid)
	case c.Fault != "":
		fmt.Fprintf(w, "DAMAGED  %s\n%s\n", c.Path,
			cli.Hang(w, "         ", fmt.Sprintf("file %s, offset %d: %s", c.File, c.Offset, c.Fault)))
	default:
		fmt.Fprintf(w, "sound    %s\n         round %d, index %d, root %.16s…, %d files, %d pages, %s in %.2fs\n",
			c.Path, c.Round, c.Index, c.Root, c.Files, c.Pages, cli.BytesText(c.Bytes), c.Seconds)
	}
}

// newestCheckpoint returns the newest checkpoint at or in dir, and prints a note for each that cannot be opened.
func newestCheckpoint(w io.Writer, dir string) (string, error) {
	path, notes, err := storedstate.NewestCheckpoint(dir)
	for _, note := range notes {
		cli.Println(w, note)
	}
	return path, err
}
