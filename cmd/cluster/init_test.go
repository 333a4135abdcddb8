package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/initcmd"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestStarters builds what cluster init writes, and uses it on a cluster. Go is always built, C where its compiler is. make starters
// installs the other compilers and sets LOCKSTEP_STARTERS.
func TestStarters(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	_, noClang := exec.LookPath("clang")
	_, noLinker := exec.LookPath("wasm-ld")
	for _, l := range initcmd.Languages() {
		t.Run(l.Name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "it's mine")
			var out bytes.Buffer
			if code := cli.Execute(t.Context(), newRootCommand(), cli.Streams{Out: &out, Err: &out}, []string{"init", "--lang", l.Name, dir}); code != cli.ExitOK {
				t.Fatalf("exit code %d: %s", code, &out)
			}
			if os.Getenv("LOCKSTEP_STARTERS") == "" && l.Name != "go" && (l.Name != "c" || noClang != nil || noLinker != nil) {
				t.Skip("make starters builds it")
			}
			t.Parallel()
			_, advice, _ := strings.Cut(out.String(), "\n\n")
			advice, _, _ = strings.Cut(advice, "\n")
			build := exec.CommandContext(t.Context(), "sh", "-c", advice)
			build.Env = append(os.Environ(), "GOFLAGS=-trimpath") // those of make test strip the names
			if said, err := build.CombinedOutput(); err != nil || bytes.Contains(said, []byte("warning")) {
				t.Fatalf("%s: %v\n%s", advice, err, said)
			}
			testscript.Run(t, testscript.Params{Files: []string{"testdata/starter.txtar"}, Setup: func(env *testscript.Env) error {
				inheritSettings(env)
				if l.Name == "go" {
					env.Vars = append(env.Vars, goReplicaSettings()...)
				}
				env.Setenv("MODULE", filepath.Join(dir, initcmd.Module))
				env.Setenv("FIVE", strings.Trim(l.Five, "'"))
				env.Defer(func() { endLeftOver(filepath.Join(env.WorkDir, "run", "lockstep", ctl.LocalName)) })
				return nil
			}})
		})
	}
}
