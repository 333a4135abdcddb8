package serve

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

func TestOldFoldersInUseStay(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	var dirs []string
	for range 11 { // 10 and 11 sort before 2 as text
		dir, err := newDisposableFolder()
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
	}

	// The first cluster runs, and of the second only a replica.
	for _, dir := range []string{dirs[0], filepath.Join(dirs[1], "n1")} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		lock, err := fsutil.TryLock(filepath.Join(dir, layout.LockFile), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
	}

	home := filepath.Dir(dirs[0])
	removed, err := removeOldFolders(home)
	if err != nil || !slices.Equal(removed, dirs[2:8]) {
		t.Errorf("removed %q: %v", removed, err)
	}
	if left, err := folderNumbers(home); err != nil || !slices.Equal(left, []int{1, 2, 9, 10, 11}) {
		t.Errorf("left %v: %v", left, err)
	}
}
