package main

import (
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

var controlCode = regexp.MustCompile(`\x1b\[[?0-9]*[a-zA-Z]`)

// onTerminal runs a command on a terminal of 100 columns. It returns everything drawn, one line for each redraw.
func onTerminal(t *testing.T, c *exec.Cmd) string {
	t.Helper()
	user, terminal := openTerminal(t)
	c.Stdout, c.Stderr = terminal, terminal
	err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: 100})
	if err = errors.Join(err, c.Start(), terminal.Close()); err != nil {
		t.Fatal(err)
	}
	out, _ := io.ReadAll(user) // ends with EIO when the program exits
	_ = c.Wait()               // the caller judges the output
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(controlCode.ReplaceAllString(string(out), ""))
}

// Tables and prose fit a terminal of 100 columns. Replies, paths and commands stay whole, and a pipe gets long lines.
func TestOutputFitsATerminal(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	dir := t.TempDir()
	command := func(args ...string) *exec.Cmd {
		c := exec.Command("cluster", args...)
		c.Dir = dir
		c.Env = append(c.Environ(), "TERM=xterm", "XDG_RUNTIME_DIR="+dir, "XDG_STATE_HOME="+dir, "TMPDIR="+dir)
		return c
	}
	t.Cleanup(func() {
		if out, err := command("down").CombinedOutput(); err != nil {
			t.Errorf("down: %v\n%s", err, out)
		}
	})
	kv, err := filepath.Abs("../../testdata/canister/kv/kv.wasm")
	if err != nil {
		t.Fatal(err)
	}
	name, words := strings.Repeat("n", 64), strings.Repeat("word ", 30)+"end"
	for _, tc := range []struct {
		args []string
		want string // it may be longer than a line
	}{
		{[]string{"up", "--detach", "--nodes", "2", "--module", name + "=" + kv}, "The cluster is ready"},
		{[]string{"status"}, "PROGRESS"},
		{[]string{"list"}, name},
		{[]string{"member", "list"}, "leader"},
		{[]string{"call", "--text", name, "put", "k=" + words}, ""},
		{[]string{"query", "--text", name, "get", "k"}, words},
		{[]string{"backup", "b"}, "cluster restore b --data DIR"},
		{[]string{"inspect", "b"}, "HeartbeatRounds"},
		{[]string{"chaos", "--plant", "none"}, "missed-write"},
		{[]string{"chaos", "--seed", "3", "--duration", "1s", "--nodes", "3", "--verbose", "--out", "o"},
			filepath.Join(dir, "o", "report.html")},
		{[]string{"run", "--rounds", "20", "--clients", "1"}, "AGREED"},
	} {
		screen := onTerminal(t, command(tc.args...))
		if !strings.Contains(screen, tc.want) {
			t.Errorf("%s: no %q in:\n%s", tc.args[0], tc.want, screen)
		}
		_, verdict, found := strings.Cut(screen, "\nAGREED")
		if found && tc.args[0] == "chaos" { // the plan before it is a file to copy
			screen = "AGREED" + verdict
		}
		for line := range strings.SplitSeq(screen, "\n") {
			if n := utf8.RuneCountInString(line); n > 100 && !strings.Contains(line, dir) && line != words {
				t.Errorf("%s: %d columns: %s", tc.args[0], n, line)
			}
		}
	}
	piped, _ := command("status").Output()
	if !regexp.MustCompile(`^REPLICA .* PROGRAM\n`).Match(piped) {
		t.Errorf("a pipe did not get one table:\n%s", piped)
	}
}
