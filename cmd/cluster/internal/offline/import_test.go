package offline

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAnAbortRemovesOnlyWhatTheCommandMade(t *testing.T) {
	dir := t.TempDir()
	add := func(name string) {
		if err := os.MkdirAll(filepath.Join(dir, name, "inside"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	add("n1")
	undo := removeNew(dir, `n\d`)
	add("n2")
	add("n2.notes")
	undo()
	if left, _ := os.ReadDir(dir); len(left) != 2 || has(left, "n2") {
		t.Errorf("left: %v", left)
	}
}
