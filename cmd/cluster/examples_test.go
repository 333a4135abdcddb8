package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

var (
	shellBlock  = regexp.MustCompile("(?ms)^```sh\n(.*?)^```")
	exampleLine = regexp.MustCompile(`(?m)^\s*cluster ((?:'[^'\n]*'|"[^"$\n]*"|[^\n#|&;<>$'"` + "`" + `])*)`)
)

// shellExamples are the shell blocks of a page, with continued lines joined.
func shellExamples(t *testing.T, page string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range shellBlock.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\\\n", ""), -1) {
		blocks = append(blocks, found[1])
	}
	return blocks
}

// Every example of the manual names a command, flags and a number of arguments that the program takes, also those that need the reader's own files or minutes.
func TestExamplesAreUnderstood(t *testing.T) {
	pages, _ := filepath.Glob("../../docs/*.md")
	below, _ := filepath.Glob("../../docs/*/*.md")
	pages = append(pages, below...)
	count := 0
	for _, page := range append(pages, "../../README.md") {
		for _, line := range exampleLine.FindAllStringSubmatch(strings.Join(shellExamples(t, page), ""), -1) {
			words, err := exec.Command("sh", "-fc", `printf '%s\n' `+line[1]).Output()
			if err != nil {
				t.Fatalf("%s: cluster %s: %v", page, line[1], err)
			}
			root := newRootCommand()
			disarm(root)
			root.SetArgs(strings.Split(strings.TrimSuffix(string(words), "\n"), "\n"))
			root.SetOut(io.Discard)
			count++
			if err := root.Execute(); err != nil {
				t.Errorf("%s: cluster %s: %v", page, line[1], err)
			}
		}
	}
	if count < 40 {
		t.Errorf("only %d examples were found", count)
	}
}

// disarm turns all subcommands into no-ops.
func disarm(c *cobra.Command) {
	for _, below := range c.Commands() {
		below.RunE = func(*cobra.Command, []string) error { return nil }
		disarm(below)
	}
}

// The reference's examples that need a cluster run as they are written.
func TestExamplesRun(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	block := func(page, with string) string {
		for _, b := range shellExamples(t, "../../docs/"+page) {
			if strings.Contains(b, with) {
				return b
			}
		}
		t.Fatalf("%s has no example with %q", page, with)
		return ""
	}
	modules, err := os.ReadFile("../../docs/reference/modules.md")
	if err != nil {
		t.Fatal(err)
	}
	_, echo, _ := strings.Cut(string(modules), "```wat\n")
	echo, _, _ = strings.Cut(echo, "```")
	script := "cluster up --detach\n" +
		block("internet-computer/canisters.md", "cluster install store") + block("reference/limits.md", "cluster limits") +
		"echo '" + echo + "' >echo.wat; cluster install echo echo.wat; cluster call echo echo hello | grep -x hello\n" +
		"cluster down"
	dir := t.TempDir()
	testdata, _ := filepath.Abs("../../testdata")
	if err := os.Symlink(testdata, filepath.Join(dir, "testdata")); err != nil {
		t.Fatal(err)
	}
	defer endLeftOver(filepath.Join(dir, "lockstep", ctl.LocalName))
	shell := exec.Command("sh", "-exc", script)
	shell.Dir, shell.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "XDG_RUNTIME_DIR=" + dir}
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
