package fsmcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

const (
	logName = "machine.log"
	// logPart is the size of the beginning and of the end that the file keeps, before control codes are escaped.
	logPart = 1 << 20
	// maxFramingBytes is more than a line of package testing has.
	maxFramingBytes = 4096
)

// framing matches the lines that package testing prints for tests that pass. Any other line counts as the user's.
var framing = regexp.MustCompile(`(?m)^(=== [A-Z]+ .*| *--- PASS: .*|PASS|)\n`)

// machineLog is the file for what the machines and the unit tests print. It stays only if that is more than framing.
// The beginning is written at once, so that it can be read during a search, and the end by Close.
type machineLog struct {
	// path is "" if nothing is kept.
	path string

	mu      sync.Mutex
	file    *os.File
	escaped io.Writer
	size    uint64 // of all output
	end     []byte
	err     error
	// own is the beginning of the output without its framing. Its last line may still turn out to be framing.
	own []byte
}

// newMachineLog returns the log in the folder out, which may be "". It removes that of an earlier search.
func newMachineLog(out string) (*machineLog, error) {
	if out == "" {
		return &machineLog{}, nil
	}

	l := &machineLog{path: filepath.Join(out, logName)}
	if err := os.Remove(l.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return l, nil
}

// Write never fails, since the machine would then see a broken pipe. Close returns the first error.
func (l *machineLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if len(l.own) < maxFramingBytes && !bytes.Contains(l.own, []byte("\n")) {
		l.own = framing.ReplaceAll(append(l.own, p...), nil)
	}

	room := logPart - min(l.size, logPart)
	l.size += uint64(len(p))
	beginning := p[:min(uint64(len(p)), room)]
	l.write(beginning)

	l.end = append(l.end, p[len(beginning):]...)
	if len(l.end) > 2*logPart {
		l.end = append(l.end[:0], l.end[len(l.end)-logPart:]...)
	}
	return len(p), nil
}

func (l *machineLog) write(p []byte) {
	if l.path == "" || len(p) == 0 || l.err != nil {
		return
	}

	if l.file == nil {
		if l.err = os.MkdirAll(filepath.Dir(l.path), 0o777); l.err != nil {
			return
		}
		// The machine may print the entries of unit tests.
		if l.file, l.err = os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); l.err != nil {
			return
		}
		l.escaped = &textfile.Writer{Raw: l.file}
	}
	_, l.err = l.escaped.Write(p)
}

// Close writes the end of the output, and returns a sentence that names the file, or "" if there is none.
func (l *machineLog) Close() (note string, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.size > 2*logPart {
		l.write(fmt.Appendf(nil, "\n… %s left out …\n", display.Count(l.size-2*logPart, "byte")))
	}
	l.write(l.end[max(len(l.end)-logPart, 0):])

	switch {
	case l.file != nil && len(l.own) == 0:
		return "", errors.Join(l.file.Close(), os.Remove(l.path))
	case l.file != nil:
		return "The machine's own output is in " + l.path + ".", errors.Join(l.err, l.file.Close())
	case l.path == "" && len(l.own) > 0:
		return "To keep the machine's own output, give --out.", nil
	}
	return "", l.err
}
