package main

import (
	"bytes"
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
)

func TestProgressKeepsOutOfTheOutput(t *testing.T) {
	var shown bytes.Buffer
	p := &progress{terminal: &shown, step: "copying \x1b"}
	w := &progressWriter{&shown, p}
	drawsAfter := func(d time.Duration) bool {
		shown.Reset()
		p.draw(p.printed.Add(d))
		return strings.Contains(shown.String(), `copying \x1b`)
	}
	if fmt.Fprint(w, "half a"); drawsAfter(time.Hour) {
		t.Error("drawn over half a line")
	}
	if fmt.Fprintln(w, " line"); drawsAfter(time.Second/2) || !drawsAfter(time.Second) {
		t.Error("not drawn after a second of silence, or much earlier")
	}
	if fmt.Fprintln(w, "done"); !strings.HasSuffix(shown.String(), "\r"+clearLine+"done\n") {
		t.Errorf("not erased: %q", &shown)
	}
	if p.setReading(true); drawsAfter(time.Hour) {
		t.Error("drawn over what somebody types")
	}
}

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

// An import that never ends, since its source is a pipe, says what it does. A signal ends it, and no file stays.
func TestSlowCommandOnATerminal(t *testing.T) {
	t.Parallel()
	source, temporary := t.TempDir(), t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(source, runManifest), 0o600); err != nil {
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
	await("\r" + clearLine + "interrupted")
	if err := c.Wait(); c.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("not ended by the signal: %v", err)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestAnAbortRemovesOnlyWhatTheCommandMade(t *testing.T) {
	dir := t.TempDir()
	add := func(name string) {
		if err := os.MkdirAll(filepath.Join(dir, name, "inside"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	add("n1")
	undo := removeNew(dir, `n\d`)
	add("n2")
	add("n2.notes")
	undo()
	if left, _ := os.ReadDir(dir); len(left) != 2 || has(left, "n2") {
		t.Errorf("left: %v", left)
	}
}
