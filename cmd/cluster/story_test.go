package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestStory runs the commands of docs/operating/running.md on five machines, which are network namespaces.
func TestStory(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	const script = "../../packaging/story.sh"
	for _, name := range []string{script, "../../docs/operating/running.md"} {
		if _, err := os.ReadFile(name); err != nil { // a cached result depends on what the test itself has read
			t.Fatal(err)
		}
	}
	program, err := exec.LookPath("cluster") // this test's binary
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(script, program).CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 77 {
		facility.Skip(t, string(out), facility.Namespaces)
	}
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
}

// TestUpgrades runs testdata/upgrade. Each script is named after a commit, and has its program as $OLD. LOCKSTEP_RELEASES is the folder in which those are built and kept.
func TestUpgrades(t *testing.T) {
	dir := os.Getenv("LOCKSTEP_RELEASES")
	if dir == "" {
		t.Skip("it builds earlier commits: make upgrade-check")
	}
	params := scriptParams(t, "upgrade")
	params.Cmds["oneroot"] = scriptOneRoot
	setup, goEnv := params.Setup, goEnvironment(t)
	params.Setup = func(env *testscript.Env) error {
		env.Vars = append(env.Vars, goEnv...)
		commit, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(env.WorkDir), "script-"), "-")
		old := filepath.Join(dir, "cluster-"+commit)
		env.Setenv("OLD", old)
		build := exec.Command("sh", "-ec", `[ -x "$1" ] && exit; git -C ../.. archive "$0" | tar -xC "$2"; go build -C "$2" -o "$1" ./cmd/cluster`, commit, old, t.TempDir())
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", commit, err, out)
		}
		return setup(env)
	}
	testscript.Run(t, params)
}
