//go:build linux && amd64

package exact

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// output runs a subject with a seed. The run must be without doubts, but for the numbers of child processes.
func output(t *testing.T, name string, seed uint64) string {
	t.Helper()
	var out bytes.Buffer
	command := exec.Command(os.Args[0], "subject", name)
	command.Stdout, command.Stderr = &out, &out
	r, err := Start(command, Options{Seed: seed})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Wait(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out.Bytes())
	}
	if warnings := r.Doubts(); len(warnings) > 0 && (name != "children" || !slices.Equal(warnings, []string{warnIDs})) {
		t.Errorf("%s: doubts: %q", name, r.Doubts())
	}
	return out.String()
}

// repetitions returns n, or 1 in a quick run. Three jobs run the quick tests, and one more runs them in full.
func repetitions(n uint64) uint64 {
	if !longtest.Enabled() {
		return 1
	}
	return n
}

// TestSameSeedSameRun: whatever is chance in a program comes from the seed alone.
func TestSameSeedSameRun(t *testing.T) {
	needTracing(t)
	for _, c := range []struct {
		name    string
		differs bool // from seed to seed
	}{
		{"maps", true},
		{"select", true},
		{"random", true},
		{"clock", false},
		{"addresses", false},
		{"looks", false},
		{"threads", true},
		{"sockets", true},
		{"children", true},
		{"waits", false},
		{"polls", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			first := output(t, c.name, 1)
			for range repetitions(3) {
				if again := output(t, c.name, 1); again != first {
					t.Fatalf("seed 1 gave two outputs:\n%s\n%s", first, again)
				}
			}
			if !longtest.Enabled() && !c.differs {
				return
			}
			if second := output(t, c.name, 2); c.differs && second == first {
				t.Errorf("seeds 1 and 2 gave:\n%s\n%s", first, second)
			}
		})
	}
}

// TestWaitingInACallLetsOthersGoOn: also if a goroutine makes that call, and not Go's scheduler.
func TestWaitingInACallLetsOthersGoOn(t *testing.T) {
	needTracing(t)
	if out := output(t, "polls", 1); out != "1 <nil> <nil>\nothers go on: true\n1h0m0s\n" {
		t.Error(out)
	}
	if out := output(t, "dozes", 1); out != strings.Repeat("1 <nil> ", 5) {
		t.Error(out)
	}
}

// TestNobodyIsNice: one thread runs at a time, and a nice one would hold up all others on a busy machine.
func TestNobodyIsNice(t *testing.T) {
	needTracing(t)
	now, _ := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
	if out := output(t, "nice", 1); out != fmt.Sprintln(nil, 20-now) {
		t.Error(out)
	}
}

// TestSleepTakesNoTime: the program's clock goes on at once when nobody can go on, and starts at the same date each
// time.
func TestSleepTakesNoTime(t *testing.T) {
	needTracing(t)
	out := output(t, "clock", 1)
	if !strings.HasPrefix(out, "2026-01-01 00:00:0") || !strings.Contains(out, " 2h0m0.") {
		t.Errorf("two sleeps of an hour: %s", out)
	}
}

// TestLooksAtTheClockAreQuick: tests of rate limiters count on it.
func TestLooksAtTheClockAreQuick(t *testing.T) {
	needTracing(t)
	if output(t, "glances", 1) != "true" {
		t.Error("a thousand calls of time.Now took a millisecond of the program's time")
	}
}

