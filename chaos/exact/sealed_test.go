//go:build linux && amd64

package exact

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// talks sends bursts to a child over TCP and a pipe, pauses it, and prints what the child saw and when.
func talks() {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	child := exec.Command(os.Args[0], "subject", "listens", l.Addr().String())
	input, output := must(child.StdinPipe()), must(child.StdoutPipe())
	must(0, child.Start())
	c := must(l.Accept())
	must(0, child.Process.Signal(syscall.SIGSTOP))
	must(c.Write(make([]byte, 8<<20)))
	must(0, child.Process.Signal(syscall.SIGCONT))
	for i := range 2000 {
		if must(c.Write(make([]byte, i+1))); i%100 == 0 {
			time.Sleep(time.Millisecond)
		}
	}
	c.Close()
	must(input.Write(make([]byte, 1<<20)))
	input.Close()
	fmt.Printf("%s%v %v %v\n", must(io.ReadAll(output)), c.RemoteAddr(), child.Wait(), time.Now().UnixNano())
}

// listens prints a hash of the sizes and times of its reads, and kills itself.
func listens() {
	buffer := make([]byte, 1<<20)
	for _, from := range []io.Reader{must(net.Dial("tcp", os.Args[3])), os.Stdin} {
		sum, total := uint64(0), 0
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			sum, total = mix(sum+uint64(n)+uint64(time.Now().UnixNano())), total+n
		}
		fmt.Println(total, sum)
	}
	_, err := os.ReadFile("/proc/self/statm")
	fmt.Println(os.Getpid(), err, must(os.Executable()))
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
}

// reaps waits for children that have already exited, and prints the longest wait. None of these waits blocks.
func reaps() {
	var longest time.Duration
	for range 400 {
		child := must(syscall.ForkExec("/bin/true", []string{"true"}, nil))
		time.Sleep(time.Second)
		began := time.Now()
		late := time.AfterFunc(time.Minute, func() { fmt.Println("the wait did not return"); os.Exit(1) })
		must(syscall.Wait4(child, nil, 0, nil))
		late.Stop()
		longest = max(longest, time.Since(began))
	}
	fmt.Println(longest, time.Now().UnixNano())
}

func init() {
	subjects["reaps"] = reaps
	subjects["locks"] = func() {
		first := must(os.CreateTemp("", "lock"))
		second := must(os.Open(first.Name()))
		must(0, os.Remove(first.Name()))
		must(0, syscall.Flock(int(first.Fd()), syscall.LOCK_EX))
		began := time.Now()
		time.AfterFunc(time.Second, func() { first.Close() })
		tried := syscall.Flock(int(second.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		waited := syscall.Flock(int(second.Fd()), syscall.LOCK_EX)
		fmt.Println(tried == syscall.EWOULDBLOCK, waited, time.Since(began).Round(time.Second))
	}
	subjects["interrupts"] = func() { // tgkill ends the wait behind the scheduler's back
		child := exec.Command(os.Args[0], "subject", "clock")
		must(0, child.Start())
		runtime.LockOSThread()
		status := must(os.Readlink("/proc/thread-self"))
		time.AfterFunc(time.Second, func() {
			var process, thread int
			must(fmt.Sscanf(status, "%d/task/%d", &process, &thread))
			must(0, syscall.Tgkill(process, thread, syscall.SIGWINCH))
		})
		must(0, child.Wait())
	}
	subjects["talks"], subjects["listens"] = talks, listens
	subjects["floods"] = func() {
		c := must(net.Dial("tcp", must(net.Listen("tcp", "127.0.0.1:0")).Addr().String()))
		_ = c.SetDeadline(time.Now().Add(time.Second))
		for data, err := make([]byte, 1<<20), error(nil); err == nil; {
			_, err = c.Write(data)
		}
	}
	subjects["blocks"] = func() {
		var ends [2]int
		must(0, syscall.Pipe(ends[:]))
		go syscall.Write(ends[1], []byte{1})
		must(syscall.Read(ends[0], make([]byte, 1)))
	}
	subjects["seals"] = func() {
		command := exec.Command(os.Args[0], "subject", os.Args[3])
		command.Stdout, command.Stderr = os.Stdout, os.Stdout
		if r, err := Start(command, Options{Sealed: true, Limit: time.Minute}); err != nil {
			fmt.Println("permitted:", !errors.Is(err, syscall.EPERM), err)
		} else {
			fmt.Println(r.Wait(), r.Doubts())
		}
	}
}

// sealed runs a subject in a sealed run, as an ordinary user.
func sealed(t *testing.T, subject string) string {
	command, _ := asOrdinaryUser(t, "subject", "seals", subject)
	out := string(must(command.CombinedOutput()))
	if strings.HasPrefix(out, "permitted: false") {
		facility.Skip(t, out, facility.Namespaces, facility.PidfdGetfd)
	}
	return out
}

func TestSealedRunsRepeat(t *testing.T) {
	needTracing(t)
	first := sealed(t, "talks")
	for _, want := range []string{"10389608 ", "\n1048576 ", "permission denied", "signal: killed", "<nil> []\n"} {
		if !strings.Contains(first, want) {
			t.Fatalf("no %q in:\n%s", want, first)
		}
	}
	for range 2 {
		if again := sealed(t, "talks"); again != first {
			t.Fatalf("first:\n%sthen:\n%s", first, again)
		}
	}
}

// A thread that reaps a child shows as sleeping in /proc, although it runs. If the scheduler takes it for blocked, the
// run differs or hangs.
func TestSealedWaitForExitedChild(t *testing.T) {
	longtest.Require(t, "starts 800 processes")
	needTracing(t)
	first := sealed(t, "reaps")
	if again := sealed(t, "reaps"); again != first || !strings.HasSuffix(first, "<nil> []\n") {
		t.Fatalf("first:\n%sthen:\n%s", first, again)
	}
}

// Replicas that compile the same module wait for each other's lock.
func TestSealedWaitForFileLock(t *testing.T) {
	needTracing(t)
	if got, want := sealed(t, "locks"), "true <nil> 1s\n<nil> []\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestSealedRunsWarn: what a sealed run cannot remove, it reports.
func TestSealedRunsWarn(t *testing.T) {
	needTracing(t)
	for subject, want := range map[string]string{"floods": warnTCP, "blocks": warnBlocked, "interrupts": warnMissed} {
		if out := sealed(t, subject); !strings.Contains(out, want) {
			t.Errorf("%s: %s", subject, out)
		}
	}
}

func TestSealedRunsNeedNamespaces(t *testing.T) {
	needTracing(t)
	command, _ := asOrdinaryUser(t, "subject", "seals", "exit")
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	must(0, contain(command))
	if err := command.Wait(); err != nil || !strings.Contains(out.String(), "permitted: false") ||
		!strings.Contains(out.String(), lackOfNetwork) {
		t.Errorf("%v: %s", err, &out)
	}
}
