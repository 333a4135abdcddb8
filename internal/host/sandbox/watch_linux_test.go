package sandbox

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

func errorOf[T any](_ T, err error) error { return err }

var watchActions = map[string]func(arg string) error{
	"change files": func(file string) error {
		source, _ := unix.Open(file, unix.O_RDONLY, 0)
		fd, _ := unix.Open("a", unix.O_RDWR|unix.O_CREAT, 0o600)
		data := []byte("data")
		return errors.Join(errorOf(unix.Write(fd, data)), errorOf(unix.Pwrite(fd, data, 1)),
			errorOf(unix.Writev(fd, [][]byte{data})), errorOf(unix.Sendfile(fd, source, nil, 1)),
			errorOf(unix.CopyFileRange(source, nil, fd, nil, 99, 0)),
			unix.Ftruncate(fd, 1), unix.Fallocate(fd, 0, 0, 9), os.Truncate("a", 2), open("a", os.O_RDWR|os.O_TRUNC),
			os.Link("a", "b"), os.Symlink("a", "c"), os.Rename("b", "d"), os.Remove("d"),
			os.Mkdir("e", 0o700), os.Remove("e"), errorOf(net.Listen("unix", "f")), unix.Msync(nil, 0))
	},
	"change little": func(file string) error {
		source, _ := unix.Open(file, unix.O_RDONLY, 0)
		_ = os.Mkdir("d", 0o700)
		fd, _ := unix.Open("d/a", unix.O_RDWR|unix.O_CREAT, 0o600)
		_ = errors.Join(os.Mkdir("d", 0o700), os.Remove("d"), os.Remove("x"), os.Mkdir("x/y", 0o700),
			os.Rename("x", "y"), os.Link("x", "y"))
		return errors.Join(os.WriteFile("d/a", nil, 0), unix.Fsync(fd), unix.Ftruncate(fd, 0),
			errorOf(unix.Seek(source, 0, unix.SEEK_END)), errorOf(unix.CopyFileRange(source, nil, fd, nil, 1, 0)),
			os.Remove("d/a"), errorOf(unix.Write(fd, []byte("unlinked"))))
	},
	"append pages": func(string) error {
		data := make([]byte, 4*os.Getpagesize())
		err := os.WriteFile("a", data[:1], 0o600)
		fd, _ := unix.Open("a", unix.O_WRONLY, 0)
		appending, _ := unix.Open("a", unix.O_WRONLY|unix.O_APPEND, 0)
		return errors.Join(err, errorOf(unix.Write(fd, data[1:])), errorOf(unix.Write(appending, data)))
	},
	"find no space": func(string) error { return wantErrno(os.Mkdir("a", 0o700), unix.ENOSPC) },
}

func newWatchedHost(t *testing.T, onChange func(Change) Answer) host {
	facility.Require(t, CanWatch(), facility.Sandbox)
	h := newHost(t)
	h.options = Command{Server: true, SkipSync: true, OnChange: onChange}
	return h
}

func TestOnlyChangesAreReported(t *testing.T) {
	for action, want := range map[string]string{
		"change files": "create a," + strings.Repeat("write a,", 5) + strings.Repeat("truncate a,", 4) +
			"link b,link c,rename b,remove d,create e,remove e,create f,commit ,",
		"change little": "create d,create d/a,remove d/a,",
	} {
		got := ""
		h := newWatchedHost(t, func(c Change) Answer {
			got += string(c.Verb) + " " + c.Path + ","
			return Proceed
		})
		result, output := h.run(t, action, h.file)
		if got = strings.ReplaceAll(got, h.own+"/", ""); !result.Succeeded || got != want {
			t.Errorf("%s: got %q, want %q (%s)", action, got, want, output)
		}
	}
}

func TestNoSpaceFailsTheCall(t *testing.T) {
	h := newWatchedHost(t, func(Change) Answer { return NoSpace })
	if result, output := h.run(t, "find no space", ""); !result.Succeeded {
		t.Error(output)
	}
}

func TestOnlyALargeAppendIsTorn(t *testing.T) {
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	h := newWatchedHost(t, func(c Change) Answer {
		if c.Tear == nil || !c.Tear() {
			return Proceed
		}
		kill()
		return Hold
	})
	_, err := Run(ctx, h.command(t, "append pages", ""))
	facility.Require(t, err, facility.Sandbox)
	if data, err := os.ReadFile(filepath.Join(h.own, "a")); len(data) != 5*os.Getpagesize() {
		t.Errorf("got %d bytes (%v), want five pages", len(data), err)
	}
}

func TestAWatchedLauncherReportsAMissingProgram(t *testing.T) {
	h := newWatchedHost(t, func(Change) Answer { return Hold })
	c := h.command(t, "nothing", "")
	c.Path += ".missing"
	_, err := Run(t.Context(), c)
	if errors.Is(err, ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want a missing file", err)
	}
}
