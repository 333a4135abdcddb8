package fuzzcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file handles "cluster fuzz … -- COMMAND" for a raft.FSM that is searched as a module. It runs the user's
// command, records the entries that the machine applies in it, and saves them in the corpus, where the search finds
// them.

// checkCommand returns an error if the flags do not fit the command after "--", from which a search records entries.
func (o *fuzzOptions) checkCommand(args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case len(o.replays) > 0:
		return errors.New("a command after -- is for a search, not for --replay")
	case o.corpus == "":
		return errors.New("a command after -- needs --corpus, the directory for the entries that it records")
	case len(o.spec.Modules) != 1 || len(application.PackageDirs(o.spec.Modules)) != 1:
		return errors.New("a command after -- needs one --module, the directory of a Go package with a raft.FSM")
	}

	if _, err := exec.LookPath(args[0]); err != nil {
		return fmt.Errorf("the command cannot run: %w", err)
	}
	return nil
}

// recordCommand runs the command after "--", if there is one, and saves the entries of the raft.FSM in the corpus.
func (o *fuzzOptions) recordCommand(c *cobra.Command, t *runner.Target) error {
	if c.Flags().NArg() == 0 {
		return nil
	}

	name, dir := application.SplitModule(o.spec.Modules[0])
	a := t.App(name)
	if a.FSM == nil {
		return fmt.Errorf("a command after -- records the entries of a raft.FSM, and %s is another program. "+
			"Without the command, the search learns from the package's unit tests", dir)
	}
	if err := errors.Join(os.MkdirAll(o.corpus, 0o777), checkWritable(o.corpus)); err != nil {
		return fmt.Errorf("--corpus: %w", err)
	}

	cli.Println(c.ErrOrStderr(), "recording the entries of "+a.FSM.Type+" in:"+testcmd.CommandLine(c.Flags().Args()...))

	// Even a second signal must not end this process before the command, which is killed within seconds.
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	_, _, forget := cli.Interrupts(ctx, cancel)
	defer forget()

	result, err := runRecorded(ctx, c, dir)
	if err == nil {
		err = o.saveRecorded(c, t, a, result)
	}

	// Ctrl-C is the usual way to stop a recorded server, but the user may also mean to stop cluster fuzz. So do not
	// search, and say how to.
	switch interrupted := ctx.Err() != nil; {
	case interrupted && err == nil:
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: errors.New("interrupted: there is no verdict. To search: " + c.CommandPath() + testcmd.GivenFlags(c))}
	case interrupted:
		return &cli.ExitError{Code: cli.ExitUndecided, Err: fmt.Errorf("interrupted: %w", err)}
	case err == nil && result.Failure != nil:
		cli.Printf(c.ErrOrStderr(), "warning: the command failed (%v), so the recording may lack entries\n",
			result.Failure)
	}
	return err
}

// commandToRecord returns the command after "--".
func commandToRecord(c *cobra.Command) record.Command {
	// Standard output is for the verdict.
	command := record.Command{Args: c.Flags().Args(), Output: cli.Unescaped(c.ErrOrStderr())}
	if in, ok := c.InOrStdin().(*os.File); ok && !testcmd.IsDevice(in) {
		command.Input = in
	}
	return command
}

// runRecorded runs the command after "--", built so that the raft.FSM of the package in dir logs its entries.
func runRecorded(ctx context.Context, c *cobra.Command, dir string) (result *record.CommandResult, _ error) {
	scratch, err := os.MkdirTemp("", "lockstep-record-")
	if err == nil {
		scratch, err = filepath.Abs(scratch)
	}
	if err != nil {
		return nil, err
	}
	defer cli.RemoveBusy(scratch)

	flags := gobuild.Flags{PreferFSM: true}
	err = gobuild.Open(ctx, dir, flags, func(ctx context.Context, p *gobuild.Package) (err error) {
		result, err = commandToRecord(c).Record(ctx, p, scratch)
		return err
	})
	return result, err
}

// saveRecorded writes the logs to the corpus, and says what they hold. It returns an error if there are none.
func (o *fuzzOptions) saveRecorded(c *cobra.Command, t *runner.Target, a *runner.App, r *record.CommandResult) error {
	if len(r.Logs) == 0 {
		return fmt.Errorf("no entry was recorded: %s", whyNoEntries(a, r))
	}

	var entries, added uint64
	for _, log := range r.Logs {
		s := proposal.SequenceOf(t, a, log)
		if o.spec.PreferFSM { // so that a later command with this file tests the raft.FSM too
			s.FailOn = append(s.FailOn, sequence.ProblemSnapshots)
		}

		isNew, err := fuzz.SaveRecorded(t, o.corpus, s)
		if err != nil {
			return fmt.Errorf("--corpus: %w", err)
		}
		entries += uint64(len(log))
		if isNew {
			added++
		}
	}

	cli.Printf(c.ErrOrStderr(), "recorded %s in %s, and added %s to %s. Entries may hold secrets\n",
		display.Count(entries, "entry"), display.Count(uint64(len(r.Logs)), "log"),
		display.Count(added, "file"), o.corpus)
	for _, problem := range r.Problems {
		cli.Println(c.ErrOrStderr(), "warning:", problem)
	}
	return nil
}

func whyNoEntries(a *runner.App, r *record.CommandResult) string {
	switch {
	case len(r.Problems) > 0:
		return strings.Join(r.Problems, "; ")
	case r.Failure != nil:
		return fmt.Sprintf("the command failed (%v)", r.Failure)
	}
	return fmt.Sprintf("the command must build the package with go, as go test and go run do, and reach %s.Apply",
		a.FSM.Type)
}
