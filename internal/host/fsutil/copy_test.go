package fsutil

import (
	"os"
	"path/filepath"
	"testing"
)

// The drill rewrite-checkpoint needs the write to reach the file that a replica has mapped.
func TestCopyFile_WritesInPlace(t *testing.T) {
	dir := t.TempDir()
	from, to, link := filepath.Join(dir, "from"), filepath.Join(dir, "to"), filepath.Join(dir, "link")
	must(t, os.WriteFile(from, []byte("new"), 0o600))
	must(t, os.WriteFile(to, []byte("old and longer"), 0o600))
	must(t, os.Link(to, link))

	must(t, CopyFile(from, to))

	got, err := os.ReadFile(link)
	must(t, err)
	if string(got) != "new" {
		t.Errorf("the target's other name reads %q, want %q", got, "new")
	}
}
