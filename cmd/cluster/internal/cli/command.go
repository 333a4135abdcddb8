package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Exit codes. A command's help says what they mean for it.
const (
	ExitOK        = 0
	ExitBad       = 1 // disagreement, a diverged replica, or a call rejected by the canister or the state machine
	ExitUndecided = 2 // incomplete evidence, or a call whose outcome is unknown
	ExitFault     = 3 // a usage error, or a failure of the command itself
)

// ExitError makes the program exit with Code. If Err is nil, nothing more is printed.
type ExitError struct {
	Code int
	Err  error
	// Reply says that the first line of Err quotes a canister, and must not be wrapped.
	Reply bool
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// UsageError wraps err with a pointer to the command's help.
func UsageError(c *cobra.Command, err error) error {
	return &ExitError{Code: ExitFault, Err: fmt.Errorf("%w\nsee: %s --help", err, c.CommandPath())}
}

// Arguments returns a cobra validator that checks that the number of positional arguments is in [least, most].
func Arguments(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if most == 0 && len(args) > 0 && c.HasAvailableSubCommands() {
			if err := mistypedCommand(c, args[0]); err != nil {
				return err
			}
		}
		if len(args) < least || len(args) > most {
			return UsageError(c, fmt.Errorf("wrong number of arguments (%d) after %q, expected: %s", len(args),
				c.CommandPath(), c.UseLine()))
		}
		return nil
	}
}

// Streams are a command's standard input, output and error.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// maxErrorLine bounds the bytes in a line of an error. Parsers quote their input, in which a word or a line can be as
// long as the file.
const maxErrorLine = 1200

// Execute runs the command line and returns the exit code.
func Execute(ctx context.Context, root *cobra.Command, s Streams, args []string) (code int) {
	defer reportPanic(s.Err, &code)
	if c, _, err := root.Find(args); err == nil {
		abortOnPanic(c)
	}

	ctx, s, endProgress := showProgress(ctx, s)
	defer endProgress()
	s = escaped(s)
	ctx = context.WithValue(ctx, termsKey{}, new(termsSource))
	for _, c := range root.Commands() {
		commandNames.Store(c.Name(), true)
	}
	root.SetArgs(args)
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return ExitOK
	}
	return printError(ctx, s.Err, err)
}

// PrintError prints an error after which the command goes on, as Execute prints the one that ends it.
func PrintError(c *cobra.Command, err error) { printError(c.Context(), c.ErrOrStderr(), err) }

// printError prints err, and returns its exit code.
func printError(ctx context.Context, w io.Writer, err error) int {
	var exit *ExitError
	if !errors.As(err, &exit) {
		exit = &ExitError{Code: ExitFault, Err: err}
	}
	if exit.Err != nil {
		// Add advice on host limits, except for ExitBad: that error's text may come from a canister.
		if exit.Code != ExitBad {
			exit.Err = hostlimit.Explain(exit.Err)
		}
		message := termsOf(ctx).Render(wording.OfError(exit.Err))
		text := textfile.Abridge(Escape("error: "+message+"\n", "\n\t"), maxErrorLine)
		reply := 0
		if exit.Reply {
			reply = strings.Index(text, "\n")
		}
		_ = paint(w, text[:reply]+Fit(w, text[reply:])) // there is nowhere else to report to
	}
	return exit.Code
}
