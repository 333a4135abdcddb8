package buildid

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestExecutablesHaveDifferentHashes(t *testing.T) {
	goCommand, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	paths := []string{"/proc/self/exe", goCommand}
	for _, text := range []string{"no note", "another"} {
		paths = append(paths, filepath.Join(t.TempDir(), "file"))
		if err := os.WriteFile(paths[len(paths)-1], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	seen := map[string]bool{unknownID: true}
	for _, path := range paths {
		hash := HashOf(path)
		if seen[hash] || hash != HashOf(path) {
			t.Errorf("%s has the hash %s, which is taken or does not repeat", path, hash)
		}
		seen[hash] = true
	}
}

func TestIsRunning(t *testing.T) {
	if !IsRunning(String()) || IsRunning("") || IsRunning("0"+String()) {
		t.Errorf("want only %q to be running", String())
	}
}
