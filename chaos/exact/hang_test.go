//go:build linux && amd64

package exact

import (
	"bufio"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func init() {
	subjects["own pipe"] = func() {
		from, to, _ := os.Pipe()
		defer to.Close()
		_, _ = from.Read(make([]byte, 1))
	}
	subjects["stuck child"] = func() { _ = exec.Command("sleep", "infinity").Run() }
	subjects["serves"] = func() { _, _ = must(net.Listen("tcp", "127.0.0.1:0")).Accept() }
	subjects["inherited pipe"] = func() { _, _ = os.NewFile(3, "").Read(make([]byte, 1)) }
	subjects["spins"] = func() {
		for n := uint64(1); n != 0; n = mixes(n, 0, 0, 0) | 1 {
		}
	}
}

// TestHangs: a program is deadlocked only if nothing outside the run can wake it.
func TestHangs(t *testing.T) {
	needTracing(t)
	for name, want := range map[string]FindingKind{
		"own pipe": Deadlock, "stuck child": Deadlock,
		"serves": Unfinished, "interrupt": Unfinished, "inherited pipe": Unfinished, "spins": Unfinished,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to, _ := os.Pipe()
			defer from.Close()
			defer to.Close()
			command, o := exec.Command(os.Args[0], "subject", name), Options{Deadlocks: true}
			command.ExtraFiles = []*os.File{from}
			if want == Unfinished {
				o.Limit = 500 * time.Millisecond
			}
			r := must(Start(command, o))
			err := r.Wait()
			f := r.Finding()
			if err == nil || f == nil || f.Kind != want ||
				want == Deadlock && !strings.Contains(f.Goroutines, "hang_test.go") {
				t.Errorf("%v, finding %+v; want kind %d", err, f, want)
			}
		})
	}
}

// TestKillFromOutside: the run ends with its root process, and leaves no child.
func TestKillFromOutside(t *testing.T) {
	needTracing(t)
	command := exec.Command("sh", "-c", "sleep infinity & echo ready; wait")
	lines := bufio.NewScanner(must(command.StdoutPipe()))
	r := must(Start(command, Options{}))
	lines.Scan()
	must(0, command.Process.Signal(syscall.SIGKILL))
	for lines.Scan() { // the pipe ends with the last process that has it
	}
	if err := r.Wait(); err == nil || err.Error() != "signal: killed" {
		t.Error(err)
	}
}
