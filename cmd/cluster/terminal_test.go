package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// openTerminal returns both sides of a new pseudoterminal.
func openTerminal(t *testing.T) (user, program *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("no terminals here: %v", err)
	}
	user = os.NewFile(uintptr(fd), "terminal")
	t.Cleanup(func() { user.Close() })
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0), user.SetDeadline(time.Now().Add(patience))); err != nil {
		t.Fatal(err)
	}
	if program, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	return user, program
}

// An import from a pipe that never ends shows its progress. A signal stops it, and leaves no files.
func TestSlowCommandOnATerminal(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	source, temporary := t.TempDir(), t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(source, layout.ClusterFile), 0o600); err != nil {
		t.Fatal(err)
	}
	user, terminal := openTerminal(t)
	c := exec.CommandContext(t.Context(), "cluster", "import", source, "--data", filepath.Join(temporary, "new"))
	c.Env = append(c.Environ(), "TERM=xterm", "TMPDIR="+temporary)
	c.Stdin, c.Stdout, c.Stderr, c.SysProcAttr = terminal, terminal, terminal, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := errors.Join(c.Start(), terminal.Close()); err != nil {
		t.Fatal(err)
	}
	var shown strings.Builder
	await := func(text string) {
		for !strings.Contains(shown.String(), text) {
			if _, err := io.CopyN(&shown, user, 1); err != nil {
				t.Fatalf("no %q in %q: %v", text, &shown, err)
			}
		}
	}
	await("s  reading " + source)
	if err := c.Process.Signal(syscall.SIGTERM); err != nil { // tests that run in the background hand SIGINT down as ignored
		t.Fatal(err)
	}
	await("\r\x1b[Kinterrupted")
	if err := c.Wait(); c.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("not ended by the signal: %v", err)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// On a terminal, a chaos run fits 80 by 24. With --verbose or --json it prints the whole plan.
func TestChaosOnATerminal(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	for _, tc := range []struct {
		flags string
		brief bool
		want  []string
	}{
		{"--seed 3 --duration 2s", true, []string{"\nfaults ", "\nchecks ", "\nAGREED", "\nreport ", "\nagain "}},
		{"--seed 3 --duration 2s --verbose", false, []string{"lockstep-plan", "\nAGREED", "\nMETHOD"}},
		{"--seed 3 --duration 2s --json", false, []string{`"event":"plan"`, `"event":"verdict"`}},
	} {
		user, terminal := openTerminal(t)
		c := exec.CommandContext(t.Context(), "cluster", strings.Fields("chaos "+tc.flags)...)
		c.Env, c.Stdout = append(c.Environ(), "TERM=xterm", "NO_COLOR=1", "TMPDIR="+t.TempDir()), terminal
		if err := errors.Join(c.Start(), terminal.Close()); err != nil {
			t.Fatal(err)
		}
		out, _ := io.ReadAll(user) // ends with EIO when the program exits
		if err := c.Wait(); err != nil {
			t.Fatalf("%s: %v\n%s", tc.flags, err, out)
		}
		rows := 0
		for line := range strings.SplitSeq(string(out), "\r\n") {
			rows += 1 + (len(line)-1)/80
		}
		if tc.brief && rows > 24 {
			t.Errorf("%s: %d rows:\n%s", tc.flags, rows, out)
		}
		for _, want := range tc.want {
			if !strings.Contains(string(out), want) {
				t.Errorf("%s: no %q in:\n%s", tc.flags, want, out)
			}
		}
	}
}
