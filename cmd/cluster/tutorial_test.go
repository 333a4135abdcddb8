package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

var (
	// tutorialBlock matches a block of code, with its language, and the block of output that may follow it.
	tutorialBlock = regexp.MustCompile("(?s)\n```(go|sh)\n(.*?)```\n(?:\n```\n(.*?)```\n)?")
	verdictWord   = regexp.MustCompile(`(?m)^[A-Z]{4,}\b`)
)

// TestTutorial follows docs/tutorial.md. It writes each Go block to the file that its first line names, and runs each
// shell block, which must print the verdict that the page shows, and fail only with a violation.
func TestTutorial(t *testing.T) {
	if testing.Short() {
		t.Skip("builds Go packages, and starts clusters of processes")
	}
	t.Parallel()
	page, err := os.ReadFile("../../docs/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	clone, _ := filepath.Abs("../..")
	text := strings.ReplaceAll(string(page), "=../lockstep", "='"+clone+"'")
	home := t.TempDir()
	defer endLeftOver(filepath.Join(home, "lockstep", ctl.LocalName))
	env := append(os.Environ(), "XDG_RUNTIME_DIR="+home, "TMPDIR="+t.TempDir())
	if cache := testcache.Modules(); cache != "" {
		env = append(env, "LOCKSTEP_CACHE="+filepath.Join(cache, "tutorial"))
	}
	dir, verdicts := t.TempDir(), 0
	for _, block := range tutorialBlock.FindAllStringSubmatch(text, -1) {
		language, code, verdict := block[1], block[2], verdictWord.FindString(block[3])
		if language == "go" {
			name, source, _ := strings.Cut(strings.TrimPrefix(code, "// "), "\n")
			if err := os.WriteFile(filepath.Join(dir, name), []byte(source), 0o600); err != nil {
				t.Fatal(err)
			}
			continue
		}
		shell := exec.Command("sh", "-ec", code)
		shell.Dir, shell.Env = dir, env
		if strings.Contains(code, "go mod edit -replace") {
			shell.Env = append(env, "GOWORK="+newWorkspace(t, dir, clone))
		}
		start := time.Now()
		out, err := shell.CombinedOutput()
		t.Logf("%s%s(%v)", code, out, time.Since(start).Round(time.Second))
		if (err != nil) != (verdict == "VIOLATION") || !regexp.MustCompile(`(?m)^`+verdict).Match(out) {
			t.Fatalf("the last step ended with %v, and the page shows the verdict %q", err, verdict)
		}
		if _, below, ok := strings.Cut(code, "\ncd "); ok {
			dir = filepath.Join(dir, strings.TrimSpace(below))
		}
		if verdict != "" {
			verdicts++
		}
	}
	if verdicts < 6 {
		t.Errorf("only %d verdicts were compared", verdicts)
	}
}

// newWorkspace returns the path of a go.work file that uses the modules. Under -trimpath, a replaced module's version is
// part of the build cache's keys, so go test would compile all of Lockstep again. A workspace's modules have no version.
// go mod tidy ignores the workspace, and still depends on the replace directive.
func newWorkspace(t *testing.T, modules ...string) string {
	command := exec.Command("go", append([]string{"work", "init"}, modules...)...)
	command.Dir = t.TempDir()
	path := filepath.Join(command.Dir, "go.work")
	command.Env = append(os.Environ(), "GOWORK="+path)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("go work init: %v\n%s", err, out)
	}
	return path
}
