package chaoscmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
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

// exitOf returns the exit code and the message with which err ends the program.
func exitOf(err error) *cli.ExitError {
	if exit, ok := errors.AsType[*cli.ExitError](err); ok {
		return exit
	}
	if err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	return &cli.ExitError{Code: cli.ExitOK}
}

// givenCommand returns the running command as text for a shell. It omits the flags in except, and those that only say
// where the results go.
func givenCommand(c *cobra.Command, except ...string) string {
	args := c.Flags().Args()
	if c.ArgsLenAtDash() == 0 {
		args = append([]string{"--"}, args...)
	}
	return c.CommandPath() + givenFlags(c, except...) + commandLine(args...)
}

// givenFlags returns the flags of givenCommand, in the order of c.Flags and with a leading space.
func givenFlags(c *cobra.Command, except ...string) (text string) {
	except = append(except, "out", "junit", "json", "time") // --time sets --duration
	c.Flags().VisitAll(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch name := "--" + f.Name; {
		case !f.Changed || slices.Contains(except, f.Name):
		case isList:
			for _, value := range list.GetSlice() {
				text += commandLine(name, value)
			}
		case f.Value.Type() != "bool":
			text += commandLine(name, f.Value.String())
		case f.Value.String() == "true":
			text += commandLine(name)
		default:
			text += commandLine(name + "=false")
		}
	})
	return text
}

// runCase describes a run. One that only tested too little is skipped, since other runs can make up for it.
func (j *junitFlag) runCase(r *chaosRun, name string) junit.Case {
	c := junit.Case{Name: name, Status: junit.Status(r.Verdict.Judgement), Took: r.Took,
		Message: j.render(r.sentence()), Again: r.Rerun}
	switch {
	case r.Differs != "" && r.Verdict.Judgement == check.Agreed:
		c.Status, c.Message = junit.Undecided, "two runs of it differ: "+r.Differs
	case r.Verdict.Untested && r.Verdict.Judgement == check.Undecided:
		c.Status = junit.Skipped
	}
	if page := r.page(); page != "" {
		c.Details = "report: " + page
	}
	c.Details = r.story.Text() + c.Details
	return c
}

// fuzzJudgement converts the verdict of a search.
func fuzzJudgement(v runner.Verdict) check.Judgement {
	switch v {
	case runner.Held:
		return check.Agreed
	case runner.Violation:
		return check.Violated
	}
	return check.Undecided
}
