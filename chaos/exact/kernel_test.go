//go:build linux && amd64

package exact

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// kernelCalls are correct programs that wait, signal or read the time through the kernel, each with its output.
var kernelCalls = map[string]struct {
	want string
	run  func()
}{
	"kill":            {"signal: killed 1s", func() { endSleeper(syscall.SIGKILL, "sleep", "100") }},
	"terminate":       {"signal: terminated 1s", func() { endSleeper(syscall.SIGTERM, "sleep", "infinity") }},
	"ignored signal":  {"<nil> 1m40s", func() { endSleeper(syscall.SIGWINCH, "sleep", "100") }},
	"handled signal":  {"<nil> 1s", func() { endSleeper(syscall.SIGTERM, os.Args[0], "subject", "interrupt") }},
	"group":           {"signal: killed 1s", killGroup},
	"stop, continue":  {"<nil> 1m1s", stopSleeper},
	"child signal":    {"child exited 5s", awaitChildSignal},
	"remainder":       {"interrupted system call 9 1s", interruptSleep},
	"select":          {"0 0 <nil> 1 true <nil> 1m1s", selects},
	"sigtimedwait":    {"resource temporarily unavailable 1m0s", func() { fmt.Print(sigtimedwait(time.Minute), " ") }},
	"alarm":           {"alarm clock 1s", alarm},
	"socket timeout":  {"resource temporarily unavailable 0s", socketTimeout},
	"file age":        {"1s 2s true 3s", fileAges},
	"file set by it":  {"1h0m0s 0s", setFileTime},
	"file older":      {"true 0s", func() { fmt.Print(modified(os.Args[0]).Before(time.Now()), " ") }},
	"file by a child": {"5s 5s", childFile},
	"file renamed":    {"true true 0s", renameOldFile},
}

func init() {
	subjects["kernel"] = func() {
		began := time.Now()
		time.AfterFunc(10*time.Minute, func() { panic("timed out") })
		kernelCalls[os.Args[3]].run()
		fmt.Print(time.Since(began).Truncate(time.Second))
	}
	subjects["network"] = func() {
		l := must(net.Listen("tcp", "127.0.0.1:18431"))
		child := must(exec.Command(os.Args[0], "subject", "sleeps").Output())
		fmt.Println(os.Getuid(), string(child) == "slept\n", time.Now().Second())
		_, _ = bufio.NewReader(os.Stdin).ReadByte()
		l.Close()
	}
	subjects["networks"] = twoNetworks
}

func started(name string, args ...string) *exec.Cmd {
	c := exec.Command(name, args...)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(0, c.Start())
	time.Sleep(time.Second)
	return c
}

func endSleeper(s syscall.Signal, name string, args ...string) {
	c := started(name, args...)
	must(0, c.Process.Signal(s))
	fmt.Print(c.Wait(), " ")
}

func killGroup() {
	c := started("sh", "-c", "sleep 100 | sleep 100")
	must(0, syscall.Kill(-c.Process.Pid, syscall.SIGKILL))
	fmt.Print(c.Wait(), " ")
}

func stopSleeper() {
	c := started("sleep", "2")
	must(0, c.Process.Signal(syscall.SIGSTOP))
	time.AfterFunc(time.Minute, func() { must(0, c.Process.Signal(syscall.SIGCONT)) })
	fmt.Print(c.Wait(), " ")
}

func awaitChildSignal() {
	signals := make(chan os.Signal, 1)
	c := started("sleep", "5")
	signal.Notify(signals, syscall.SIGCHLD)
	fmt.Print(<-signals, " ")
	must(0, c.Wait())
}

// interruptSleep has a child signal the main thread, which sleeps in a call of its own.
func interruptSleep() {
	runtime.LockOSThread()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGUSR1)
	must(0, exec.Command("sh", "-c", "sleep 1; kill -USR1 $PPID").Start())
	var left syscall.Timespec
	fmt.Print(syscall.Nanosleep(&syscall.Timespec{Sec: 10, Nsec: 5e8}, &left), " ", left.Sec, " ")
}

