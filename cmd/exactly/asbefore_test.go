//go:build linux && amd64

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// plain are programs that are to work with the command as they do without it.
var plain = map[string]func(){
	"cat": func() {
		n, err := io.Copy(os.Stdout, os.Stdin)
		fmt.Fprintln(os.Stderr, n, err)
	},
	"patient": func() {
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGINT)
		_ = os.WriteFile(filepath.Join(os.TempDir(), "left"), nil, 0o600)
		fmt.Println("ready", os.Getpid())
		fmt.Println(<-signals)
		os.Exit(3)
	},
	"interrupts": func() {
		_ = syscall.Kill(os.Getppid(), syscall.SIGTERM)
		waitForEver()
	},
	"hangs up": func() { _ = syscall.Kill(os.Getpid(), syscall.SIGHUP); time.Sleep(time.Second) },
	"deaf": func() {
		fmt.Println("ready", os.Getpid())
		waitForEver()
	},
}

// waitForEver waits for a signal that never comes. Waiting for nothing would be a deadlock.
func waitForEver() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR2)
	<-signals
}

// TestEachRunReadsTheInputFile: both runs of -check get all of it.
func TestEachRunReadsTheInputFile(t *testing.T) {
	needTracing(t)
	c := exec.Command("sh", "-c", `echo text >"$TMPDIR/in" && "$0" -check "$0" cat <"$TMPDIR/in"`, os.Args[0])
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	if out, err := c.Output(); err != nil || string(out) != "text\n5 <nil>\n" {
		t.Errorf("%v: %q", err, out)
	}
}

// TestFailureNamesWhatIsOtherwise: a test may fail only because its run was exact.
func TestFailureNamesWhatIsOtherwise(t *testing.T) {
	needTracing(t)
	if _, errs := command(t, 2, "-seed", "3", os.Args[0], "-test.unknown"); !strings.Contains(errs, "seed 3 fails. If the test passes without exactly") {
		t.Error(errs)
	}
}

// TestStandardInputAndOutput: input arrives whole, and errors have a stream of their own.
func TestStandardInputAndOutput(t *testing.T) {
	needTracing(t)
	c := exec.Command(os.Args[0], os.Args[0], "cat")
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	text := strings.Repeat("line\n", 1<<15)
	var out, errs bytes.Buffer
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(text), &out, &errs
	if err := c.Run(); err != nil || out.String() != text || !strings.HasPrefix(errs.String(), fmt.Sprintln(len(text), nil)) {
		t.Errorf("%v: %d bytes of output, want %d; errors: %s", err, out.Len(), len(text), &errs)
	}
}

// TestInterruptEndsTheProgram: as Ctrl-C does. The program's answer decides the exit code, and nothing is left behind.
func TestInterruptEndsTheProgram(t *testing.T) {
	needTracing(t)
	for name, want := range map[string]int{"patient": 3, "deaf": exitSignal + int(syscall.SIGINT)} {
		folder := t.TempDir()
		c := exec.Command(os.Args[0], os.Args[0], name)
		c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+folder)
		c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		pipe, err := c.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		lines, program := bufio.NewScanner(pipe), 0
		lines.Scan()
		if _, err := fmt.Sscanf(lines.Text(), "ready %d", &program); err != nil {
			t.Fatalf("%s: %q: %v", name, lines.Text(), err)
		}
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGINT) // a terminal tells all programs in the foreground
		for lines.Scan() {
		}
		_ = c.Wait()
		if c.ProcessState.ExitCode() != want {
			t.Errorf("%s: exit code %d, want %d", name, c.ProcessState.ExitCode(), want)
		}
		if left, _ := os.ReadDir(folder); len(left) > 0 || syscall.Kill(program, 0) != syscall.ESRCH {
			t.Errorf("%s left behind: %v, process %d: %v", name, left, program, syscall.Kill(program, 0))
		}
	}
}

