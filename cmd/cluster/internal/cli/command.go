package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/internal/hostlimit"
)

// Groups of commands in the help.
const (
	GroupRun  = "run"
	GroupUse  = "use"
	GroupDisk = "disk"
)

// Exit codes. A command's help says what they mean for it.
const (
	ExitOK        = 0
	ExitBad       = 1 // disagreement, a diverged replica, a call that the canister or the state machine turned down
	ExitUndecided = 2 // not everything could be seen; the outcome of a call is unknown
	ExitFault     = 3 // wrong use, or the command itself could not do its work
)

// ExitError ends the program with a code. A nil err means that everything has been said.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// UsageError tells where the flags of a command are explained.
func UsageError(c *cobra.Command, err error) error {
	return &ExitError{Code: ExitFault, Err: fmt.Errorf("%w\nsee: %s --help", err, c.CommandPath())}
}

// Arguments checks the number of a command's arguments.
func Arguments(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if most == 0 && len(args) > 0 && c.HasAvailableSubCommands() {
			if err := mistypedCommand(c, args[0]); err != nil {
				return err
			}
		}
		if len(args) < least || len(args) > most {
			return UsageError(c, fmt.Errorf("wrong number of arguments (%d) after %q, expected: %s", len(args), c.CommandPath(), c.UseLine()))
		}
		return nil
	}
}

// Streams are what a command reads and writes.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Execute runs the command line and returns the exit code.
func Execute(ctx context.Context, root *cobra.Command, s Streams, args []string) int {
	ctx, s, endProgress := showProgress(ctx, s)
	defer endProgress()
	s = escaped(s)
	root.SetArgs(args)
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return ExitOK
	}
	var exit *ExitError
	if !errors.As(err, &exit) {
		exit = &ExitError{Code: ExitFault, Err: err}
	}
	if exit.Err != nil {
		if exit.Code != ExitBad { // whose text may be a canister's
			exit.Err = hostlimit.Explain(exit.Err)
		}
		_ = Paint(s.Err, "error: "+exit.Err.Error()+"\n") // there is nowhere else to report to
	}
	return exit.Code
}
