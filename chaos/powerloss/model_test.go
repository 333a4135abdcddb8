//go:build linux && amd64

package powerloss

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestRequestsNeedAModel(t *testing.T) {
	if err := Watch(t.TempDir()); !errors.Is(err, ErrNoModel) {
		t.Errorf("Watch: %v, want ErrNoModel", err)
	}
}

func mapShared(access int, use func(data []byte) error) func() {
	return onFile(func(fd int) error {
		data := value(unix.Mmap(fd, 0, sectorBytes, access, unix.MAP_SHARED))
		return errors.Join(use(data), unix.Munmap(data))
	})
}

// After a call that the model cannot follow, a power loss must fail and name the call.
func TestUnsupportedCallsAreReported(t *testing.T) {
	if !traced(t, new(Model)) {
		return
	}
	for _, c := range []struct {
		want  string
		calls func()
	}{
		{"a writable shared mapping on d/f", mapShared(unix.PROT_WRITE, func([]byte) error { return nil })},
		{"mprotect", mapShared(unix.PROT_READ, func(b []byte) error { return unix.Mprotect(b, unix.PROT_WRITE) })},
		{"msync", mapShared(unix.PROT_READ, func(data []byte) error { return unix.Msync(data, unix.MS_SYNC) })},
		{"splice", onFile(func(fd int) error {
			var pipe [2]int
			must(errors.Join(unix.Pipe(pipe[:]), errorOf(unix.Write(pipe[1], []byte("x")))))
			return errorOf(unix.Splice(pipe[0], nil, fd, nil, 1, 0))
		})},
		{"ioctl 0x2", onFile(func(fd int) error { return errorOf(unix.IoctlGetInt(fd, 2)) })}, // FIGETBSZ
		{"fchownat", func() { must(os.Chown("d/f", os.Getuid(), -1)) }},
		{"d/pipe cannot be modelled: it is a special file", func() { must(unix.Mkfifo("d/pipe", 0o644)) }},
		{"a name outside", func() { must(os.Rename("d/f", "outside")) }},
		{"a name outside", func() { must(os.Rename("outside", "d/g")) }},
		{"d/g cannot be modelled", func() { put("outside", "A"); must(os.Link("outside", "d/g")) }},
		{"d/socket was changed by a call that the model did not see", func() {
			must(unix.Bind(value(unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM, 0)), &unix.SockaddrUnix{Name: "d/socket"}))
		}},
	} {
		prepare("f=A")
		c.calls()
		if _, err := Drop("d"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Drop: %v, want %q", err, c.want)
		}
	}
	if _, err := Drop("other"); err == nil {
		t.Error("Drop succeeded for a directory that is not watched")
	}
	if err := Watch("d/below"); err == nil {
		t.Error("Watch accepted a directory below a watched one")
	}
}

// A child is killed before its second sync. Its files, but not those of the trusted driver, lose unsynced changes.
func TestKillAtSync(t *testing.T) {
	if os.Getenv("POWERLOSS_TEST_CHILD") != "" {
		for _, letters := range []string{"B", "C", "D"} {
			pwrite(0, letters, 0)
			syncPath("d/f")
		}
		return
	}
	if !traced(t, new(Model)) {
		return
	}
	prepare("f=A")
	must(errors.Join(Trust(), KillAtSync("d", 2)))
	put("d/g", "G")
	syncPath("d")
	child := exec.Command("/proc/self/exe", "-test.run=^TestKillAtSync$")
	child.Env = append(os.Environ(), "POWERLOSS_TEST_CHILD=1")
	if err := child.Run(); child.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("the child ended with %v, want SIGKILL", err)
	}
	put("d/h", "H")
	killed := picture()
	value(Drop("d"))
	if got := picture(); killed != "f=C g=G h=H" || got != "f=B g=G h=H" {
		t.Errorf("the kill left %q, and the power loss %q", killed, got)
	}
}

//go:noinline
func forgetfulSync() { syncPath("d/f") }

func TestIgnoredSyncHasNoEffect(t *testing.T) {
	if !traced(t, &Model{Ignore: func(s Sync) bool {
		return s.Path == "d/f" && strings.Contains(s.String(), " powerloss.forgetfulSync powerloss.TestIgnoredSync")
	}}) {
		return
	}
	prepare("f=A")
	pwrite(0, "B", 0)
	syncPath("d/f")
	pwrite(0, "C", 0)
	forgetfulSync()
	if value(Drop("d")); picture() != "f=B" {
		t.Errorf("the power loss left %q, want f=B", picture())
	}
}

// The model observes every write, also one that blocks until another thread has read.
func TestBlockingWriteGoesOn(t *testing.T) {
	if !traced(t, new(Model)) {
		return
	}
	prepare("")
	var pipe [2]int
	must(unix.Pipe(pipe[:]))
	const size = 256 << 10
	go func() {
		w := os.NewFile(uintptr(pipe[1]), "pipe")
		must(errors.Join(errorOf(w.Write(make([]byte, size))), w.Close()))
	}()
	if got := len(value(io.ReadAll(os.NewFile(uintptr(pipe[0]), "pipe")))); got != size {
		t.Errorf("read %d bytes, want %d", got, size)
	}
}

func TestSeedDecidesTheOutcome(t *testing.T) {
	if !traced(t, new(Model)) {
		return
	}
	tear := func(seed uint64) string {
		prepare("")
		for name := range strings.FieldsSeq("a b c d e f g h") {
			put("d/"+name, "ABCDEFGHIJ")
		}
		value(Tear("d", seed))
		return picture()
	}
	if first, again, other := tear(1), tear(1), tear(2); first != again || first == other {
		t.Errorf("seeds 1, 1 and 2 left:\n%s\n%s\n%s", first, again, other)
	}
}
