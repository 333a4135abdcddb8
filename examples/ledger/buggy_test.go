package ledger

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A failing test saves its case in the working directory, so this runs TestLedger in a copy.
func TestJudgeFindsTheBug(t *testing.T) {
	if testing.Short() || os.Getenv("LOCKSTEP_LONG") == "" {
		t.Skip("compiles a third module: set LOCKSTEP_LONG=1")
	}
	dir := filepath.Join(t.TempDir(), "ledger")
	if err := os.CopyFS(dir, os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "-test.run=^TestLedger$", "-ledger=buggy.wasm.gz")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+t.TempDir())
	const want = "judge.invariant_supply_covers_balances is false"
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		t.Errorf("the test of buggy.wasm.gz ended with %v, and should say %q:\n%s", err, want, out)
	}
}
