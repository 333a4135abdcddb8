package gobuild

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

func TestReuseListsOnlyAfterAChange(t *testing.T) {
	longtest.Require(t, "builds a Go package many times")
	allowWorkspaces(t)
	realGo, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}

	files := maps.Clone(usesLibrary)
	files["app/b.go"] = "package a\nimport (\"os\"; \"time\")\n" +
		"func (t *T) Quit() { time.AfterFunc(time.Hour, func() {}); os.Exit(1) }\n"
	files["lib/embed.go"] = "package lib\nimport \"embed\"\n//go:embed data\nvar Data embed.FS\n"
	files["lib/data/a"] = "one"
	dir, tools := testfiles.Write(t, files), t.TempDir()
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	edit := func(name, text string) func() { return func() { write(filepath.Join(dir, name), text) } }

	// The launcher logs its commands, and can pretend to choose another toolchain.
	log := filepath.Join(tools, "log")
	write(filepath.Join(tools, "go"), fmt.Sprintf(`#!/bin/sh
echo "$1" >>'%s'
case "$*" in *GOTOOLDIR*) '%s' "$@" | sed "s/go1[.]/$OTHER&/"; exit; esac
exec '%[2]s' "$@"`, log, realGo))
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))

	o, builder := Options{Cache: usercache.At(filepath.Join(t.TempDir(), "cache"))}, "first"
	reuse := func() (m *Module, paths []string, hasListed bool) {
		write(log, "")
		m, paths, err := Reuse(t.Context(), filepath.Join(dir, "app"), o, builder)
		if err != nil {
			t.Fatal(err)
		}
		commands, _ := os.ReadFile(log)
		return m, paths, strings.Contains(string(commands), "list")
	}

	for _, c := range []struct {
		name   string
		change func()
	}{
		{"the first build", func() {}},
		{"a new file", edit("lib/more.go", "package lib\nvar V = 1\n")},
		{"an edit of the same length", edit("lib/more.go", "package lib\nvar V = 2\n")},
		{"an embedded file", edit("lib/data/a", "two")},
		{"a new embedded file", edit("lib/data/b", "")},
		{"a declaration in a test", edit("app/fsm_test.go", "package a\nfunc lockstepFSM() {}\n")},
		{"go.mod", edit("app/go.mod", files["app/go.mod"]+"// edited\n")},
		{"a new workspace", edit("go.work", "go 1.27\nuse ./app\n")},
		{"GOFLAGS", func() { t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -tags=other") }},
		{"a test's flags", func() { o.Flags.Args = []string{"-ldflags=-X=app.mode=fast"} }},
		{"the toolchain behind the launcher", func() { t.Setenv("OTHER", "other") }},
		{"Lockstep", func() { builder = "second" }},
	} {
		c.change()
		built, paths, hasListed := reuse()
		if !hasListed || len(built.Warnings) == 0 || built.NotForClusters == nil {
			t.Fatalf("%s: listed: %t, with the warnings %q and the refusal %v", c.name, hasListed, built.Warnings,
				built.NotForClusters)
		}

		edit("app/a_test.go", "package a // "+c.name)()
		again, samePaths, hasListed := reuse()
		isSame := bytes.Equal(again.Wasm, built.Wasm) && reflect.DeepEqual(again.Warnings, built.Warnings) &&
			fmt.Sprint(again.NotForClusters) == built.NotForClusters.Error() && reflect.DeepEqual(samePaths, paths)
		if hasListed || !isSame {
			t.Errorf("after %s: listed again: %t, with the same result: %t", c.name, hasListed, isSame)
		}
	}

	builder = ""
	for range 2 {
		if _, _, hasListed := reuse(); !hasListed {
			t.Error("the module of an unknown builder is reused")
		}
	}
}