// TestInterruptedSearchReportsNoFailure: what the interrupt did to the programs that ran is no finding.
func TestInterruptedSearchReportsNoFailure(t *testing.T) {
	needTracing(t)
	interruptSearch(t, syscall.SIGINT)
	if !signal.Ignored(syscall.SIGHUP) {
		interruptSearch(t, syscall.SIGHUP)
	}
}

func interruptSearch(t *testing.T, by syscall.Signal) {
	ready := filepath.Join(t.TempDir(), "ready")
	if err := syscall.Mkfifo(ready, 0o600); err != nil {
		t.Fatal(err)
	}
	c := exec.Command(os.Args[0], "-seeds", "1-1000000", os.Args[0], "tells", ready)
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var errs bytes.Buffer
	c.Stderr = &errs
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadFile(ready); err != nil { // a program runs
		t.Fatal(err)
	}
	_ = syscall.Kill(-c.Process.Pid, by)
	go func() { _, _ = os.ReadFile(ready) }() // lets another program go on that waits to tell
	_ = c.Wait()
	if c.ProcessState.ExitCode() != exitSignal+int(syscall.SIGINT) || !strings.Contains(errs.String(), "none failed") ||
		!strings.Contains(errs.String(), "these seeds are unfinished: 1") {
		t.Errorf("%v: %s", c.ProcessState, &errs)
	}
}

// TestSearchUnderNohup: every run ignores the signal, and not only the first one.
func TestSearchUnderNohup(t *testing.T) {
	needTracing(t)
	c := exec.Command("nohup", os.Args[0], "-seeds", "1-8", os.Args[0], "hangs up")
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// TestInterruptEndsAllRuns: -check and -why start no further run.
func TestInterruptEndsAllRuns(t *testing.T) {
	needTracing(t)
	for _, flag := range []string{"-check", "-why"} {
		if _, errs := command(t, exitSignal+int(syscall.SIGTERM), flag, os.Args[0], "interrupts"); errs != "" {
			t.Errorf("%s: %s", flag, errs)
		}
	}
}

// TestKilledCommandLeavesNoProcess: the program ends with the command that runs it.
func TestKilledCommandLeavesNoProcess(t *testing.T) {
	needTracing(t)
	c := exec.Command(os.Args[0], os.Args[0], "deaf")
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	pipe, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(pipe)
	lines.Scan()
	_ = c.Process.Kill()
	for lines.Scan() { // the pipe ends with the last process that has it
	}
	_ = c.Wait()
}

// TestHangs is for TestDeadlineOfATest.
func TestHangs(t *testing.T) {
	if os.Getenv("HANGS") == "" {
		t.Skip("it would hang: set HANGS=1")
	}
	time.Sleep(24 * time.Hour)
}

// TestDeadlineOfATest: -test.timeout ends a test that hangs, and costs no time.
func TestDeadlineOfATest(t *testing.T) {
	needTracing(t)
	t.Setenv("HANGS", "1")
	c := exec.Command(os.Args[0], os.Args[0], "-test.run=^TestHangs$", "-test.timeout=10m")
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	out, _ := c.CombinedOutput()
	if c.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), "test timed out after 10m0s") {
		t.Errorf("%v\n%s", c.ProcessState, out)
	}
}

// TestOrdinaryUser: no privileges are needed.
func TestOrdinaryUser(t *testing.T) {
	needTracing(t)
	if os.Getuid() != 0 {
		t.Skip("the other tests show it")
	}
	folder, err := os.MkdirTemp("", "ordinary") // t.TempDir is for the owner alone
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(folder)
	binary, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(folder, "program")
	const nobody = 65534
	if err := os.WriteFile(program, binary, 0o755); err != nil || os.Chmod(folder, 0o755) != nil || os.Chown(folder, nobody, nobody) != nil {
		t.Fatal(err)
	}
	var outs [2]string
	for i := range outs {
		c := exec.Command(program, "-seed", "4", program, "dice")
		c.Dir, c.Env = folder, []string{"COMMAND=1", "TMPDIR=" + folder}
		c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		outs[i] = string(out)
	}
	if outs[0] != outs[1] {
		t.Errorf("seed 4 gave %q", outs)
	}
}
