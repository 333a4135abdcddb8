package testcmd

import (
	"errors"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// GivenCommand returns the running command as text for a shell. It omits the flags in except, and those that only say
// where the results go.
func GivenCommand(c *cobra.Command, except ...string) string {
	args := c.Flags().Args()
	if c.ArgsLenAtDash() == 0 {
		args = append([]string{"--"}, args...)
	}
	return c.CommandPath() + GivenFlags(c, except...) + CommandLine(args...)
}

// GivenFlags returns the flags of GivenCommand, in the order of c.Flags and with a leading space.
func GivenFlags(c *cobra.Command, except ...string) (text string) {
	except = append(except, "out", "junit", "json")
	c.Flags().VisitAll(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch name := "--" + f.Name; {
		case !f.Changed || slices.Contains(except, f.Name):
		case isList:
			for _, value := range list.GetSlice() {
				text += CommandLine(name, value)
			}
		case f.Value.Type() != "bool":
			text += CommandLine(name, f.Value.String())
		case f.Value.String() == "true":
			text += CommandLine(name)
		default:
			text += CommandLine(name + "=false")
		}
	})
	return text
}

// CommandLine returns arguments as text for a shell, with a leading space.
func CommandLine(args ...string) (text string) {
	for _, arg := range args {
		text += " " + cli.QuoteArg(arg)
	}
	return text
}

// HideSelfTestFlags removes flags that only test Lockstep itself from the help. docs/internals/testing.md has them.
func HideSelfTestFlags(c *cobra.Command, names ...string) {
	for _, name := range names {
		c.Flags().Lookup(name).Hidden = true
	}
}

// CommandArguments validates the positional arguments of chaos and fuzz: it accepts none but a command after "--".
func CommandArguments(c *cobra.Command, args []string) error {
	switch dash := c.ArgsLenAtDash(); {
	case dash < 0:
		return cli.Arguments(0, 0)(c, args)
	case dash > 0:
		return cli.Arguments(0, 0)(c, args[:dash])
	case len(args) == 0:
		return cli.UsageError(c, errors.New("no command follows --"))
	}
	return nil
}

// IsDevice reports whether f is, or may be, a character device such as a terminal. Such standard input is not passed on
// to the user's command.
func IsDevice(f *os.File) bool {
	info, err := f.Stat()
	return err != nil || info.Mode()&os.ModeCharDevice != 0
}
