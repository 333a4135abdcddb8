package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// fsmtest's generated copies of the simulator and the guards must match their sources.
func TestCopiesAreCurrent(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	files, err := copies(root)
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 {
		t.Fatal("there is nothing to copy")
	}
	for name, want := range files {
		got, err := os.ReadFile(filepath.Join(root, name))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not what its source gives (%v). Run: go generate ./chaos/ground", name, err)
		}
	}

	// A package that is no longer copied must not stay behind.
	there, err := filepath.Glob(filepath.Join(root, home, "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range there {
		name, err := filepath.Rel(root, path)
		if err != nil {
			t.Fatal(err)
		}
		isOrdinary := filepath.Base(filepath.Dir(name)) == "image"
		if files[filepath.ToSlash(name)] == nil && !isOrdinary {
			t.Errorf("%s has no source. Run: go generate ./chaos/ground", name)
		}
	}
}

func TestWriteRemovesOnlyCopies(t *testing.T) {
	root := t.TempDir()
	stale, ordinary := filepath.Join(root, home, "plan", "a.go"), filepath.Join(root, home, "image", "a.go")
	for _, name := range []string{stale, ordinary} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}

	if err := write(root); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(stale); err == nil {
		t.Error("a copy without a source is still there")
	}
	if _, err := os.Stat(ordinary); err != nil {
		t.Errorf("ordinary source was removed: %v", err)
	}
}
