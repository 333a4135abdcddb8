package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// otherTerminal is a further terminal of the reader, for a command that runs until Ctrl-C.
type otherTerminal struct {
	t       *testing.T
	command *exec.Cmd
	user    *os.File
	output  string // what has been read so far
}

// start runs a command in another terminal. The command ends with the test at the latest.
func (r *reader) start(command string) *otherTerminal {
	r.t.Helper()
	shell := r.shell("exec " + command)
	other := &otherTerminal{t: r.t, command: shell, user: r.startOnTerminal(shell)}
	r.t.Cleanup(other.interrupt)
	return other
}

// await reads a terminal until it shows the sample, and returns all its output. Once the command has printed its first
// line, it may stay silent only for a limited time, or else a wrong sample would hang the test.
func (r *reader) await(other *otherTerminal, sample string) string {
	r.t.Helper()
	buffer := make([]byte, 4096)
	for {
		output := r.visible(slowNotice.ReplaceAllString(strings.ReplaceAll(other.output, "\r\n", "\n"), ""))
		output = output[:strings.LastIndex(output, "\n")+1] // the last line may be incomplete
		if showsSample(output, sample) {
			return output
		}

		var err error
		if strings.TrimSpace(output) != "" {
			err = other.user.SetReadDeadline(time.Now().Add(patience))
		}
		n, readErr := other.user.Read(buffer)
		if err = errors.Join(err, readErr); err != nil {
			r.t.Fatalf("%s: %v, after:\n%s\nThe page shows:\n%s", other.command, err, output, sample)
		}
		other.output += string(buffer[:n])
	}
}

// interrupt presses Ctrl-C, and waits for the command's end. It does nothing the second time.
func (o *otherTerminal) interrupt() {
	if o.command.ProcessState != nil {
		return
	}
	_ = o.command.Process.Signal(os.Interrupt) // cluster down may have ended it
	kill := time.AfterFunc(patience, func() { _ = o.command.Process.Kill() })

	// The command's last lines must not block it. The copy ends when the terminal is closed.
	_ = o.user.SetReadDeadline(time.Time{})
	go func() { _, _ = io.Copy(io.Discard, o.user) }()
	_ = o.command.Wait() // no page shows this exit code
	if !kill.Stop() {
		o.t.Errorf("%s did not end after Ctrl-C", o.command)
	}
}

// archiveEnd matches the time up to which cluster inspect says that an archive reaches.
var archiveEnd = regexp.MustCompile(`Z\s+to\s+(\S+Z)`)

// awaitArchive waits until the folder archive has all calls made so far. A page says that this takes a second.
func (r *reader) awaitArchive() {
	r.t.Helper()
	for start := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		output, _ := r.run("cluster inspect archive")
		found := archiveEnd.FindStringSubmatch(output)
		if found == nil || time.Since(start) > patience {
			r.t.Fatalf("the archive does not reach %v:\n%s", start, output)
		}

		end, err := time.Parse(time.RFC3339, found[1])
		if err != nil {
			r.t.Fatal(err)
		}
		if end.After(start) {
			return
		}
	}
}
