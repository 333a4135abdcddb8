package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

const killsPlan = `lockstep-plan 1
seed 1
time run=2s quiet=20s window=200ms
cluster election=300ms
replica 1
replica 2
replica 3
workload name=demo seed=1 clients=1 rate=20
at 1s for 500ms kill nodes=leader
`

// writeKillsPlan writes killsPlan, with the given victims in place of the leader.
func writeKillsPlan(t *testing.T, victims string) (path string) {
	path = filepath.Join(t.TempDir(), "kills.plan")
	if err := os.WriteFile(path, []byte(strings.Replace(killsPlan, "leader", victims, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// buildEdited returns the path of a command, built with edited sources.
func buildEdited(t *testing.T, pkg string, edits ...overlay.Edit) string {
	files, err := overlay.Apply("../..", edits)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path, err := overlay.Write(dir, files)
	if err != nil {
		t.Fatal(err)
	}

	program := filepath.Join(dir, "command")
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", path, "-o", program, pkg)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// The broken client forgets its session only when a stream breaks, which the default proxy must never let happen.
func TestChaosWithAStreamingClient(t *testing.T) {
	longtest.Require(t, "starts clusters of processes")
	correct := buildEdited(t, "./testdata/busyclient")
	broken := buildEdited(t, "./testdata/busyclient", overlay.Edit{File: "client/stream.go",
		From: "case call.broken != nil:", To: "case call.broken != nil:\nrequest.session = session{}"})
	plan := writeKillsPlan(t, "leader")

	for _, tc := range []struct{ name, flag, client, want string }{
		{name: "hidden", flag: "--direct=false", client: broken,
			want: `(?ms)^streamed$.*^AGREED: the command exited`},
		{name: "correct", flag: "--direct", client: correct,
			want: `(?ms)^streamed$.*^AGREED: .* met [1-9]\d* lost repl`},
		{name: "broken", flag: "--direct", client: broken,
			want: `(?ms)a new lock: busy.*^VIOLATION: command .*lost reply`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			out, _ := exec.CommandContext(t.Context(), "cluster", "chaos", tc.flag, "--plan", plan,
				"--out", t.TempDir(), "--module", "leases=../../examples/leases/fixed", "--", tc.client).CombinedOutput()
			if !regexp.MustCompile(tc.want).Match(out) {
				t.Errorf("want %s, got:\n%s", tc.want, out)
			}
		})
	}
}
