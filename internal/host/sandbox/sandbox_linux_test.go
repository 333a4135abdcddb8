package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// actionArg, as the first argument, makes this binary perform the action that the second names, on the third.
const actionArg = "sandboxed-action"

// forbidden are actions on a file outside the folder, with the beginning of their denial.
var forbidden = map[string]struct {
	do     func(file string) error
	denied string
}{
	"append":           {func(f string) error { return open(f, os.O_WRONLY|os.O_APPEND) }, "write /"},
	"create":           {func(f string) error { return open(f+".new", os.O_RDONLY|os.O_CREATE) }, "write /"},
	"relative path":    {func(string) error { return open("../outside/file", os.O_RDWR) }, "write /"},
	"similar name":     {func(string) error { return os.Mkdir("../own2", 0o700) }, "create /"},
	"truncate":         {func(f string) error { return os.Truncate(f, 0) }, "truncate a file"},
	"truncate on open": {func(f string) error { return open(f, os.O_RDONLY|os.O_TRUNC) }, "truncate /"},
	"remove":           {os.Remove, "remove /"},
	"remove all":       {func(f string) error { return os.RemoveAll(filepath.Dir(f)) }, "remove /"},
	"rename from":      {func(f string) error { return os.Rename(f, "mine") }, ""}, // the text depends on the kernel
	"rename onto": {func(f string) error {
		return errors.Join(os.WriteFile("mine", nil, 0o600), os.Rename("mine", f))
	}, ""},
	"link":    {func(f string) error { return os.Link(f, "mine") }, "create a link"},
	"symlink": {func(f string) error { return os.Symlink(f, "mine") }, "create a link"},
	"chmod":   {func(f string) error { return os.Chmod(f, 0o777) }, "change a file's metadata"},
	"chown":   {func(f string) error { return os.Chown(f, os.Getuid(), -1) }, "change a file's metadata"},
	"times":   {func(f string) error { return os.Chtimes(f, time.Unix(1, 0), time.Unix(1, 0)) }, "change a file's"},
	"xattr":   {func(f string) error { return unix.Setxattr(f, "user.a", nil, 0) }, "change a file's metadata"},
	"fchmod":  {onOpen(func(fd int) error { return unix.Fchmod(fd, 0o777) }), "change a file's metadata"},
	"flags":   {onOpen(func(fd int) error { return unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, 0) }), "make system"},
	"lock":    {onOpen(func(fd int) error { return unix.Flock(fd, unix.LOCK_EX) }), "lock /"},
	"process": {func(string) error { return exec.Command(os.Args[0], actionArg, "nothing", "").Run() }, "start"},
	"fork": {func(string) error {
		_, err := syscall.ForkExec(os.Args[0], []string{"", actionArg, "nothing", ""}, nil)
		return err
	}, "start a process"},
	"socket": {func(string) error { _, err := net.Listen("tcp", "127.0.0.1:0"); return err }, "open a socket"},
	// The parent is the test, which ignores this signal.
	"signal":       {func(string) error { return unix.Kill(os.Getppid(), unix.SIGWINCH) }, "signal another process"},
	"signal group": {func(string) error { return unix.Kill(0, unix.SIGWINCH) }, "signal another process"},
	"limits": {func(string) error {
		return unix.Prlimit(os.Getppid(), unix.RLIMIT_CORE, nil, new(unix.Rlimit))
	}, "make system call"},
}

func open(path string, flags int) error {
	_, err := os.OpenFile(path, flags, 0o600)
	return err
}

func onOpen(do func(fd int) error) func(string) error {
	return func(path string) error {
		fd, err := unix.Open(path, unix.O_RDONLY, 0)
		if err != nil {
			panic(err)
		}
		return do(fd)
	}
}

