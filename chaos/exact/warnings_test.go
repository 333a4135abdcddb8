//go:build linux && amd64

package exact

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// pair connects the program with itself.
func pair(network, address string) net.Conn {
	l := must(net.Listen(network, address))
	defer l.Close()
	c := must(net.Dial(network, l.Addr().String()))
	go io.Copy(io.Discard, must(l.Accept()))
	return c
}

var (
	spun     int
	spinLock sync.Mutex
)

// spinWith calls step until another goroutine has had a turn. The second exit makes it no flag loop.
//
//go:noinline
func spinWith(step func()) {
	var stop atomic.Bool
	go stop.Store(true)
	for !stop.Load() && spun >= 0 {
		step()
	}
}

// doubtful are programs, each with a part of its one doubt; "" for none.
var doubtful = map[string]struct {
	warning string
	run     func()
}{
	"process":  {"number of a process", func() { os.Getpid() }},
	"thread":   {"number of a process", func() { syscall.Gettid() }},
	"usage":    {"CPU time", func() { _ = syscall.Getrusage(0, new(syscall.Rusage)) }},
	"device":   {"/dev/urandom", func() { must(os.Open("/dev/urandom")) }},
	"counters": {"/proc/uptime", func() { must(os.Open("/proc/uptime")) }},
	"profile":  {"timer of the system", func() { _ = pprof.StartCPUProfile(io.Discard) }},
	"new time": {"", func() { fmt.Println(must(must(os.Create("f")).Stat()).ModTime()) }},
	"old time": {"", func() { fmt.Println(must(os.Stat("/bin/sh")).ModTime()) }},
	"new size": {"", func() { fmt.Println(must(must(os.Create("f")).Stat()).Size()) }},
	"full":     {"much at once", func() { must(pair("tcp", "127.0.0.1:0").Write(make([]byte, 64<<20))) }},
	"own path": {"", func() { must(pair("unix", "s").Write(make([]byte, 1<<20))) }},
	"no path":  {"", func() { _, _ = net.Dial("unix", "s") }},
	"pipe": {"", func() {
		var ends [2]int
		_ = syscall.Pipe(ends[:])
		go io.Copy(io.Discard, os.NewFile(uintptr(ends[0]), "out"))
		must(os.NewFile(uintptr(ends[1]), "in").Write(make([]byte, 256<<10)))
	}},
	"chatter": {"much at once", func() {
		c := pair("tcp", "127.0.0.1:0")
		for range 1000 {
			fmt.Fprint(c, "x")
		}
		time.Sleep(time.Second)
	}},
	"counts in memory": {"computed for long", func() { spinWith(func() { spun++ }) }},
	"counts under a lock": {"computed for long", func() {
		spinWith(func() { spinLock.Lock(); spun++; spinLock.Unlock() })
	}},
	"only locks": {"", func() { spinWith(func() { spinLock.Lock(); spun = 1; spinLock.Unlock() }) }},
	"awaits a file": {"", func() {
		f := must(os.Create("f"))
		go f.WriteString("x")
		for info := new(syscall.Stat_t); info.Size == 0; {
			_ = syscall.Fstat(int(f.Fd()), info)
		}
	}},
}

func init() {
	subjects["path"] = func() { fmt.Print(must(os.Executable())) }
	subjects["doubtful"] = func() { doubtful[os.Args[3]].run() }
	subjects["impatient"] = func() {
		time.AfterFunc(10*time.Minute, func() { panic("timed out") })
		var from io.Reader = os.Stdin
		if len(os.Args) > 3 {
			from = must(net.Dial(os.Args[3], os.Args[4]))
		}
		fmt.Printf("%s", must(io.ReadAll(from)))
	}
}

// warningsOf runs a subject in an empty folder.
func warningsOf(t *testing.T, input io.Reader, args ...string) (output string, warnings []string) {
	t.Helper()
	var out bytes.Buffer
	command := exec.Command(must(os.Executable()), append([]string{"subject"}, args...)...)
	command.Dir, command.Stdin, command.Stdout, command.Stderr = t.TempDir(), input, &out, &out
	r := must(Start(command, Options{}))
	if err := r.Wait(); err != nil {
		t.Errorf("%s: %v\n%s", args, err, &out)
	}
	return out.String(), r.Doubts()
}

// TestChanceThatStaysIsTold: a run has a doubt if the system's chance has reached the program, and only then.
func TestChanceThatStaysIsTold(t *testing.T) {
	needTracing(t)
	for name, c := range doubtful {
		_, warnings := warningsOf(t, nil, "doubtful", name)
		if all := strings.Join(warnings, "; "); !strings.Contains(all, c.warning) || c.warning == "" && all != "" {
			t.Errorf("%s: doubts %q, want %q", name, warnings, c.warning)
		}
	}
}

// answerLate stands for somebody outside who takes a while.
func answerLate(to io.WriteCloser, after time.Duration) {
	time.Sleep(after)
	fmt.Fprint(to, "late")
	to.Close()
}

// TestNeighboursHaveTime: the clock does not jump to a test's deadline while a server on this machine works on its
// answer.
func TestNeighboursHaveTime(t *testing.T) {
	needTracing(t)
	t.Parallel()
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		l := must(net.Listen(network, address))
		go func() { answerLate(must(l.Accept()), 200*time.Millisecond); l.Close() }()
		out, warnings := warningsOf(t, nil, "impatient", network, l.Addr().String())
		if out != "late" || !strings.Contains(fmt.Sprint(warnings), "did not start") {
			t.Errorf("%s: %q, doubts %q", network, out, warnings)
		}
	}
}

// TestInputHasTime: nor does it jump while the program waits for its standard input.
func TestInputHasTime(t *testing.T) {
	needTracing(t)
	t.Parallel()
	input, to := io.Pipe()
	go answerLate(to, 2*time.Second)
	if out, _ := warningsOf(t, input, "impatient"); out != "late" {
		t.Error(out)
	}
}
