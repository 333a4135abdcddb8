package snapshot

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func detached(t *testing.T, contents []byte) (f File, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, contents, 0o644); err != nil {
		t.Fatal(err)
	}
	o, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	if f, err = detachFile(o, int64(len(contents))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f, path
}

func TestDetachedFileOutlastsItsName(t *testing.T) {
	for _, n := range []int{10, smallFileBytes} {
		want := bytes.Repeat([]byte("abc"), n)
		f, path := detached(t, want)
		got := make([]byte, len(want)-1)
		if err := errors.Join(os.Remove(path), readFull(f, path, got, 1)); err != nil || !bytes.Equal(got, want[1:]) {
			t.Errorf("%d bytes: wrong contents, or error %v", len(want), err)
		}
		if err := readFull(f, path, got, 2); !IsDamage(err) {
			t.Errorf("read beyond the end: %v", err)
		}
		if err := errors.Join(f.Close(), readFull(f, path, got, 0)); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("read after Close: %v", err)
		}
	}
}

func TestFaultInDetachedFileIsAnError(t *testing.T) {
	buf := make([]byte, 2*smallFileBytes)
	f, path := detached(t, buf)
	if err := errors.Join(os.Truncate(path, 0), readFull(f, path, buf, 0)); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
}
