package fsutil

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

func TestMakePrivate(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o775|os.ModeSetgid); err != nil {
		t.Fatal(err)
	}
	if err := MakePrivate(dir); err != nil {
		t.Fatal(err)
	}
	if info, _ := os.Stat(dir); info.Mode() != os.ModeDir|os.ModeSetgid|0o700 {
		t.Errorf("the mode is %v", info.Mode())
	}
}

// A volume often belongs to root, and lets the service's user write to it.
func TestMakePrivateInAFolderOfAnotherOwner(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can create files of two owners")
	}
	const user = 65534
	t.Chdir(t.TempDir())
	err := errors.Join(os.Chmod(".", 0o777), os.Mkdir("volume", 0o777), os.Symlink("../outside", "volume/link"))
	want := map[string]bool{"volume/log": true, "volume/.keep": false, "outside": false}
	for name := range want {
		err = errors.Join(err, os.WriteFile(name, nil, 0o600), os.Chmod(name, 0o644), os.Chown(name, user, user))
	}
	if err := errors.Join(err, os.Chmod("volume", 0o777)); err != nil {
		t.Fatal(err)
	}

	asUser := func() error {
		done := make(chan error)
		go func() {
			runtime.LockOSThread() // so that the thread ends with the goroutine
			_ = syscall.Setfsuid(user)
			done <- MakePrivate("volume")
		}()
		return <-done
	}
	if err := asUser(); err != nil || IsPrivate("volume") {
		t.Errorf("the folder is private: %v, error %v", IsPrivate("volume"), err)
	}
	for name, isPrivate := range want {
		if IsPrivate(name) != isPrivate {
			t.Errorf("%s is private: %v", name, !isPrivate)
		}
	}

	foreign := filepath.Join("volume", "foreign")
	if err := errors.Join(os.WriteFile(foreign, nil, 0o600), os.Chmod(foreign, 0o644)); err != nil {
		t.Fatal(err)
	}
	if err := asUser(); !errors.Is(err, os.ErrPermission) {
		t.Errorf("with a file of another owner: %v", err)
	}
}
