package testcmd

import (
	"errors"
	"slices"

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
	return &cli.ExitError{Code: Worse(exit.Code, cli.ExitFault), Err: errors.Join(exit.Err, failed)}
}

// Worse returns the more severe of two exit codes. From most to least severe, they mean: a violation, a drill that
// could not run, an undecided drill, and success.
func Worse(a, b int) int {
	rank := []int{cli.ExitOK, cli.ExitUndecided, cli.ExitFault, cli.ExitBad}
	if slices.Index(rank, a) > slices.Index(rank, b) {
		return a
	}
	return b
}
