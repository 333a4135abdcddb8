package leases

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestLeases tests the package in its working directory, so this runs it in a copy of ../buggy.
func TestModelFindsTheBug(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a Go package")
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../buggy")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module leases\n\ngo 1.24\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "-test.run=^TestLeases$")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	want := regexp.MustCompile(`(?s)Renew\("L", "\w+"\) disagrees with the model.*want: error: lost.* to 2 steps`)
	if t.Logf("%s", out); err == nil || !want.Match(out) {
		t.Errorf("the test of ../buggy ended with %v, and its output should match %s", err, want)
	}
}
