package process

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// tailBytes has room for the stacks of a crash, which follow its cause.
	tailBytes  = 1 << 20
	shownLines = 6
)

// tail passes output on, and keeps its end. Only the sandbox writes to it, and it is read once that has returned.
type tail struct {
	next io.Writer
	kept []byte
}

// framing matches the lines that package testing prints for each machine.
var framing = regexp.MustCompile(`(?m)^(=== [A-Z]+|--- PASS:) +` + protocol.Test + `.*\n`)

func (t *tail) Write(p []byte) (int, error) {
	n := len(p)
	if bytes.Contains(p, []byte(protocol.Test)) {
		p = framing.ReplaceAll(p, nil)
	}

	t.kept = append(t.kept, p...)
	if len(t.kept) > 2*tailBytes {
		t.kept = slices.Clone(t.kept[len(t.kept)-tailBytes:])
	}
	if t.next != nil && len(p) > 0 {
		_, _ = t.next.Write(p) // a full disk must not stop the machine
	}
	return n, nil
}

func (t *tail) lastLines() []string {
	text := strings.TrimSpace(string(t.kept))
	if text == "" {
		return nil
	}

	lines := strings.Split(text, "\n")
	lines = lines[max(0, len(lines)-shownLines):]
	for i, line := range lines {
		lines[i] = display.Shortened(line)
	}
	return lines
}

// crashLine matches the line with which Go's runtime begins the report of a crash.
var crashLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |SIG[A-Z]+: ).*`)

// cause returns the line that is likeliest to say why the process has ended, or "".
func (t *tail) cause() string {
	if crashes := crashLine.FindAll(t.kept, -1); len(crashes) > 0 {
		return display.Shortened(string(crashes[len(crashes)-1]))
	}
	if lines := t.lastLines(); len(lines) > 0 {
		return "its last output: " + strings.TrimSpace(lines[len(lines)-1])
	}
	return ""
}
