package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPanicIsNoVerdict(t *testing.T) {
	const variable = "LOCKSTEP_TEST_PANIC"
	if where := os.Getenv(variable); where != "" {
		root := &cobra.Command{Use: "cluster", Run: func(*cobra.Command, []string) {
			if where == "command" {
				panic("planted")
			}
			go panic("planted")
			select {}
		}}
		os.Exit(Execute(t.Context(), root, Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, []string{}))
	}

	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for where, want := range map[string]string{"command": "exit status 3", "goroutine": "signal: aborted"} {
		child := exec.Command(program, "-test.run=^TestPanicIsNoVerdict$")
		child.Env = append(os.Environ(), variable+"="+where)
		child.Dir = t.TempDir() // for a core dump
		out, err := child.CombinedOutput()
		if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(string(out), "panic: planted") {
			t.Errorf("a panic in a %s: got %v, want %s\n%s", where, err, want, out)
		}
	}
}
