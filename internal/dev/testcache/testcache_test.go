package testcache

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestFolderFollowsTheEngine(t *testing.T) {
	parent, root := t.TempDir(), t.TempDir()
	after := func(name, text string) string {
		written := errors.Join(os.MkdirAll(filepath.Join(root, "canister"), 0o755), os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
		dir, err := open(parent, root)
		if err := errors.Join(written, err); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	first := after("go.mod", "v44")
	if after("canister/engine_test.go", "a test") != first {
		t.Error("a new test empties the cache")
	}
	if err := os.Chtimes(first, time.Time{}, time.Now().Add(-2*unused)); err != nil {
		t.Fatal(err)
	}
	second := after("canister/engine.go", "a setting")
	if second == first || after("go.mod", "v45") == second {
		t.Error("another engine gets the same folder")
	}
	if left, _ := os.ReadDir(parent); len(left) != 2 {
		t.Errorf("want the two folders in use, have %v", left)
	}
}

func TestFolderFollowsTheBuilder(t *testing.T) {
	parent := t.TempDir()
	seen := map[string]bool{}
	for _, name := range []string{"README.md", "internal/gopackage/build.go", "internal/gopackage/gosource/code.go",
		"internal/gopackage/upgrade/digest.go"} {
		root := testfiles.Write(t, map[string]string{"go.mod": "", "canister/engine.go": "", name: name})
		dir, err := open(parent, root)
		if err != nil || seen[dir] {
			t.Errorf("%s does not change the folder (error: %v)", name, err)
		}
		seen[dir] = true
	}
}
