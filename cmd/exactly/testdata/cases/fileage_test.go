package cases

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Correct: a file that was written a second ago is older than half a second.
func TestAge(t *testing.T) {
	name := filepath.Join(t.TempDir(), "cache")
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	if age := time.Since(info.ModTime()); age < time.Second/2 {
		t.Fatalf("the file is %.0f days old", age.Hours()/24)
	}
}
