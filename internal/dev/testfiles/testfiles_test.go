package testfiles

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWriteCreatesFolders(t *testing.T) {
	dir := Write(t, map[string]string{"a/b/c.txt": "text"})
	if text, err := os.ReadFile(filepath.Join(dir, "a", "b", "c.txt")); string(text) != "text" {
		t.Errorf("the file has %q: %v", text, err)
	}
}
