package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestArm64 runs the arm64 program LOCKSTEP_ARM64 under qemu-user. It replays the log of every stored release to the
// roots that x86-64 computed, and joins a cluster of x86-64 replicas.
func TestArm64(t *testing.T) {
	program := os.Getenv("LOCKSTEP_ARM64")
	if program == "" {
		t.Skip("needs a cross compiler and qemu-user: make arm64")
	}
	// Under qemu the program cannot raise its own stack limit.
	emulated := filepath.Join(t.TempDir(), "cluster-arm64")
	script := fmt.Sprintf("#!/bin/sh\nulimit -s 65536\n"+
		"exec qemu-aarch64 -cpu cortex-a72 -L /usr/aarch64-linux-gnu %q \"$@\"\n", program)
	if err := os.WriteFile(emulated, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, archive := range storedArchives(t) {
		t.Run(filepath.Base(filepath.Dir(archive)), func(t *testing.T) {
			dir := t.TempDir()
			if err := unpackArchive(dir, archive); err != nil {
				t.Fatal(err)
			}
			if got, want := replayedRoot(t, emulated, dir), replayedRoot(t, "cluster", dir); got != want {
				t.Errorf("arm64 ends with %s, x86-64 with %s", got, want)
			}
		})
	}
	params := scriptParams(t, "arm64")
	maps.Copy(params.Cmds, storedCommands())
	params.Setup = func(env *testscript.Env) error {
		guests, err := filepath.Abs("../../testdata/guest")
		env.Vars = append(env.Vars, "ARM64="+emulated, "GUESTS="+guests)
		return err
	}
	testscript.Run(t, params)
}

func replayedRoot(t *testing.T, program, dir string) string {
	t.Helper()
	out, err := exec.Command(program, "replay", filepath.Join(dir, "data", "n1")).CombinedOutput()
	roots := regexp.MustCompile(`root [0-9a-f]{64}`).FindAll(out, -1)
	if err != nil || roots == nil {
		t.Fatalf("%s replay: %v\n%s", program, err, out)
	}
	return string(roots[len(roots)-1])
}
