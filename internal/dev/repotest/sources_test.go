package repotest

import (
	"os/exec"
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

	got := sourceFiles(t, copied)
	for _, file := range sourceFiles(t, ".") {
		isLibrary := !strings.Contains(file, "/lockstep/cmd/") && !strings.Contains(file, "/lockstep/examples/")

		// A pattern that embeds a package's sources also matches its tests, which no build reads.
		isNeeded := isLibrary && !strings.HasSuffix(file, "_test.go")
		if isNeeded && !slices.Contains(got, file) {
			t.Errorf("the copy lacks %s: does git track it?", file)
		}
	}
}

// sourceFiles returns the files of the module in dir, each behind its package's import path. It fails if an imported
// package is missing.
func sourceFiles(t *testing.T, dir string) []string {
	t.Helper()
	format := "{{if and .Module .Module.Main}}"
	for _, field := range []string{"GoFiles", "CgoFiles", "CFiles", "HFiles", "SFiles", "EmbedFiles"} {
		format += "{{range ." + field + "}}{{$.ImportPath}}/{{println .}}{{end}}"
	}
	format += "{{end}}"

	var stderr strings.Builder
	list := exec.Command("go", "list", "-C", dir, "-deps", "-f", format, "./...")
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list in %s: %v\n%s", dir, err, &stderr)
	}
	return strings.Fields(string(out))
}
