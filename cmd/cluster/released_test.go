package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/internal/dev/apicompat"
)

var helpExitCode = regexp.MustCompile(`(?:[:,;.]\s+|and\s+)([0-9])\s`)

// commandLines lists a command and those below it: names, flags with their types, and the exit codes that its help
// lists.
func commandLines(c *cobra.Command) []string {
	lines := []string{c.CommandPath()}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		lines = append(lines, c.CommandPath()+" --"+f.Name+" "+f.Value.Type())
		if f.Value.Type() == "stringArray" { // it takes each value whole, as a string flag does
			lines = append(lines, c.CommandPath()+" --"+f.Name+" string")
		}
		if f.Value.Type() == "moment" { // it takes every number as a round
			lines = append(lines, c.CommandPath()+" --"+f.Name+" uint64")
		}
		if f.Shorthand != "" {
			lines = append(lines, c.CommandPath()+" -"+f.Shorthand+" "+f.Value.Type())
		}
	})
	if _, codes, ok := strings.Cut(strings.ReplaceAll(c.Long, "\n", " "), "Exit codes"); ok {
		for _, code := range helpExitCode.FindAllStringSubmatch(codes, -1) {
			lines = append(lines, c.CommandPath()+" exit "+code[1])
		}
	}
	for _, below := range c.Commands() {
		lines = append(lines, commandLines(below)...)
	}
	return lines
}

// TestReleasedCommandsStay: every released command, flag and exit code still exists. With -v it prints the current
// ones.
func TestReleasedCommandsStay(t *testing.T) {
	released, err := apicompat.Released("../..", "cluster")
	if err != nil {
		t.Fatal(err)
	}
	root := newRootCommand()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	now := commandLines(root)
	if testing.Verbose() {
		for _, line := range now {
			t.Log(line)
		}
	}
	if len(released) == 0 {
		t.Fatal("no command is listed")
	}
	for _, line := range apicompat.Missing(released, now) {
		t.Errorf("released, and gone or changed: %s", line)
	}
}
