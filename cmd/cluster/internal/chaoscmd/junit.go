package chaoscmd

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/internal/run/application"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// junitFlag is --junit. Its File is nil without the flag.
type junitFlag struct {
	path string
	*junit.File
	command *cobra.Command
}

// Add adds a case. Its message is in the user's terms, but its name is not, since CI systems track cases by name.
func (j *junitFlag) Add(c junit.Case) {
	if j.File != nil {
		j.File.Add(c)
	}
}

// render spells the message of a case. Without the flag it does nothing, which saves looking for the terms.
func (j *junitFlag) render(message wording.Text) string {
	if j.File == nil {
		return ""
	}
	return cli.Terms(j.command).Render(message)
}

func (j *junitFlag) register(c *cobra.Command) {
	c.Flags().StringVar(&j.path, "junit", "",
		"write the results to this `file` as JUnit XML, with the command that repeats each failure")
}

// record creates the file, calls run, and completes the file with run's result, which it returns.
func (j *junitFlag) record(c *cobra.Command, own *application.Spec, run func() error) (err error) {
	switch {
	case !c.Flags().Changed("junit"):
		return run()
	case j.path == "":
		return cli.UsageError(c, errors.New("--junit is empty: name a file"))
	case own.ValidateOutside("") == nil && own.ValidateOutside(filepath.Dir(j.path)) != nil:
		return cli.UsageError(c, fmt.Errorf("--junit %s is inside --data, which is only read", j.path))
	}
	if j.File, err = junit.Create(j.path, c.CommandPath(), givenCommand(c)); err != nil {
		return fmt.Errorf("--junit: %w", err)
	}
	j.command = c
	err = run()
	exit, message := exitOf(err), ""
	if exit.Err != nil {
		message = j.render(wording.OfError(exit.Err))
	}
	if failed := j.Close(junit.Status(exit.Code), message); failed != nil {
		return exitAlso(exit, fmt.Errorf("--junit: %w", failed))
	}
	return err
}
