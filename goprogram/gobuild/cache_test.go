package gobuild

import (
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

func TestCachedBuildIsTheSame(t *testing.T) {
	files := maps.Clone(usesLibrary)
	files["app/b.go"] = "package a\nimport \"os\"\nfunc (t *T) Quit() { os.Exit(1) }\n"
	dir, folder := testfiles.Write(t, files)+"/app", filepath.Join(t.TempDir(), "cache")
	o := Options{Cache: usercache.At(folder), Cover: true}
	cold, err := Build(t.Context(), dir, o)
	if err != nil || len(cold.Warnings) != 1 || len(cold.Source) != 2 {
		t.Fatalf("want a warning about os.Exit and two files with statements, got %v", err)
	}
	clone := testfiles.Write(t, files) + "/app"
	t.Setenv("TMPDIR", filepath.Join(dir, "missing")) // so that linking fails
	t.Setenv("GOTMPDIR", filepath.Dir(folder))
	if warm, err := Build(t.Context(), dir, o); err != nil || !reflect.DeepEqual(cold, warm) {
		t.Errorf("the second build is not the first one from the cache: %v", err)
	}
	if cloned, err := Build(t.Context(), clone, o); err != nil || !bytes.Equal(cold.Wasm, cloned.Wasm) {
		t.Errorf("a copy of the source does not get the module from the cache: %v", err)
	}
	f := cold.Source[0]
	if b := f.Blocks[1]; f.Name != "app/a.go" || strings.Trim(string(f.Text[b.Start:b.End]), "{ }") != "return t.n" {
		t.Errorf("the second block of %s is %q", f.Name, f.Text[b.Start:b.End])
	}
}

func TestCacheKeyFollowsTheInputs(t *testing.T) {
	allowWorkspaces(t)
	files := maps.Clone(usesLibrary)
	files["lib/embed.go"] = "package lib\nimport _ \"embed\"\n//go:embed data.txt\nvar Data string\n"
	files["lib/data.txt"] = "data"
	dir, generated, o := testfiles.Write(t, files), overlay{"main.go": nil}, Options{}
	add := func(name, text string) {
		files[name] += text
		if err := os.WriteFile(filepath.Join(dir, name), []byte(files[name]), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	realGo, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]string{}
	for _, c := range []struct {
		name   string
		change func()
	}{
		{name: "nothing", change: func() {}},
		{name: "a dependency", change: func() { add("lib/lib.go", "var V = 1\n") }},
		{name: "an embedded file", change: func() { add("lib/data.txt", "more") }},
		{name: "go.mod", change: func() { add("app/go.mod", "godebug panicnil=1\n") }},
		{name: "a new workspace", change: func() { add("go.work", "go 1.24\nuse ./app\n") }},
		{name: "go.work", change: func() { add("go.work", "godebug panicnil=1\n") }},
		{name: "the environment", change: func() { t.Setenv("GOFLAGS", "-tags=other") }},
		{name: "a generated file", change: func() { generated["main.go"] = []byte("other") }},
		{name: "a test's flags", change: func() { o.Flags.Args = []string{"-ldflags=-X=app.mode=fast"} }},
		{name: "coverage", change: func() { o.Cover = true }},
		{name: "the Go version", change: func() {
			add("go", "#!/bin/sh\n'"+realGo+"' \"$@\" | sed 's/^go1[.].*/go1.99/'\n")
			t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
		}},
	} {
		c.change()
		s, err := load(t.Context(), dir+"/app")
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		key, err := newLinker(s).linkKey(t.Context(), generated, o)
		if err != nil || seen[key] != "" {
			t.Errorf("%s: key %q, as for %q: %v", c.name, key, seen[key], err)
		}
		seen[key] = c.name
	}
}
