package testcmd

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// JUnitFlag is --junit. Its File is nil without the flag.
type JUnitFlag struct {
	Path string
	*junit.File
	command *cobra.Command
}

// Add adds a case. Its message is in the user's terms, but its name is not, since CI systems track cases by name.
func (j *JUnitFlag) Add(c junit.Case) {
	if j.File != nil {
		j.File.Add(c)
	}
}

// Render spells the message of a case. Without the flag it does nothing, which saves looking for the terms.
func (j *JUnitFlag) Render(message wording.Text) string {
	if j.File == nil {
		return ""
	}
	return cli.Terms(j.command).Render(message)
}

// Register adds the flag to c.
func (j *JUnitFlag) Register(c *cobra.Command) {
	c.Flags().StringVar(&j.Path, "junit", "",
		"write the results to this `file` as JUnit XML, with the command that repeats each failure")
}

// Record creates the file, calls run, and completes the file with run's result, which it returns. With --data, this
// file and all of run's are private.
func (j *JUnitFlag) Record(c *cobra.Command, own *application.Spec, run func() error) (err error) {
	if own.Data != "" {
		cli.KeepPrivate()
	}

	switch {
	case !c.Flags().Changed("junit"):
		return run()
	case j.Path == "":
		return cli.UsageError(c, errors.New("--junit is empty: name a file"))
	case own.ValidateOutside("") == nil && own.ValidateOutside(filepath.Dir(j.Path)) != nil:
		return cli.UsageError(c, fmt.Errorf("--junit %s is inside --data, which is only read", j.Path))
	}
	if j.File, err = junit.Create(j.Path, c.CommandPath(), GivenCommand(c)); err != nil {
		return fmt.Errorf("--junit: %w", err)
	}
	j.command = c
	err = run()
	exit, message := ExitOf(err), ""
	if exit.Err != nil {
		message = j.Render(wording.OfError(exit.Err))
	}
	if failed := j.Close(verdict.OfExitCode(exit.Code), message); failed != nil {
		return ExitAlso(exit, fmt.Errorf("--junit: %w", failed))
	}
	return err
}
