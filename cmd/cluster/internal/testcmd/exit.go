package testcmd

import (
	"errors"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// ExitOf returns the exit code and the message with which err ends the program.
func ExitOf(err error) *cli.ExitError {
	if exit, ok := errors.AsType[*cli.ExitError](err); ok {
		return exit
	}
	if err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	return &cli.ExitError{Code: cli.ExitOK}
}

// undecidedIfMissing returns err, unless that stems from a function that the build has replaced, such as one that the
// program's initialization calls. The test is then undecided.
func undecidedIfMissing(err error) error {
	if exit := ExitOf(err); exit.Code == cli.ExitFault && exit.Err != nil {
		if missing := callresult.Missing(exit.Err.Error()); missing != "" {
			return &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("undecided: " + missing)}
		}
	}
	return err
}

// ExitAlso adds a failure to report a result to the command's exit.
func ExitAlso(exit *cli.ExitError, failed error) error {
	worst := verdict.Worst(verdict.OfExitCode(exit.Code), verdict.HarnessError)
	return &cli.ExitError{Code: worst.ExitCode(), Err: errors.Join(exit.Err, failed)}
}
