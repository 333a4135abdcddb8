package initcmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// project is the result that `cluster init` prints.
type project struct {
	Language string   `json:"language"`
	Folder   string   `json:"folder"`
	Files    []string `json:"files"`
	Build    string   `json:"build"`
	Module   string   `json:"module"`
}

func NewInitCommand() *cobra.Command {
	var lang, needs string
	var asJSON bool
	var names []string
	for _, l := range Languages() {
		names = append(names, l.Name)
		needs += fmt.Sprintf("  %-16s%s\n", l.Name, l.Needs)
	}
	c := &cobra.Command{
		Use:   "init DIR",
		Short: "Create a small Go package, or a program in another language, to start from",
		Long: `Writes an ordinary Go package to DIR: a bank with a property and a unit test. Every command that
takes a module takes its directory. DIR is created if needed, and gets a go.mod unless it is inside
a Go module. Existing files are never overwritten.

Exit codes: 0 written, 3 nothing was written.`,
		Example: "  cluster init bank && cluster run --module ./bank",
		Annotations: map[string]string{
			cli.OtherLanguagesLong: "" +
				`With --lang, it writes a counter that uses the system API directly, and its build.sh. The counter
shows how to read an argument, reply, print, trap, keep state across an upgrade, and state a
property that "cluster fuzz", "run" and "chaos" check. build.sh needs:

` + strings.TrimSuffix(needs, "\n"),
			cli.OtherLanguagesExample: "" +
				`  cluster init --lang c hello && hello/build.sh && cluster run --module hello/counter.wasm`,
		},
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			i := slices.Index(names, strings.ToLower(lang))
			switch choice := strings.Join(names, ", "); {
			case i < 0 && lang != "":
				return cli.UsageError(c, fmt.Errorf("--lang is %q, must be one of %s", lang, choice))
			case args[0] == "":
				return cli.UsageError(c, fmt.Errorf("DIR is empty: name a folder, or . for this one"))
			case lang == "":
				return writePackage(c, args[0], asJSON)
			}
			return writeProject(c, Languages()[i], args[0], asJSON)
		},
	}
	c.Flags().StringVar(&lang, "lang", "",
		"write a counter that uses the system API, in this language: "+strings.Join(names, ", "))
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	_ = c.RegisterFlagCompletionFunc("lang",
		cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return c
}

func writeProject(c *cobra.Command, l Language, dir string, asJSON bool) error {
	files, err := l.Write(dir)
	if err != nil {
		return err
	}
	p := project{l.Name, dir, files, shellPath(dir, buildScript), shellPath(dir, Module)}
	if asJSON {
		return cli.PrintJSON(c, p)
	}
	_, err = cli.Printf(c.OutOrStdout(), `wrote %s to %s. The build needs %s. Go on with:

  %s
  cluster up --detach
  cluster install counter %s
  cluster call counter add %s
  cluster logs counter
`, strings.Join(files, ", "), dir, l.Needs, cli.QuoteArg(p.Build), cli.QuoteArg(p.Module), l.Five)
	if err == nil && l.Name == "go" {
		_, err = fmt.Fprint(c.OutOrStdout(), "\nWithout --lang, init writes an ordinary Go package, which needs no "+
			"system API and no build script.\n")
	}
	return err
}

func writePackage(c *cobra.Command, dir string, asJSON bool) error {
	files, err := writeBank(dir)
	if err != nil {
		return err
	}
	module := cli.QuoteArg(shellPath(dir))
	if asJSON {
		return cli.PrintJSON(c, project{"go", dir, files, "cluster build " + module, shellPath(dir)})
	}
	_, err = cli.Printf(c.OutOrStdout(), `wrote %s to %s. Go on with:

  go test -C %[3]s
  cluster run --module %[3]s
  cluster fuzz --module %[3]s
  cluster chaos --module %[3]s
`, strings.Join(files, ", "), dir, module)
	return err
}

// shellPath joins a path in such a way that a shell does not look it up in PATH, nor a command take it for a flag.
func shellPath(elements ...string) string {
	path := filepath.Join(elements...)
	if path != "." && filepath.IsLocal(path) {
		return "./" + path
	}
	return path
}
