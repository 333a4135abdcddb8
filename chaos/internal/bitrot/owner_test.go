package bitrot

import (
	"errors"
	"os"
	"testing"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyIn(t *testing.T) {
	t.Chdir(t.TempDir())
	noError(t, errors.Join(os.MkdirAll("replica/a", 0o755), os.Mkdir("replica/b", 0o755), os.Mkdir("backup", 0o755)))
	file, err := os.Create("replica/a/pages")
	noError(t, err)
	defer file.Close()

	after := func(step string, err error, want bool) {
		t.Helper()
		info, statErr := file.Stat()
		noError(t, errors.Join(err, statErr))
		if got := OnlyIn("replica", info); got != want {
			t.Errorf("after %s: got %v", step, got)
		}
	}
	after("a later checkpoint", os.Link("replica/a/pages", "replica/b/pages"), true)
	after("a backup by hard links", os.Link("replica/a/pages", "backup/pages"), false)
	after("removing the checkpoints", errors.Join(os.RemoveAll("replica/a"), os.RemoveAll("replica/b")), false)
	after("removing the backup", os.RemoveAll("backup"), true)
}
