package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// visibleCommands returns c and all commands below it that are not hidden.
func visibleCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, visibleCommands(sub)...)
		}
	}
	return all
}

// helpOf returns the complete help of c.
func helpOf(t *testing.T, c *cobra.Command) string {
	t.Helper()
	return helpOutput(t, append([]string{"help"}, strings.Fields(c.CommandPath())[1:]...)...)
}

func helpOutput(t *testing.T, args ...string) string {
	t.Helper()
	out := rootOutput(t, args...)
	if !strings.Contains(out, "Usage:") {
		t.Fatalf("%s printed no help:\n%s", args, out)
	}
	return out
}

func rootOutput(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	root := newRootCommand()
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(args)
	if err := root.Execute(); err != nil {
		t.Fatalf("%s: %v\n%s", args, err, &out)
	}
	return out.String()
}

func TestHelpWidth(t *testing.T) {
	for _, c := range visibleCommands(newRootCommand()) {
		short := helpOutput(t, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		for line := range strings.SplitSeq(helpOf(t, c)+short, "\n") {
			if n := utf8.RuneCountInString(line); n > cli.HelpWidth {
				t.Errorf("%s: %d columns, want at most %d: %s", c.CommandPath(), n, cli.HelpWidth, line)
			}
		}
	}
}

func TestHelpBeginsWithTheThreeUses(t *testing.T) {
	help := helpOutput(t, "--help")
	screen := strings.Join(strings.Split(help, "\n")[:24], "\n")
	if !strings.Contains(screen, "state-machine-replication testbed") {
		t.Errorf("the first screen does not say what Lockstep is:\n%s", screen)
	}

	for _, command := range []string{
		"run", "init", "up", "call", "query", "build", "down", "chaos", "fuzz",
		"backup", "replay", "restore", "drill restore", "drill", "drill raft",
	} {
		if !strings.Contains(screen, "\n  "+command+"  ") {
			t.Errorf("no %q on the first screen:\n%s", command, screen)
		}
	}
}

func TestHelpListsEveryCommand(t *testing.T) {
	root := newRootCommand()
	root.InitDefaultHelpCmd()

	for _, help := range []string{helpOutput(t, "--help"), helpOutput(t, "help")} {
		for _, c := range root.Commands() {
			want := 1
			if c.Hidden {
				want = 0
			}
			if n := strings.Count(help, "\n  "+c.Name()+"  "); n != want {
				t.Errorf("the help lists %s %d times, want %d:\n%s", c.Name(), n, want, help)
			}
		}
	}
}

// Commands that resemble each other say when to choose them: in the list, and in their own help.
func TestHelpSaysWhenToChoose(t *testing.T) {
	list := helpOutput(t, "--help")
	for _, command := range []string{"restore", "import", "verify", "replay", "drill restore"} {
		if !regexp.MustCompile(`(?m)^  ` + command + `  .* when you `).MatchString(list) {
			t.Errorf("the list does not say when to choose %s:\n%s", command, list)
		}

		help := helpOutput(t, append(strings.Fields(command), "--help")...)
		if !regexp.MustCompile(`(?m)^Choose it when .*"cluster \w`).MatchString(help) {
			t.Errorf("%s does not say when to choose it, and what else to choose:\n%s", command, help)
		}
	}
}

// A user of a Go package meets the Internet Computer only in the last section of a help text.
func TestHelpPutsGoFirst(t *testing.T) {
	term := regexp.MustCompile(`(?i).*(canister|principal|\bcycles|candid|\.did|internet.computer|\bicp\b|outcall|` +
		`stable\s+memory|other\s+languages|invariant_|\w\.wasm|'\().*`)
	// Released names, which a Go user types or sees too.
	released := map[string][]string{
		"cluster bench checkpoint": {"- canisters:", "--canisters", `"canisters"`, "canisters, restore"},
		"cluster build":            {"locks-v1.wasm"},
		"cluster chaos":            {"canister=NAME"},
		"cluster limits":           {"--canister"},
		"cluster list":             {"PRINCIPAL"},
	}

	for _, c := range visibleCommands(newRootCommand()) {
		short := helpOutput(t, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		for _, help := range []string{short, helpOf(t, c)} {
			forGo, rest, _ := strings.Cut(help, cli.OtherLanguagesTitle)
			for _, name := range released[c.CommandPath()] {
				forGo = strings.ReplaceAll(forGo, name, "")
			}
			for _, line := range term.FindAllString(forGo, -1) {
				t.Errorf("%s: before the section on other languages: %s", c.CommandPath(), line)
			}
			if strings.Contains(rest, "\nFlags") {
				t.Errorf("%s: the section on other languages is not the last", c.CommandPath())
			}
		}
	}
}

func TestFuzzHelpHasItsExamplesOnTheFirstScreen(t *testing.T) {
	screen, _, _ := strings.Cut(helpOutput(t, "fuzz", "--help"), "\nFlags:")
	if n := strings.Count(screen, "\n"); n > 24 || !strings.Contains(screen, "\nExamples:\n") {
		t.Errorf("%d lines precede the flags, want at most 24 with the examples:\n%s", n, screen)
	}
}

func TestFuzzHelpGroupsFlags(t *testing.T) {
	order := regexp.MustCompile(`(?s)\nFlags:.*  --module .*  --upgrade-from .*refused with lockstepFSM.*` +
		`  --limits .*` + cli.OtherLanguagesTitle + `.*  --did `)
	if help := helpOutput(t, "fuzz", "--help"); !order.MatchString(help) {
		t.Errorf("the help does not match %s:\n%s", order, help)
	}
}

// Whatever its group, a flag is in the help once, in the manual page, and among the completions.
func TestHelpHasAllFlags(t *testing.T) {
	pages := t.TempDir()
	rootOutput(t, "manual", pages)

	for _, c := range visibleCommands(newRootCommand()) {
		path := strings.Fields(c.CommandPath())
		page, err := os.ReadFile(filepath.Join(pages, strings.Join(path, "-")+".1"))
		if err != nil {
			t.Fatal(err)
		}
		help := helpOf(t, c)
		if strings.Contains(help, "[=true|false]") {
			t.Errorf("%s: the help lists the values of a switch", path)
		}
		completions := rootOutput(t, slices.Concat([]string{cobra.ShellCompRequestCmd}, path[1:], []string{"--"})...)

		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			entry := regexp.MustCompile(`(?m)^  (-\w,|   ) --` + f.Name + `( \S+)?   `)
			if n := len(entry.FindAllString(help, -1)); n != 1 {
				t.Errorf("%s: the help lists --%s %d times", path, f.Name, n)
			}
			if !strings.Contains(string(page), `\fB--`+f.Name+`\fP`) {
				t.Errorf("%s: the manual page lacks --%s", path, f.Name)
			}
			if !strings.Contains(completions, "--"+f.Name+"\t") {
				t.Errorf("%s: the completions lack --%s", path, f.Name)
			}
		})
	}
}

// chaos --help is short and names only flags that exist.
func TestChaosHelp(t *testing.T) {
	chaos, _, err := newRootCommand().Find([]string{"chaos"})
	if err != nil {
		t.Fatal(err)
	}
	short := helpOutput(t, "chaos", "--help")
	if n := strings.Count(short, "\n"); n > 42 || !strings.Contains(short, "cluster help chaos") {
		t.Errorf("%d lines, want about 40 that lead to the rest:\n%s", n, short)
	}
	for _, name := range regexp.MustCompile(`--([a-z-]+)`).FindAllStringSubmatch(short, -1) {
		if f := chaos.Flags().Lookup(name[1]); f == nil || f.Hidden {
			t.Errorf("the short help names %s", name[0])
		}
	}
	if got := helpOutput(t, "chaos", "explain", "--help"); got == short {
		t.Error("chaos explain has the help of chaos")
	}
}
