package repotest

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The package's copy of the sources has every file that a build of the libraries reads.
func TestPackagedSourcesAreComplete(t *testing.T) {
	watchRepository(t)
	copied := t.TempDir()
	if out, err := exec.Command("packaging/sources.sh", copied).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	for _, module := range []string{".", "fsmtest"} {
		got := sourceFiles(t, filepath.Join(copied, module))
		for _, line := range sourceFiles(t, module) {
			isLibrary := !strings.Contains(line, "/lockstep/cmd/") && !strings.Contains(line, "/lockstep/examples/")
			if isLibrary && !slices.Contains(got, line) {
				t.Errorf("the copy lacks a file of %s", line)
			}
		}
	}
}

// sourceFiles returns a line for each package of the module in dir, with its import path and its files.
func sourceFiles(t *testing.T, dir string) []string {
	t.Helper()
	const format = `{{if .GoFiles}}{{.ImportPath}}/ {{.GoFiles}} {{.CgoFiles}} {{.CFiles}} {{.HFiles}} {{.SFiles}} ` +
		`{{.EmbedFiles}}{{end}}`
	out, err := exec.Command("go", "list", "-C", dir, "-f", format, "./...").CombinedOutput()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list in %s: %v\n%s", dir, err, out)
	}
	return strings.Split(string(out), "\n")
}
