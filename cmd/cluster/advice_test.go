package main

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
)

// adviceFile keeps what awaitadvice has read.
const adviceFile = "advice"

// scriptAwaitAdvice is "awaitadvice PROGRAM ARGS…": runs the program again until all members are present and it prints
// the commands that keep the data.
func scriptAwaitAdvice(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: awaitadvice PROGRAM ARGS…")
	}
	until(ts, strings.Join(args, " ")+" names a command", func() bool {
		_ = ts.Exec(args[0], args[1:]...) // whatever it ends with, its words count
		said := ts.ReadFile("stdout") + ts.ReadFile("stderr")
		ts.Check(os.WriteFile(ts.MkAbs(adviceFile), []byte(said), 0o644))
		return len(commandsIn(said)) > 0 && !strings.Contains(said, "no answer")
	})
}

// scriptAdvised is "advised": types the commands that awaitadvice has read, as they are.
func scriptAdvised(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: advised")
	}
	for _, line := range commandsIn(ts.ReadFile(adviceFile)) {
		ts.Logf("typed: %s", line)
		ts.Check(ts.Exec("sh", "-c", line))
	}
}

// commandsIn returns the lines of a text that are commands of this program, indented by two spaces.
func commandsIn(text string) (commands []string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "  cluster ") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

// scriptAppears is "appears PATTERN": waits until a file of such a name is there.
func scriptAppears(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: appears PATTERN")
	}
	until(ts, args[0]+" is there", func() bool {
		found, err := filepath.Glob(ts.MkAbs(args[0]))
		ts.Check(err)
		return len(found) > 0
	})
}
