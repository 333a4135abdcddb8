package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestLock_Conflicts(t *testing.T) {
	exclusive := func(path string) (*Lock, error) { return TryLock(path, 0o600) }
	waiting := func(path string) (*Lock, error) { return WaitLock(path, 0o600) }
	for name, c := range map[string]struct {
		first, second func(string) (*Lock, error)
		want          error
	}{
		"exclusive twice":     {exclusive, exclusive, ErrLocked},
		"exclusive, shared":   {exclusive, TryLockShared, ErrLocked},
		"shared, exclusive":   {TryLockShared, TryLockExisting, ErrLocked},
		"shared twice":        {TryLockShared, TryLockShared, nil},
		"waiting, then tried": {waiting, TryLockShared, ErrLocked},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "lock")
			must(t, os.WriteFile(path, nil, 0o600))
			first, err := c.first(path)
			must(t, err)
			if _, err := c.second(path); err != c.want {
				t.Fatalf("second lock: %v, want %v", err, c.want)
			}
			must(t, first.Close())
			second, err := c.second(path)
			must(t, err)
			must(t, second.Close())
		})
	}
}

// Released versions call flock(2) themselves.
func TestLock_ExcludesFlock(t *testing.T) {
	dir := t.TempDir()
	lock, err := WaitLockDir(dir)
	must(t, err)
	defer lock.Close()
	f, err := os.Open(dir)
	must(t, err)
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); err != syscall.EWOULDBLOCK {
		t.Errorf("flock: %v, want EWOULDBLOCK", err)
	}
}

func TestLock_MissingFile(t *testing.T) {
	for _, lock := range []func(string) (*Lock, error){TryLockExisting, TryLockShared, WaitLockDir} {
		if _, err := lock(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %v, want fs.ErrNotExist", err)
		}
	}
}

func TestLock_Current(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	lock, err := TryLock(path, 0o600)
	must(t, err)
	defer lock.Close()
	if !lock.Current() {
		t.Error("a new lock is not current")
	}
	must(t, WriteFile(path, nil, 0o600))
	if lock.Current() {
		t.Error("the lock on a replaced file is current")
	}
}

func TestReplace_FailureKeepsOldContent(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "node.json")
	must(t, WriteFile(path, []byte("old"), 0o600))
	full := errors.New("disk full")
	err := Replace(path, 0o600, func(f *os.File) error {
		if filepath.Dir(f.Name()) != dir || !IsTemp(filepath.Base(f.Name()), "node.json") {
			t.Errorf("%s is not a temporary file of %s", f.Name(), path)
		}
		_, err := f.WriteString("half")
		return errors.Join(err, full)
	})
	if !errors.Is(err, full) {
		t.Errorf("got %v, want %v", err, full)
	}
	if got, err := os.ReadFile(path); string(got) != "old" {
		t.Errorf("the file holds %q (%v), want the old content", got, err)
	}
	if entries, err := os.ReadDir(dir); len(entries) != 1 {
		t.Errorf("the directory holds %v (%v), want one file", entries, err)
	}
}

func TestIsTemp_OtherFiles(t *testing.T) {
	for _, name := range []string{"node.json", ".node.json", ".node.json.swp", "node.json1", ".other1"} {
		if IsTemp(name, "node.json") {
			t.Errorf("%s counts as a temporary file", name)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestGlobTakesItsDirectoryLiterally(t *testing.T) {
	parent, names := t.TempDir(), []string{"run1", "run[1]", "run*", "run?", "run[", "run\xff"}
	for _, name := range names {
		if err := os.MkdirAll(filepath.Join(parent, name, "n1", "log"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range names {
		dir := filepath.Join(parent, name)
		if got := Glob(dir, "*", "log"); len(got) != 1 || got[0] != filepath.Join(dir, "n1", "log") {
			t.Errorf("in %q: %q", name, got)
		}
	}
}
