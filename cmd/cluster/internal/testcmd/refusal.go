package testcmd

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
)

// ArgumentsAreData is the annotation of a command whose arguments are further folders of --data.
const ArgumentsAreData = "arguments-are-data"

// MarkRefusals makes c invalidate an earlier command's results in --junit and a shard's --out, if it fails before it
// has claimed them. Otherwise a mistyped flag would leave yesterday's pass in place. s is nil without the flag --shard.
func MarkRefusals(c *cobra.Command, j *JUnitFlag, s *ShardFlag) {
	mark := func(err error) error {
		if err == nil {
			return nil
		}
		var failed error
		report, shardDir := resultPaths(c, os.Args[1:])
		if j.File == nil && junit.IsReport(report) {
			failed = writeRefusal(c, report, err)
		}
		if s != nil && s.Summary == nil && shardDir != "" {
			failed = errors.Join(failed, campaign.MarkRefused(shardDir))
		}
		if failed != nil {
			return ExitAlso(ExitOf(err), failed)
		}
		return err
	}
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error { return mark(run(c, args)) }
	if args := c.Args; args != nil {
		c.Args = func(c *cobra.Command, given []string) error { return mark(args(c, given)) }
	}
	c.SetFlagErrorFunc(func(failed *cobra.Command, err error) error {
		if err = cli.FlagError(failed, err); failed != c { // subcommands inherit this function
			return err
		}
		return mark(err)
	})
}

// resultPaths returns --junit, and --out if there is a --shard. It parses args anew, because a command stops parsing at
// its first invalid flag.
func resultPaths(c *cobra.Command, args []string) (report, shardDir string) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.StringVar(&report, "junit", "", "")
	flags.StringVar(&shardDir, "out", "", "")
	flags.String("shard", "", "")
	flags.Bool("json", false, "") // an unknown flag would take the next word for its value
	data := flags.StringArray("data", nil, "")

	_, args, _ = c.Root().Find(args) // drops the command's name, which a folder may have too
	_ = flags.Parse(args)            // the command reports the error
	if _, ok := c.Annotations[ArgumentsAreData]; ok {
		*data = append(*data, flags.Args()...)
	}

	// No command writes a report inside --data, so a report there is the user's data. But fuzz may put a shard there.
	if IsInsideAny(report, *data) {
		report = ""
	}
	if !flags.Changed("shard") {
		shardDir = ""
	}
	return report, shardDir
}

func writeRefusal(c *cobra.Command, path string, refusal error) error {
	f, err := junit.Create(path, c.CommandPath(), c.CommandPath()+" --help")
	if err != nil {
		return err
	}
	return f.Close(verdict.HarnessError, refusal.Error())
}

// IsInsideAny reports whether a path lies in one of the folders. The empty path does not.
func IsInsideAny(path string, folders []string) bool {
	return path != "" && slices.ContainsFunc(folders, func(folder string) bool { return isInside(path, folder) })
}

// isInside reports whether a path, which need not exist, lies in a folder, as it is written or through a link.
func isInside(path, folder string) bool {
	root, errRoot := os.Stat(folder)
	path, err := filepath.Abs(path)
	for ; cmp.Or(errRoot, err) == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, root) {
			return true
		}
		if resolved, err := filepath.EvalSymlinks(path); err == nil && resolved != path && isInside(resolved, folder) {
			return true
		}
	}
	return false
}