// TestClockNeverGoesBack: the iterations of Go's sysmon take no time for others, also if one of them goes on in
// between.
func TestClockNeverGoesBack(t *testing.T) {
	needTracing(t)
	for seed := range repetitions(8) {
		var out bytes.Buffer
		command := exec.Command(os.Args[0], "subject", "onward")
		command.Stdout = &out
		r, err := Start(command, Options{Seed: seed, Orders: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Wait(); err != nil {
			t.Errorf("seed %d: %v, %s", seed, err, &out)
		}
	}
}

// TestTimePassesForALoopThatNeverEnds: a test binary's deadline ends it.
func TestTimePassesForALoopThatNeverEnds(t *testing.T) {
	needTracing(t)
	if out := output(t, "forever", 1); out != "a minute\n" {
		t.Error(out)
	}
}

// TestGoroutinesThatComputeTakeTurns: one that sleeps goes on in time, though all calls come from the collector while
// no goroutine runs.
func TestGoroutinesThatComputeTakeTurns(t *testing.T) {
	needTracing(t)
	if out := output(t, "crowd", 1); !strings.HasPrefix(out, "true ") {
		t.Errorf("a sleep of 50 ms took %s", out)
	}
}

// TestTheProgramEndsAsItDoes: its exit code, or the signal that killed it, is what cmd.Wait says.
func TestTheProgramEndsAsItDoes(t *testing.T) {
	needTracing(t)
	for name, want := range map[string]string{"exit": "exit status 7", "killed": "signal: killed"} {
		r, err := Start(exec.Command(os.Args[0], "subject", name), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Wait(); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	if _, err := Start(exec.Command("/does/not/exist"), Options{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a program that does not exist: %v", err)
	}
}

// TestInput: standard input arrives whole.
func TestInput(t *testing.T) {
	needTracing(t)
	command := exec.Command(os.Args[0], "subject", "input")
	command.Stdin = strings.NewReader(strings.Repeat("x", 1<<17))
	out, errs := new(bytes.Buffer), new(bytes.Buffer)
	command.Stdout, command.Stderr = out, errs
	r, err := Start(command, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Wait(); err != nil || out.Len() != 1<<17+len("\"\" <nil>\n") {
		t.Errorf("%v, %d bytes of output, %s", err, out.Len(), errs)
	}
}

// TestSignalReachesTheProgram: also when all of its threads wait.
func TestSignalReachesTheProgram(t *testing.T) {
	needTracing(t)
	command := exec.Command(os.Args[0], "subject", "interrupt")
	pipe, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	r, err := Start(command, Options{})
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(pipe)
	lines.Scan()
	r.Signal(syscall.SIGTERM)
	lines.Scan()
	if lines.Text() != "terminated" {
		t.Errorf("the program got %q", lines.Text())
	}
	if err := r.Wait(); err != nil {
		t.Error(err)
	}
}

// TestSignalReachesAProgramThatReads: it waits in a call that only the world outside ends.
func TestSignalReachesAProgramThatReads(t *testing.T) {
	needTracing(t)
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	defer from.Close()
	command := exec.Command("sh", "-c", "echo ready; read x <&3")
	command.ExtraFiles = []*os.File{from}
	pipe, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	r, err := Start(command, Options{})
	if err != nil {
		t.Fatal(err)
	}
	bufio.NewScanner(pipe).Scan()
	r.Signal(syscall.SIGTERM)
	if err := r.Wait(); err == nil || err.Error() != "signal: terminated" {
		t.Error(err)
	}
}

// TestTheProgramMakesItsRandomBytes: they are those that a call is answered with, and no call is made for them where
// the vDSO has the function.
func TestTheProgramMakesItsRandomBytes(t *testing.T) {
	needTracing(t)
	c, err := newClock(false)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	const seed = 3
	newScheduler(c, Options{Seed: seed})
	var want, out, events bytes.Buffer
	command := exec.Command(os.Args[0], "subject", "bytes")
	command.Stdout, command.Stderr = &out, &out
	r, err := Start(command, Options{Seed: seed, Journal: &events})
	if err != nil {
		t.Fatal(err)
	}
	ended := r.Wait()
	asked := regexp.MustCompile(fmt.Sprintf("(?m) call %d [0-9a-f]+ ([0-9a-f]+) ", sysGetrandom)).FindAllStringSubmatch(events.String(), -1)
	if vdsoHas(t, "__vdso_getrandom") {
		if len(asked) > 1 { // the C library makes one, as it starts
			t.Errorf("the program stopped %d times for random bytes", len(asked))
		}
		for _, call := range asked {
			size, _ := strconv.ParseUint(call[1], 16, 16)
			c.fillRandom(make([]byte, size))
		}
	}
	for size := range 40 {
		data := make([]byte, size)
		c.fillRandom(data)
		fmt.Fprintf(&want, "%x\n", data)
	}
	if ended != nil || out.String() != want.String() {
		t.Errorf("%v, the program got\n%s, want\n%s", ended, &out, &want)
	}
}

// vdsoHas says whether the system gives programs a function.
func vdsoHas(t *testing.T, name string) bool {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		t.Fatal(err)
	}
	before, _, found := strings.Cut(string(maps), " [vdso]")
	var from, to int64
	if _, err := fmt.Sscanf(before[strings.LastIndexByte(before, '\n')+1:], "%x-%x", &from, &to); err != nil || !found {
		return false
	}
	memory, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Fatal(err)
	}
	defer memory.Close()
	data := make([]byte, to-from)
	_, _ = memory.ReadAt(data, from)
	return bytes.Contains(data, append([]byte(name), 0))
}
