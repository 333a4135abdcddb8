package sandbox

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// fileActions get the path of a file outside the folder.
var fileActions = map[string]func(file string) error{
	"store":    useFilesAsAStore,
	"metadata": changeOwnMetadata,
	"probe":    probeOutside,

	"chmod through a link": throughLink(func(link string) error { return os.Chmod(link, 0o777) }),
	"times through a link": throughLink(func(link string) error { return os.Chtimes(link, time.Now(), time.Now()) }),
	"write through a link": throughLink(func(link string) error { return open(link, os.O_WRONLY) }),
	"create through a link": func(file string) error {
		return errors.Join(os.Symlink(file+".new", "link"), open("link", os.O_WRONLY|os.O_CREATE))
	},
	"chmod above a link": func(file string) error {
		return errors.Join(os.Symlink(filepath.Dir(file), "link"), os.Chmod("link/../outside/file", 0o777))
	},
	"chmod through /proc": onOpen(func(fd int) error { return os.Chmod(fmt.Sprint("/proc/self/fd/", fd), 0o777) }),

	"fill the disk":       func(string) error { return fillDisk(func(string) error { return nil }) },
	"fill a deleted file": func(string) error { return fillDisk(os.Remove) },
	"allocate the disk": func(string) error {
		f, _ := os.Create("large")
		return unix.Fallocate(int(f.Fd()), 0, 0, diskFactor*testLimit+1)
	},
	"log": func(string) error { return os.WriteFile("/dev/stderr", []byte("text"), 0) },
}

func throughLink(do func(link string) error) func(string) error {
	return func(file string) error { return errors.Join(os.Symlink(file, "link"), do("link")) }
}

// useFilesAsAStore makes the calls of bbolt, SQLite, Badger and pebble.
func useFilesAsAStore(file string) error {
	const size = 2 << 30
	f, createErr := os.Create("table")
	dir, dirErr := os.Open(".")
	fixture, fixtureErr := os.Open(file)
	if err := errors.Join(createErr, dirErr, fixtureErr, f.Truncate(size)); err != nil {
		return err
	}

	fd := int(f.Fd())
	mapped, err := unix.Mmap(fd, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	mapped[size-1] = 1
	time.Sleep(2 * diskInterval) // the holes must not count

	return errors.Join(unix.Msync(mapped, unix.MS_ASYNC), unix.Munmap(mapped),
		unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, 1<<20),
		unix.SyncFileRange(fd, 0, 1, unix.SYNC_FILE_RANGE_WRITE),
		unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB),
		unix.Flock(int(dir.Fd()), unix.LOCK_EX),
		unix.Flock(int(fixture.Fd()), unix.LOCK_SH|unix.LOCK_NB),
		unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}),
		f.Chmod(0o640), f.Chown(os.Getuid(), -1),
		os.Link("table", "checkpoint"),
		os.Truncate("table", 0))
}

func changeOwnMetadata(file string) error {
	return errors.Join(os.Mkdir("dir/", 0o700), os.WriteFile("dir/file", nil, 0o600), os.Symlink("dir/file", "link"),
		os.Chmod("link", 0o400), os.Chtimes("link", time.Now(), time.Now()), os.Chown("link", os.Getuid(), -1),
		os.Chmod(os.TempDir(), 0o700), os.RemoveAll("dir"),
		// These concern the link, and not its target.
		os.Symlink(file, "out"), os.Lchown("out", os.Getuid(), -1), os.Rename("out", "away"), os.Remove("away"))
}

// probeOutside makes calls that change nothing, with or without the sandbox.
func probeOutside(file string) error {
	self, err := os.FindProcess(os.Getpid())
	return errors.Join(err, self.Signal(unix.SIGWINCH), unix.Kill(os.Getppid(), 0),
		os.WriteFile(os.DevNull, []byte("text"), 0),
		wantErrno(os.Mkdir(filepath.Dir(file), 0o700), unix.EEXIST),
		wantErrno(os.Remove(file+".missing"), unix.ENOENT),
		wantErrno(os.Remove(""), unix.ENOENT),
		wantErrno(open(file+".missing", os.O_RDWR), unix.ENOENT),
		wantErrno(open(file+".missing/new", os.O_RDWR|os.O_CREATE), unix.ENOENT))
}

// fillDisk exceeds the limit with several files, and waits to be killed.
func fillDisk(afterCreate func(name string) error) error {
	for i := range diskFactor + 1 {
		name := fmt.Sprint("file", i)
		fd, err := unix.Open(name, unix.O_RDWR|unix.O_CREAT, 0o600)
		if err := errors.Join(err, afterCreate(name), unix.Fallocate(fd, 0, 0, testLimit)); err != nil {
			return err
		}
	}
	time.Sleep(time.Minute)
	return nil
}

func newServerHost(t *testing.T) host {
	h := newHost(t)
	h.options.Server = true
	return h
}

func TestAServerMayUseItsFolder(t *testing.T) {
	for _, name := range []string{"ordinary", "store", "metadata", "probe"} {
		t.Run(name, func(t *testing.T) {
			h := newServerHost(t)
			h.options.MaxBytes = testLimit
			if result, output := h.run(t, name, h.file); result != (Result{Succeeded: true}) {
				t.Errorf("%+v, %s", result, output)
			}
		})
	}
}

func TestAServerIsDeniedHarm(t *testing.T) {
	names := []string{"chmod through a link", "times through a link", "write through a link", "create through a link",
		"chmod above a link", "chmod through /proc"}
	for name := range forbidden {
		if name != "socket" && name != "symlink" {
			names = append(names, name)
		}
	}

	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			h := newServerHost(t)
			result, output := h.run(t, name, h.file)
			if result.Succeeded || result.Denied == "" || !strings.Contains(output, "operation not permitted") {
				t.Errorf("the action has not been denied: %+v, %s", result, output)
			}
		})
	}
}

func TestLimitsOfAServer(t *testing.T) {
	tooMuchDisk := Result{Denied: "use more than 256 MiB of disk"}
	for name, want := range map[string]Result{
		"fill memory":         {OutOfMemory: true},
		"fill the disk":       tooMuchDisk,
		"fill a deleted file": tooMuchDisk,
		"allocate the disk":   tooMuchDisk,
	} {
		t.Run(name, func(t *testing.T) {
			h := newServerHost(t)
			h.options.MaxBytes = testLimit
			if result, output := h.run(t, name, ""); result != want {
				t.Errorf("%+v with the output %q, want %+v", result, output, want)
			}
		})
	}
}

func TestAServerMayOpenItsOutputFile(t *testing.T) {
	h := newServerHost(t)
	output, err := os.Create(filepath.Join(h.root, "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	h.options.Output = output

	result, err := Run(t.Context(), h.command(t, "log", ""))
	facility.Require(t, err, facility.Sandbox)
	if text, _ := os.ReadFile(output.Name()); !result.Succeeded || !bytes.Equal(text, []byte("text")) {
		t.Errorf("%+v, %s", result, text)
	}
}
