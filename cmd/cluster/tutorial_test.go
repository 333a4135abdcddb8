package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestTutorial follows docs/tutorial.md, and then the first test of docs/clustertest.md. It writes each Go block to
// the file that its first line names, applies each diff to the last such file, and runs each shell block.
func TestTutorial(t *testing.T) {
	longtest.Require(t, "builds Go packages, and starts clusters of processes")
	t.Parallel()
	r := newReader(t)

	tutorial := readText(t, "../../docs/tutorial.md")
	if strings.Contains(tutorial, "../lockstep") {
		t.Error("a step needs a clone, which a user of the package does not have")
	}
	firstTest, _, _ := strings.Cut(readText(t, "../../docs/clustertest.md"), guideContexts["clustertest.md"].from)
	text := strings.NewReplacer(
		"=/usr/share/lockstep/src", "="+packagedSources(t),
		"--seeds 1-10", "--seeds 1-1", // a campaign of one seed takes the same steps, and costs less
		"10 runs: 10 agreed", "1 run: 1 agreed",
	).Replace(tutorial + firstTest)

	file, samples := "", 0
	for _, step := range parsePage(text) {
		switch step.language {
		case "go":
			name, source, _ := strings.Cut(strings.TrimPrefix(step.code, "// "), "\n")
			file = filepath.Join(r.dir, name)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			writeText(t, file, source)
		case "diff":
			before, after, _ := strings.Cut(strings.TrimPrefix(step.code, "-"), "\n+")
			writeText(t, file, strings.Replace(readText(t, file), before+"\n", after, 1))
		case "sh":
			if strings.Contains(step.code, "go mod edit -replace") {
				r.env = append(r.env, "GOWORK="+newWorkspace(t, r.dir, r.clone))
			}
			r.follow(step)
			if _, below, ok := strings.Cut(step.code, "\ncd "); ok {
				r.dir = filepath.Join(r.dir, strings.TrimSpace(below))
			}
		}
		if step.sample != "" {
			samples++
		}
	}
	if samples < 12 {
		t.Errorf("only %d samples were compared", samples)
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

// packagedSources returns a folder with the libraries' sources, as the package installs them.
func packagedSources(t *testing.T) string {
	dir := t.TempDir()
	if out, err := exec.Command("../../packaging/sources.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("sources.sh: %v\n%s", err, out)
	}
	return dir
}