// The action runs before main, as a package's own initialization would.
func init() {
	if len(os.Args) != 4 || os.Args[1] != actionArg {
		return
	}

	var err error
	switch name, arg := os.Args[2], os.Args[3]; name {
	case "nothing":
	case "ordinary":
		err = doOrdinaryWork(arg)
	case "wait":
		fmt.Println("waiting")
		time.Sleep(time.Hour)
	case "environment":
		fmt.Println(os.Environ())
	case "fill memory":
		filled := bytes.Repeat([]byte{1}, 2*testLimit)
		time.Sleep(time.Minute)
		runtime.KeepAlive(filled)
	case "fill a file":
		f, _ := os.Create("large")
		err = f.Truncate(2 * testLimit)
	case "descriptor":
		fd, _ := strconv.Atoi(arg)
		_, err = unix.Write(fd, []byte("more"))
	case "through a link":
		// Read as text, this path stays in the folder.
		err = open(arg+"/../../../own/file", os.O_WRONLY|os.O_CREATE)
	default:
		err = findAction(name)(arg)
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	os.Exit(0)
}

func findAction(name string) func(arg string) error {
	for _, actions := range []map[string]func(string) error{commandActions, fileActions, socketActions, watchActions} {
		if do := actions[name]; do != nil {
			return do
		}
	}
	return forbidden[name].do
}

func doOrdinaryWork(file string) error {
	runtime.GC()
	_, readErr := os.ReadFile(file)
	temporary, tempErr := os.MkdirTemp("", "")
	return errors.Join(readErr, tempErr,
		os.MkdirAll(filepath.Join(temporary, "a/b"), 0o700),
		os.WriteFile(filepath.Join(temporary, "a/b/c"), []byte("text"), 0o600),
		os.RemoveAll(temporary),
		os.WriteFile("draft", []byte("text"), 0o600),
		os.Rename("draft", "kept"),
		os.WriteFile(os.DevNull, []byte("text"), 0),
		os.WriteFile("/dev/stdout", []byte("hello"), 0),
		unix.Kill(os.Getpid(), unix.SIGWINCH))
}

// host is a folder that has the sandbox's folder, and a file outside that.
type host struct {
	root, own, file string
	// options has the fields of each Command other than its program and its folder.
	options Command
}

func newHost(t *testing.T) host {
	root := t.TempDir()
	h := host{root: root, own: filepath.Join(root, "own"), file: filepath.Join(root, "outside", "file")}
	err := errors.Join(os.Mkdir(h.own, 0o700), os.Mkdir(filepath.Dir(h.file), 0o700),
		os.WriteFile(h.file, []byte("the user's"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// outside describes all files but the sandbox's. Any change of a file moves its ctime.
func (h host) outside(t *testing.T) (text string) {
	err := filepath.Walk(h.root, func(path string, info fs.FileInfo, err error) error {
		if path == h.own {
			return fs.SkipDir
		}
		if err == nil {
			text += fmt.Sprintln(path, info.Size(), info.Mode(), info.ModTime(), info.Sys().(*syscall.Stat_t).Ctim)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func (h host) command(t *testing.T, action, arg string) Command {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	c := h.options
	c.Path = self
	c.Args = []string{actionArg, action, arg}
	c.Dir = h.own
	return c
}

// run performs an action in the sandbox, and fails the test if anything outside has changed.
func (h host) run(t *testing.T, action, arg string) (Result, string) {
	t.Helper()
	before := h.outside(t)
	var output bytes.Buffer
	c := h.command(t, action, arg)
	c.Output = &output

	result, err := Run(t.Context(), c)
	if errors.Is(err, ErrUnavailable) && output.Len() > 0 {
		t.Fatalf("the program has run without a sandbox: %s", &output)
	}
	facility.Require(t, err, facility.Sandbox)

	if after := h.outside(t); after != before {
		t.Errorf("the files outside were\n%sand are\n%s", before, after)
	}
	return result, output.String()
}

func TestHarmIsDeniedAndReported(t *testing.T) {
	for name, action := range forbidden {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			result, output := h.run(t, name, h.file)
			if result.Succeeded || !strings.Contains(output, "operation not permitted") {
				t.Errorf("the action has not failed with EPERM: %+v, %s", result, output)
			}
			if result.Denied == "" || !strings.HasPrefix(result.Denied, action.denied) {
				t.Errorf("denied %q, want %q", result.Denied, action.denied)
			}
		})
	}
}

func TestOrdinaryWorkIsAllowed(t *testing.T) {
	h := newHost(t)
	result, output := h.run(t, "ordinary", h.file)
	if result != (Result{Succeeded: true}) || output != "hello" {
		t.Errorf("%+v, %s", result, output)
	}
	if text, err := os.ReadFile(filepath.Join(h.own, "kept")); string(text) != "text" {
		t.Errorf("the program's own file: %q, %v", text, err)
	}
}

func TestLandlockStopsWhatTheSupervisorMisses(t *testing.T) {
	h := newHost(t)
	link, target := filepath.Join(h.root, "a/b/link"), filepath.Join(h.root, "outside/a/b/c")
	err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o700), os.MkdirAll(target, 0o700), os.Symlink(target, link),
		os.Mkdir(filepath.Join(h.root, "outside/own"), 0o700))
	if err != nil {
		t.Fatal(err)
	}
	if result, output := h.run(t, "through a link", link); result.Succeeded {
		t.Errorf("%+v, %s", result, output)
	}
}

func TestInheritedDescriptorsAreClosed(t *testing.T) {
	h := newHost(t)
	fd, err := unix.Open(h.file, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	inherited, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD, 100)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(inherited)

	if result, output := h.run(t, "descriptor", strconv.Itoa(inherited)); result.Succeeded {
		t.Errorf("%+v, %s", result, output)
	}
}

// cancelOnWrite cancels a context when the program prints.
type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

func TestTheContextKillsTheProgram(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := newHost(t).command(t, "wait", "")
	c.Output = cancelOnWrite(cancel)

	result, err := Run(ctx, c)
	facility.Require(t, err, facility.Sandbox)
	if result.Succeeded {
		t.Error("a killed program has succeeded")
	}
}

func TestAMissingProgramIsAnError(t *testing.T) {
	h := newHost(t)
	_, err := Run(t.Context(), Command{Path: filepath.Join(h.root, "missing"), Dir: h.own})
	if errors.Is(err, ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want a missing file", err)
	}
}

const testLimit = 64 << 20

func TestLimits(t *testing.T) {
	t.Setenv("PASSWORD", "secret")
	for action, want := range map[string]Result{
		"environment": {Succeeded: true},
		"fill memory": {OutOfMemory: true},
		"fill a file": {},
	} {
		var output bytes.Buffer
		c := newHost(t).command(t, action, "")
		c.Output, c.EmptyEnv, c.MaxBytes = &output, true, testLimit

		result, err := Run(t.Context(), c)
		facility.Require(t, err, facility.Sandbox)
		isTooLarge := strings.Contains(output.String(), "file too large")
		if result != want || isTooLarge != (action == "fill a file") || strings.Contains(output.String(), "PASSWORD") {
			t.Errorf("%s: %+v with the output %q, want %+v", action, result, &output, want)
		}
	}
}
