package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
)

// The examples of the pages on TLS and on monitoring run as they are written, on free ports. The replicas start once, and outlive their authority.
func TestSecurityExamplesRun(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("no curl is installed")
	}
	script := strings.Join(append(shellExamples(t, "../../docs/operating/security.md"), shellExamples(t, "../../docs/operating/monitoring.md")...), "")
	// The reader types the ID that was printed.
	script = strings.NewReplacer("colour=red", "colour=red 2>said", "\ncluster trace 3.1", "\n$(grep -o 'cluster trace .*' said)").Replace(script)
	free := map[string]string{}
	script = regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(script, func(address string) string {
		if free[address] == "" {
			r, err := node.Reserve()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = r.Close() })
			free[address] = r.Addr
		}
		return free[address]
	})
	dir := t.TempDir()
	testdata, _ := filepath.Abs("../../testdata")
	if err := os.Symlink(testdata, filepath.Join(dir, "testdata")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-exc", "trap 'kill $(jobs -p); wait' EXIT\n"+script)
	shell.Dir, shell.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "XDG_RUNTIME_DIR=" + dir}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
	out, err := shell.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"reply_text":"green"`, "\ngreen\n", " ms  n1  received"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("%q was not printed", want)
		}
	}
}