func selects() {
	var pipe [2]int
	must(0, syscall.Pipe(pipe[:]))
	time.AfterFunc(61*time.Second, func() { must(syscall.Write(pipe[1], []byte("x"))) })
	set := syscall.FdSet{Bits: [16]int64{1 << pipe[0]}}
	n, err := syscall.Select(pipe[0]+1, &set, nil, nil, &syscall.Timeval{Sec: 60})
	fmt.Print(n, set.Bits[0], err, " ")
	set.Bits[0] = 1 << pipe[0]
	n, err = syscall.Select(pipe[0]+1, &set, nil, nil, nil)
	fmt.Print(n, set.Bits[0] == 1<<pipe[0], err, " ")
}

// sigtimedwait passes its arguments in the clock's page, since tests may not use package unsafe.
func sigtimedwait(timeout time.Duration) error {
	const setSize = 8
	writeMemory(os.Getpid(), scratchArea, timespec(uint64(timeout)))
	_, _, e := syscall.Syscall6(syscall.SYS_RT_SIGTIMEDWAIT, zeroTimespec, 0, scratchArea, setSize, 0, 0)
	return e
}

func alarm() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGALRM)
	began := time.Now()
	_, _, _ = syscall.Syscall(syscall.SYS_ALARM, 1, 0, 0)
	fmt.Print(<-signals, " ")
	time.Sleep(time.Second - time.Since(began))
}

func socketTimeout() {
	pair := must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0))
	must(0, syscall.SetsockoptTimeval(pair[0], syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &syscall.Timeval{Usec: 100_000}))
	_, err := syscall.Read(pair[0], make([]byte, 1))
	fmt.Print(err, " ")
}

func modified(name string) time.Time { return must(os.Stat(name)).ModTime() }

func age(name string) time.Duration { return time.Since(modified(name)).Round(100 * time.Millisecond) }

func fileAges() {
	f := must(os.Create("open"))
	time.Sleep(time.Second)
	must(0, os.Mkdir("folder", 0o700))
	first := modified("folder")
	time.Sleep(time.Second)
	must(f.WriteString("x"))
	time.Sleep(time.Second)
	fmt.Print(age("open"), age("folder"), modified("folder").Equal(first), " ")
}

func setFileTime() {
	must(os.Create("f"))
	must(0, os.Chtimes("f", time.Time{}, time.Now().Add(time.Hour)))
	fmt.Print(-age("f"), " ")
}

// renameOldFile changes the inode of a file from before the run, but not its contents.
func renameOldFile() {
	before := modified("old")
	must(0, os.Chmod("old", 0o400))
	must(0, os.Rename("old", "new"))
	fmt.Print(modified("new").Equal(before), before.Before(time.Now()), " ")
}

func childFile() {
	must(0, exec.Command("sh", "-c", "echo >f; sleep 5").Run())
	fmt.Print(age("f"), " ")
}

// TestKernelCalls: waits end when they would without the scheduler, by the virtual clock.
func TestKernelCalls(t *testing.T) {
	needTracing(t)
	for name, c := range kernelCalls {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "socket timeout" { // the scheduler reads the timeout from a copy of the descriptor
				own, err := takeDescriptor(os.Getpid(), syscall.Stdout)
				facility.Require(t, err, facility.PidfdGetfd)
				must(0, syscall.Close(own))
			}
			var out bytes.Buffer
			command := exec.Command(must(os.Executable()), "subject", "kernel", name)
			command.Dir, command.Stdout, command.Stderr = t.TempDir(), &out, &out
			must(0, os.WriteFile(filepath.Join(command.Dir, "old"), nil, 0o600))
			r := must(Start(command, Options{Deadlocks: true}))
			err := r.Wait()
			want, got := c.want, out.String()
			if name == "alarm" || name == "socket timeout" { // these take real time
				want, got = want[:strings.LastIndexByte(want, ' ')], got[:max(strings.LastIndexByte(got, ' '), 0)]
			}
			if err != nil || got != want || r.Finding() != nil {
				t.Errorf("got %q, %v, finding %v; want %q", &out, err, r.Finding(), c.want)
			}
		})
	}
}

