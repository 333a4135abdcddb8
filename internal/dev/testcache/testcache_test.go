package testcache

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// openWith opens the folders of a checkout in which one file has been edited.
func openWith(t *testing.T, parent, edited string) folders {
	t.Helper()
	files := map[string]string{"go.mod": "", "canister/engine.go": ""}
	files[edited] = edited
	f, err := open(parent, testfiles.Write(t, files))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestFoldersFollowTheirSources(t *testing.T) {
	parent := t.TempDir()
	first := openWith(t, parent, "README.md")
	for _, c := range []struct {
		edited                 string
		newModules, newBuilder bool
	}{
		{edited: "canister/engine_test.go"},
		{edited: "fuzz/search.go"},
		{edited: "go.mod", newModules: true, newBuilder: true},
		{edited: "canister/engine.go", newModules: true, newBuilder: true},
		{edited: "canister/call.c", newModules: true, newBuilder: true},
		{edited: "goprogram/gobuild/build.go", newBuilder: true},
		{edited: "goprogram/gosource/code.go", newBuilder: true},
		{edited: "goprogram/internal/upgrade/digest.go", newBuilder: true},
	} {
		f := openWith(t, parent, c.edited)
		if (f.modules != first.modules) != c.newModules || (f.builder != first.builder) != c.newBuilder {
			t.Errorf("%+v: the folders were %v, and are %v", c, first, f)
		}
	}
}

func TestNewBuilderKeepsOnlyMachineCode(t *testing.T) {
	parent, compiled := t.TempDir(), layout.CompiledName([32]byte{1}, [32]byte{2})
	user := func(edited string) *usercache.Cache {
		return usercache.At(filepath.Join(openWith(t, parent, edited).builder, userDir))
	}
	old := user("README.md")
	old.Put(compiled, []byte("code"))
	old.Put("module.built", []byte("module"))

	if next := user("goprogram/gobuild/build.go"); string(next.Get(compiled)) != "code" || next.Get("module.built") != nil {
		t.Errorf("a new builder has the code %q and the module %q", next.Get(compiled), next.Get("module.built"))
	}
	if next := user("canister/engine.go"); next.Get(compiled) != nil {
		t.Error("a new engine has the old one's code")
	}
}

func TestOldEntriesExpire(t *testing.T) {
	parent := t.TempDir()
	unusedEngine, used := openWith(t, parent, "go.mod"), openWith(t, parent, "README.md")
	old, recent := filepath.Join(used.modules, "old"), filepath.Join(used.modules, "recent")
	past := time.Now().Add(-2 * unused)
	if err := errors.Join(os.WriteFile(old, nil, 0o600), os.WriteFile(recent, nil, 0o600), os.Chtimes(old, past, past),
		os.Chtimes(unusedEngine.modules, past, past), os.Chtimes(used.modules, past, past)); err != nil {
		t.Fatal(err)
	}
	exists := func(path string) bool { _, err := os.Stat(path); return err == nil }

	openWith(t, parent, "README.md")
	if exists(unusedEngine.modules) || !exists(old) {
		t.Errorf("the unused folder exists: %v; the same builder's code: %v", exists(unusedEngine.modules), exists(old))
	}
	openWith(t, parent, "goprogram/gobuild/build.go")
	if exists(old) || !exists(recent) {
		t.Errorf("with a new builder, the old code exists: %v; the recent code: %v", exists(old), exists(recent))
	}
}
