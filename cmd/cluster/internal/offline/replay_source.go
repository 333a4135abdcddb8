package offline

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// withPast calls do with the rounds of an archive or a stopped replica. If a part of them is corrupt, do gets the rest,
// and the command exits with 1.
func (o *replayOptions) withPast(c *cobra.Command, source string,
	do func(*cobra.Command, *storedstate.Past) error) error {
	// A listing is often piped into head. SIGPIPE would end the process, and leave the user's data in scratch.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)

	isCorrupt := false
	err := cli.WithScratchIn(c, o.scratch, func(scratch string) error {
		options := withStreams(c, storedstate.Options{Scratch: scratch, Backup: o.from})
		past, err := storedstate.OpenPast(c.Context(), source, options)
		if err != nil {
			return err
		}
		defer past.Close()
		past.Runner.Options = o.machineOptions()

		printNotes := func() {
			var notes []string
			notes, isCorrupt = past.TakeNotes()
			printWarnings(c, notes)
		}
		printNotes()
		defer printNotes()
		return do(c, past)
	})

	switch {
	case errors.Is(err, syscall.EPIPE):
		return nil
	case storedstate.IsCorrupt(err):
		return &cli.ExitError{Code: cli.ExitBad, Err: err}
	case isCorrupt && (err == nil || errors.As(err, new(*cli.ExitError))):
		return &cli.ExitError{Code: cli.ExitBad, Err: fmt.Errorf("parts of %s are corrupt, and were left out", source)}
	}
	return err
}

// fromPath returns the path that --from names, or "". The word "empty" is no path, whatever the working directory
// holds.
func (o *replayOptions) fromPath() string {
	if o.from == replay.FromEmpty {
		return ""
	}
	return o.from
}

// runFromBackup is like runAll, and starts from the backup of --from.
func (o *replayOptions) runFromBackup(c *cobra.Command, dir string) error {
	return cli.WithScratchIn(c, o.scratch, func(scratch string) error {
		found, err := findState(c, o.from, storedstate.Options{Scratch: scratch})
		if err != nil {
			return err
		}
		if o.backup, err = timeline.OpenStart(o.from, found.Checkpoint); err != nil {
			return err
		}
		o.from = found.Checkpoint
		return o.runAll(c, dir)
	})
}

// lastRound returns the round that --to means in a replica's log, or 0 for all. It also reports whether --to is a time
// after the log's end.
func (o *replayOptions) lastRound(folder *replay.Folder) (round uint64, isLate bool, err error) {
	if !o.to.IsTime() {
		return o.to.Round, false, nil
	}

	var from *timeline.Start
	if isDir(o.fromPath()) {
		from, _ = timeline.OpenStart(o.from, o.from) // the replay reports the error
	}
	t, err := timeline.OfFolder(folder, from)
	if err != nil {
		return 0, false, err
	}
	if t.EndsBefore(o.to) {
		return 0, true, nil
	}
	_, round, err = timeline.Locate([]*timeline.Timeline{t}, o.to)
	return round, false, err
}
