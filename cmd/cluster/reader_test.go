package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// reader runs the commands of a page as its reader does: in a folder of their own, and on a terminal.
type reader struct {
	t       *testing.T
	dir     string
	env     []string
	clone   string // the root of Lockstep's module
	address string // of the first replica that cluster up has started

	watcher, writer *otherTerminal // of cluster up --watch and cluster backup --follow, or nil
	roundShift      int            // what to add to a round of the page, since the number of rounds varies
}

func newReader(t *testing.T) *reader {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("no curl is installed")
	}
	clone, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}

	home := t.TempDir()
	env := append(os.Environ(), "XDG_RUNTIME_DIR="+home, "TMPDIR="+t.TempDir(), "TERM=xterm", "NO_COLOR=1",
		"XDG_STATE_HOME="+t.TempDir(), scriptVariable+"="+t.Name())
	r := &reader{t: t, dir: t.TempDir(), env: env, clone: clone}

	// The cluster must have ended before the folders are removed, so this is registered after them.
	t.Cleanup(func() {
		if r.address != "" {
			r.run("cluster down") // it fails if the page has stopped the cluster
		}
		endLeftOver(filepath.Join(home, "lockstep", ctl.LocalName))
	})
	return r
}

// extract writes the files of a txtar archive into the reader's folder.
func (r *reader) extract(path string) {
	archive, err := txtar.ParseFile(path)
	if err != nil {
		r.t.Fatal(err)
	}
	if err := txtar.Write(archive, r.dir); err != nil {
		r.t.Fatal(err)
	}
}

var (
	loopbackURL  = regexp.MustCompile(`http://127\.0\.0\.1:\d+`)
	firstReplica = regexp.MustCompile(`(?m)^n1 +(http://\S+)`)
	exportLine   = regexp.MustCompile(`(?m)^export (LOCKSTEP_URL=\S+)`)
	foundRound   = regexp.MustCompile(`changes in round (\d+)`)
	chosenRound  = regexp.MustCompile(`--to \d+`)
	// statusLine matches a line of progress, and the control sequences around it.
	statusLine = regexp.MustCompile(`[^\n]*\x1b\[K(\r?\n)?|\x1b\[[?\d]*[A-Za-z]`)
	// slowNotice matches the line that announces a slow step. The machine's load decides whether it is printed.
	slowNotice = regexp.MustCompile(`(?m)^.* …\n`)
	// electionWarning matches the warning of cluster run after an election, which a busy machine can cause.
	electionWarning = regexp.MustCompile(`(?m)^warning: calls refused: .*\n(  .*\n)*`)
	// failedSample matches the sample of a command whose exit code is 1.
	failedSample = regexp.MustCompile(`(?m)^(VIOLATION|FAIL|error: insufficient funds)|disagrees with the model`)
)

// follow runs a step's shell commands, and does what a reader does with their output. A sample without a command is
// further output of cluster up --watch.
func (r *reader) follow(step pageStep) {
	r.t.Helper()
	var output string
	switch {
	case step.code == "" && r.watcher != nil:
		output = r.await(r.watcher, step.sample)
	case strings.Contains(step.code, " --watch"):
		r.watcher = r.start(step.code)
		output = r.await(r.watcher, step.sample)
	case strings.Contains(step.code, " --follow"):
		r.writer = r.start(step.code)
		output = r.await(r.writer, step.sample)
	default:
		output = r.check(step)
	}

	if found := firstReplica.FindStringSubmatch(output); found != nil {
		r.address = found[1]
	}
	if found := exportLine.FindStringSubmatch(output); found != nil {
		r.env = append(r.env, found[1])
	}
	if shown := foundRound.FindStringSubmatch(step.sample); shown != nil {
		r.roundShift = r.number(foundRound.FindStringSubmatch(output)[1]) - r.number(shown[1])
	}
}

// check runs a step's commands to their end, and returns their output. They must print the sample, and end with the
// exit code of the sample's verdict.
func (r *reader) check(step pageStep) string {
	r.t.Helper()
	want := 0
	switch {
	case failedSample.MatchString(step.sample):
		want = 1
	case strings.HasPrefix(step.sample, "UNDECIDED"):
		want = 2
	}

	// The pages ask for these two steps in words.
	if r.writer != nil && strings.Contains(step.code, "cluster replay") {
		r.awaitArchive()
	}
	if r.writer != nil && strings.Contains(step.code, "cluster down") {
		r.writer.interrupt()
	}

	output, code := r.run(step.code)
	if code != want || step.sample != "" && !showsSample(output, step.sample) {
		r.t.Fatalf("%s\nended with %d:\n%s\nThe page shows, for the exit code %d:\n%s",
			step.code, code, output, want, step.sample)
	}
	return output
}

// run returns the standard error of the commands, followed by their standard output, and the exit code. It keeps the
// two apart because their order varies, and leaves out the notices of slow steps.
func (r *reader) run(commands string) (output string, code int) {
	r.t.Helper()
	var stderr bytes.Buffer
	shell := r.shell(commands)
	shell.Stderr = &stderr

	start := time.Now()
	user := r.startOnTerminal(shell)
	stdout, _ := io.ReadAll(user) // ends with EIO when the shell exits
	_ = shell.Wait()              // the exit code tells
	r.t.Logf("%s (%v)", strings.TrimSpace(commands), time.Since(start).Round(time.Second))

	output = slowNotice.ReplaceAllString(stderr.String(), "") + "\n" + string(stdout)
	return r.visible(output), shell.ProcessState.ExitCode()
}

// startOnTerminal starts a shell on a new terminal, and returns the user's side of it. The terminal also gets the
// standard error, unless the shell has one.
func (r *reader) startOnTerminal(shell *exec.Cmd) *os.File {
	r.t.Helper()
	user, terminal := openTerminal(r.t)
	shell.Stdout = terminal
	if shell.Stderr == nil {
		shell.Stderr = terminal
	}

	// A first build may take longer than any deadline but the test's own.
	if err := errors.Join(user.SetDeadline(time.Time{}), shell.Start(), terminal.Close()); err != nil {
		r.t.Fatal(err)
	}
	return user
}

// shell returns a shell for a page's commands, with this run's addresses, paths and rounds in place of the page's.
func (r *reader) shell(commands string) *exec.Cmd {
	commands = loopbackURL.ReplaceAllString(commands, r.address)
	commands = strings.ReplaceAll(commands, "examples/", `"$CLONE"/examples/`)
	commands = strings.ReplaceAll(commands, "go run ./cmd/cluster", "cluster") // the test binary is that program
	commands = chosenRound.ReplaceAllStringFunc(commands, func(flag string) string {
		return "--to " + strconv.Itoa(r.number(strings.TrimPrefix(flag, "--to "))+r.roundShift)
	})

	shell := exec.Command("sh", "-ec", commands)
	shell.Dir = r.dir
	shell.Env = append(slices.Clip(r.env), "CLONE="+r.clone)
	if !strings.Contains(commands, "cluster ") {
		shell.Env = append(shell.Env, usercache.Variable+"="+testcache.Foreign())
	}
	return shell
}

// visible returns the text that stays on a terminal, with the paths that a page shows.
func (r *reader) visible(output string) string {
	output = statusLine.ReplaceAllString(output, "")
	output = electionWarning.ReplaceAllStringFunc(output, func(warning string) string {
		r.t.Logf("not compared: %s", warning)
		return ""
	})
	return strings.NewReplacer("\r", "", r.clone+"/examples/", "examples/").Replace(output)
}

func (r *reader) number(digits string) int {
	n, err := strconv.Atoi(digits)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}
