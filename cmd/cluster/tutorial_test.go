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
)

var (
	// tutorialBlock matches a block of code, with its language, and the block of output that may follow it.
	tutorialBlock = regexp.MustCompile("(?s)\n```(go|diff|sh)\n(.*?)```\n(?:\n```\n(.*?)```\n)?")
	verdictWord   = regexp.MustCompile(`(?m)^[A-Z]{4,}\b`)
)

// TestTutorial follows docs/tutorial.md, and then the first test of docs/clustertest.md. It writes each Go block to
// the file that its first line names, applies each diff to the last such file, and runs each shell block.
func TestTutorial(t *testing.T) {
	if testing.Short() {
		t.Skip("builds Go packages, and starts clusters of processes")
	}
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("no curl is installed")
	}
	t.Parallel()

	tutorial := readText(t, "../../docs/tutorial.md")
	if strings.Contains(tutorial, "../lockstep") || strings.Contains(tutorial, "lockstep-raft") {
		t.Error("the tutorial needs Lockstep's sources, which a user of the package does not have")
	}
	firstTest, _, _ := strings.Cut(readText(t, "../../docs/clustertest.md"), "\n## Read a failure")
	clone, _ := filepath.Abs("../..")
	text := strings.NewReplacer(
		"=../lockstep", "='"+clone+"'",
		"--seeds 1-10", "--seeds 1-1", // a campaign of one seed takes the same steps, and costs less
		"AGREED: 10 runs: 10 agreed", "1 run: 1 agreed", // only a terminal has the word in this line
	).Replace(tutorial + firstTest)

	home := t.TempDir()
	defer endLeftOver(filepath.Join(home, "lockstep", ctl.LocalName))
	env := append(os.Environ(), "XDG_RUNTIME_DIR="+home, "TMPDIR="+t.TempDir())

	dir, file, outputs := t.TempDir(), "", 0
	for _, block := range tutorialBlock.FindAllStringSubmatch(text, -1) {
		language, code, shown := block[1], block[2], block[3]
		switch language {
		case "go":
			name, source, _ := strings.Cut(strings.TrimPrefix(code, "// "), "\n")
			file = filepath.Join(dir, name)
			writeText(t, file, source)
		case "diff":
			before, after, _ := strings.Cut(strings.TrimPrefix(code, "-"), "\n+")
			writeText(t, file, strings.Replace(readText(t, file), before+"\n", after, 1))
		case "sh":
			shell := exec.Command("sh", "-ec", code)
			shell.Dir, shell.Env = dir, env
			if strings.Contains(code, "go mod edit -replace") {
				shell.Env = append(env, "GOWORK="+newWorkspace(t, dir, clone))
			}
			runTutorialStep(t, shell, shown)
			if _, below, ok := strings.Cut(code, "\ncd "); ok {
				dir = filepath.Join(dir, strings.TrimSpace(below))
			}
		}
		if shown != "" {
			outputs++
		}
	}
	if outputs < 7 {
		t.Errorf("only %d outputs were compared", outputs)
	}
}

// runTutorialStep runs a shell block. It must print the verdict that the page shows, or else the page's output up to
// its first ellipsis, and fail only where the page shows a failure.
func runTutorialStep(t *testing.T, shell *exec.Cmd, shown string) {
	t.Helper()
	start := time.Now()
	out, err := shell.CombinedOutput()
	t.Logf("%s%s(%v)", shell.Args[2], out, time.Since(start).Round(time.Second))

	want := verdictWord.FindString(shown)
	if want == "" {
		want, _, _ = strings.Cut(shown, "…")
	}
	fails := want == "VIOLATION" || want == "FAIL"
	if (err != nil) != fails || !strings.Contains("\n"+string(out), "\n"+want) {
		t.Fatalf("the last step ended with %v, and the page shows %q", err, want)
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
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