// TestComputingChild: a timer of one process limits how long another computes undisturbed.
func TestComputingChild(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "computes for a second")
	t.Parallel()
	var out bytes.Buffer
	command := exec.Command(os.Args[0], "subject", "computing child")
	command.Stdout, command.Stderr = &out, &out
	if err := must(Start(command, Options{})).Wait(); err != nil || out.String() != "true\n" {
		t.Errorf("got %q, %v; want the child killed before it has used %v of CPU time", &out, err, spinTimeout)
	}
}

func init() {
	subjects["computing child"] = func() {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		child := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
		_ = child.Run()
		fmt.Println(child.ProcessState.UserTime()+child.ProcessState.SystemTime() < spinTimeout)
	}
}

// TestKillsRepeat: the threads make the same calls at the same times, however fast the kernel ends the child.
func TestKillsRepeat(t *testing.T) {
	needTracing(t)
	event := regexp.MustCompile(`(?m)^\d+ thread \d+ (call \d+|away|signal)`) // without arguments, which hold PIDs
	var first []string
	for i := range 12 {
		var journal strings.Builder
		must(0, must(Start(exec.Command(os.Args[0], "subject", "kernel", "kill"), Options{Journal: &journal})).Wait())
		if events := event.FindAllString(journal.String(), -1); i == 0 {
			first = events
		} else if !slices.Equal(events, first) {
			t.Fatalf("two runs differ:\n%q\n%q", first, events)
		}
	}
}

// TestLockOfAnotherProgram: the clock does not jump to a deadline while a process outside the run holds a file lock.
func TestLockOfAnotherProgram(t *testing.T) {
	needTracing(t)
	t.Parallel()
	lock := must(os.Create(filepath.Join(t.TempDir(), "lock")))
	must(0, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	command := exec.Command(os.Args[0], "subject", "locks", lock.Name())
	lines := bufio.NewScanner(must(command.StdoutPipe()))
	r := must(Start(command, Options{Deadlocks: true}))
	lines.Scan() // the program has waited for a while
	lock.Close()
	if err := r.Wait(); err != nil {
		t.Error(err)
	}
}

func init() {
	subjects["locks"] = func() {
		time.AfterFunc(100*time.Millisecond, func() { fmt.Println("waiting") })
		time.AfterFunc(10*time.Minute, func() { panic("timed out") })
		must(0, syscall.Flock(int(must(os.Open(os.Args[3])).Fd()), syscall.LOCK_EX))
	}
}

// twoNetworks has two runs listen on one port at the same time.
func twoNetworks() {
	for range 2 {
		command := exec.Command(os.Args[0], "subject", "network")
		input, lines := must(command.StdinPipe()), bufio.NewScanner(must(command.StdoutPipe()))
		r := must(Start(command, Options{PrivateNetwork: true}))
		defer r.Wait()
		defer input.Close()
		if lacks := r.Lacks(); len(lacks) > 0 {
			fmt.Println(lacks)
			return
		}
		lines.Scan()
		fmt.Println(lines.Text())
	}
}

// TestPrivateNetwork: it works for an ordinary user, whose children share the clock. Where it is forbidden, Lacks says
// so.
func TestPrivateNetwork(t *testing.T) {
	needTracing(t)
	command, user := asOrdinaryUser(t, "subject", "networks")
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	must(0, contain(command))
	if err := command.Wait(); err != nil || !strings.Contains(out.String(), lackOfNetwork) {
		t.Errorf("in a container: %v\n%s", err, &out)
	}
	command, _ = asOrdinaryUser(t, "subject", "networks")
	got, err := command.CombinedOutput()
	if bytes.Contains(got, []byte(lackOfNetwork)) {
		facility.Skip(t, string(got), facility.Namespaces)
	}
	if want := strings.Repeat(fmt.Sprintln(user, true, 1), 2); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
