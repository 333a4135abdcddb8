package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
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
	"map files": func(string) error {
		const writable = unix.PROT_READ | unix.PROT_WRITE
		for name, how := range map[string][2]int{"shared": {writable, unix.MAP_SHARED},
			"private": {writable, unix.MAP_PRIVATE}, "read-only": {unix.PROT_READ, unix.MAP_SHARED}} {
			fd, _ := unix.Open("a", unix.O_RDWR|unix.O_CREAT, 0o600)
			if _, failed := unix.Mmap(fd, 0, 1, how[0], how[1]); failed != nil {
				return fmt.Errorf("%s: %w", name, failed)
			}
		}
		return errorOf(unix.Mmap(-1, 0, 1, writable, unix.MAP_SHARED|unix.MAP_ANON))
	},
	"append pages": func(string) error {
		data := make([]byte, 4*os.Getpagesize())
		err := os.WriteFile("a", data[:1], 0o600)
		fd, _ := unix.Open("a", unix.O_WRONLY, 0)
		appending, _ := unix.Open("a", unix.O_WRONLY|unix.O_APPEND, 0)
		return errors.Join(err, errorOf(unix.Write(fd, data[1:])), errorOf(unix.Write(appending, data)))
	},
	"write pages": func(call string) error {
		_, err := writePages(call)
		return err
	},
	"write pages to a full disk": func(call string) error {
		fd, err := writePages(call)
		if err != io.ErrShortWrite {
			return fmt.Errorf("got %v, want a short write", err)
		}
		offset, _ := unix.Seek(fd, 0, unix.SEEK_CUR)
		if isPositional := strings.HasPrefix(call, "p"); !isPositional && offset != 3*pageSize {
			return fmt.Errorf("the descriptor is at %d", offset)
		}
		return os.WriteFile("later", make([]byte, 5*pageSize), 0o600) // no limit may remain
	},
	"find no space": func(string) error { return wantErrno(os.Mkdir("a", 0o700), unix.ENOSPC) },
}

// cutCalls are the arguments of writePages.
var cutCalls = []string{"write", "pwrite", "writev", "pwritev", "copy", "pcopy"}

// pagesData is the data of writePages, whose file has a page and a half of zeros before.
func pagesData() []byte { return bytes.Repeat([]byte("1234567"), int(4*pageSize/7)) }

// writePages makes one call that writes pagesData from the offset 10 on. The ends of three pages lie inside it.
func writePages(call string) (fd int, err error) {
	data := pagesData()[:4*pageSize-20]
	fd, _ = unix.Open("a", unix.O_RDWR|unix.O_CREAT, 0o600)
	_ = errors.Join(unix.Ftruncate(fd, pageSize*3/2), os.WriteFile("source", append([]byte("."), data...), 0o600))
	source, _ := unix.Open("source", unix.O_RDONLY, 0)
	if !strings.HasPrefix(call, "p") {
		_ = errors.Join(errorOf(unix.Seek(fd, 10, unix.SEEK_SET)), errorOf(unix.Seek(source, 1, unix.SEEK_SET)))
	}

	n, vector := 0, [][]byte{data[:5], data[5 : 3*pageSize], data[3*pageSize:]}
	switch call {
	case "write":
		n, err = unix.Write(fd, data)
	case "pwrite":
		n, err = unix.Pwrite(fd, data, 10)
	case "writev":
		n, err = unix.Writev(fd, vector)
	case "pwritev":
		n, err = unix.Pwritev(fd, vector, 10)
	case "copy":
		n, err = unix.CopyFileRange(source, nil, fd, nil, 1<<30, 0)
	case "pcopy":
		n, err = unix.CopyFileRange(source, new(int64(1)), fd, new(int64(10)), 1<<30, 0)
	}
	if err == nil && n < len(data) {
		err = io.ErrShortWrite
	}
	return fd, err
}

// wantPages checks that the file of writePages has its data up to the end of a page.
func wantPages(t *testing.T, h host, pages int64) {
	t.Helper()
	want := make([]byte, max(pages*pageSize, pageSize*3/2))
	copy(want[10:pages*pageSize], pagesData())
	if got, err := os.ReadFile(filepath.Join(h.own, "a")); !bytes.Equal(got, want) {
		t.Errorf("got %d bytes (%v), want %d with the data of %d pages", len(got), err, len(want), pages)
	}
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
		"map files":     "create a,map a,",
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

func TestAKillCutsAWriteAtAPageEnd(t *testing.T) {
	for _, call := range cutCalls {
		for nth, pages := range map[int]int64{1: 1, 9: 3} {
			t.Run(fmt.Sprint(call, nth), func(t *testing.T) {
				ctx, kill := context.WithCancel(t.Context())
				defer kill()
				h := newWatchedHost(t, func(c Change) Answer {
					if filepath.Base(c.Path) != "a" || !c.OnKill.At(nth) {
						return Proceed
					}
					kill()
					return Hold
				})
				_, err := Run(ctx, h.command(t, "write pages", call))
				facility.Require(t, err, facility.Sandbox)
				wantPages(t, h, pages)
			})
		}
	}
}

// The first page end lies inside the file, so the second cut is at the end of the third page.
func TestAFullDiskCutsAWriteOnlyBeyondTheFile(t *testing.T) {
	for _, call := range cutCalls {
		t.Run(call, func(t *testing.T) {
			h := newWatchedHost(t, func(c Change) Answer {
				if filepath.Base(c.Path) == "a" {
					c.OnFullDisk.At(2)
				}
				return Proceed
			})
			if result, output := h.run(t, "write pages to a full disk", call); !result.Succeeded {
				t.Error(output)
			}
			wantPages(t, h, 3)
		})
	}
}

func TestOnlyPageEndsInsideAWriteAreCuts(t *testing.T) {
	for name, c := range map[string]struct {
		write              pendingWrite
		onKill, onFullDisk int
	}{
		"a whole page":       {write: pendingWrite{offset: pageSize, length: pageSize}},
		"a small append":     {write: pendingWrite{offset: 10, length: 10, fileSize: 10}},
		"one across the end": {pendingWrite{offset: pageSize - 1, length: 2, fileSize: pageSize - 1}, 1, 1},
		"an overwrite":       {write: pendingWrite{length: 3 * pageSize, fileSize: 3 * pageSize}, onKill: 2},
	} {
		onKill, onFullDisk := c.write.cuts(0, nil).Count, c.write.cuts(c.write.fileSize+1, nil).Count
		if onKill != c.onKill || onFullDisk != c.onFullDisk {
			t.Errorf("%s: got %d cuts for a kill, and %d for a full disk", name, onKill, onFullDisk)
		}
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
