//go:build linux

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	if os.Args[0] == "cpuprofile" {
		main()
	}
	m.Run()
}

// A wrong exit code would let CI pass although a test has failed.
func TestExitsAsTheCommandDoes(t *testing.T) {
	for script, want := range map[string]int{
		"true":       0,
		"exit 3":     3,
		"kill -9 $$": 137,
		// An orphan ends first, with another code.
		`orphan=$(sh -c 'sleep 0.05 & echo $!'); while [ -e /proc/$orphan ]; do sleep 0.01; done; exit 4`: 4,
	} {
		file := filepath.Join(t.TempDir(), "profile")
		cmd := &exec.Cmd{Path: os.Args[0], Args: []string{"cpuprofile", file, "sh", "-c", script}}
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != want {
			t.Errorf("%s: exit code %d, want %d:\n%s", script, got, want, out)
		}

		saved, _ := os.ReadFile(file)
		if len(saved) == 0 || !strings.HasSuffix(string(out), string(saved)) {
			t.Errorf("%s: the output does not end with the profile %q:\n%s", script, saved, out)
		}
	}
}
