package repotest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestChecksSeeOnlyTrackedFiles: make check sees every change of a tracked file and no other file, and leaves the checkout as it is.
func TestChecksSeeOnlyTrackedFiles(t *testing.T) {
	script, err := filepath.Abs(".ci/tracked")
	if err != nil {
		t.Fatal(err)
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") })
	o := &outside{t: t, dir: t.TempDir(), env: append(env, "GIT_CONFIG_GLOBAL="+os.DevNull)}
	o.run("sh", "-ec", `git init -q; mkdir docs; echo a >docs/a; echo b >docs/b; echo /dist/ >.gitignore
		git add .; git -c user.name=n -c user.email=n@example.org commit -qm first`)
	for _, step := range []struct{ change, sees string }{
		{"echo x >notes.txt", "a b notes.txt"},
		{"mkdir scratch; echo x >scratch/x.go", "a b"},
		{"rm -r scratch; echo c >'docs/c c'", "a b"},
		{"echo changed >docs/a; rm docs/b; echo d >docs/d; git add docs/d", "changed d"},
		{"git reset -q --hard", "a b"},
	} {
		o.run("sh", "-ec", step.change)
		before := o.run("git", "status", "--short")
		if said := o.run(script, "sh", "-c", "echo sees: $(cat docs/*) $(ls -I docs -I dist)"); !strings.HasSuffix(said, "sees: "+step.sees) {
			t.Errorf("after %s: want %q:\n%s", step.change, step.sees, said)
		}
		if after := o.run("git", "status", "--short"); after != before {
			t.Errorf("after %s: the checkout was\n%s\nand is\n%s", step.change, before, after)
		}
	}
}
