package main

import (
	"bytes"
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
	there, err := filepath.Glob(filepath.Join(root, home, "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range there {
		name, err := filepath.Rel(root, path)
		if err != nil {
			t.Fatal(err)
		}
		if files[filepath.ToSlash(name)] == nil {
			t.Errorf("%s has no source. Run: go generate ./chaos/ground", name)
		}
	}
}
