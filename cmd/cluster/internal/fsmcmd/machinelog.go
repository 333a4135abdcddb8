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
	// keptPartBytes is how much the file keeps of the output's beginning, and again of its end. It counts the bytes
	// before control codes are escaped.
	keptPartBytes = 1 << 20
	// maxFramingBytes is longer than any line that framing matches in practice.
	maxFramingBytes = 4096
)

// framing matches the lines that package testing prints for tests that pass. Any other line counts as the user's.
var framing = regexp.MustCompile(`(?m)^(=== [A-Z]+ .*| *--- PASS: .*|PASS|)\n`)

// machineLog writes machine.log, the file for what the machines and the unit tests print. It keeps the beginning and
// the end of a long output. The beginning is written at once, so that the user can read it during a search, and Close
// writes the end. Close removes a file that has only framing.
type machineLog struct {
	// path is the file's path, or "" if the output is not saved.
	path string

	mu sync.Mutex
	// file is nil until the first write.
	file *os.File
	// escaped writes to file, and escapes control codes.
	escaped io.Writer
	// size counts the bytes of all output, saved or not.
	size uint64
	// tail has the latest output that follows the beginning.
	tail []byte
	// err is the first error. Nothing is written after it.
	err error
	// userOutput is the beginning of the output without its framing, and so empty if the user's code has printed
	// nothing. An incomplete last line may still turn out to be framing.
	userOutput []byte
}

// newMachineLog returns a log in the folder out, and removes the file of an earlier search. If out is "", the log saves
// nothing.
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

	// One complete or long line settles that the user's code has printed something.
	if len(l.userOutput) < maxFramingBytes && !bytes.Contains(l.userOutput, []byte("\n")) {
		l.userOutput = framing.ReplaceAll(append(l.userOutput, p...), nil)
	}

	room := keptPartBytes - min(l.size, keptPartBytes)
	l.size += uint64(len(p))
	beginning := p[:min(uint64(len(p)), room)]
	l.write(beginning)

	l.tail = append(l.tail, p[len(beginning):]...)
	if len(l.tail) > 2*keptPartBytes {
		l.tail = append(l.tail[:0], l.tail[len(l.tail)-keptPartBytes:]...)
	}
	return len(p), nil
}

// write appends p to the file, which it creates if need be.
func (l *machineLog) write(p []byte) {
	if l.path == "" || len(p) == 0 || l.err != nil {
		return
	}

	if l.file == nil {
		if l.err = os.MkdirAll(filepath.Dir(l.path), 0o777); l.err != nil {
			return
		}
		// The file is private, since the machine may print the entries of unit tests, which may hold secrets.
		if l.file, l.err = os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); l.err != nil {
			return
		}
		l.escaped = &textfile.Writer{Raw: l.file}
	}
	_, l.err = l.escaped.Write(p)
}

// Close writes the end of the output. If the user's code has printed anything, it returns a sentence that says where
// that is, or how to keep it.
func (l *machineLog) Close() (note string, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.size > 2*keptPartBytes {
		l.write(fmt.Appendf(nil, "\n… %s left out …\n", display.Count(l.size-2*keptPartBytes, "byte")))
	}
	l.write(l.tail[max(len(l.tail)-keptPartBytes, 0):])

	switch {
	case l.file != nil && len(l.userOutput) == 0:
		return "", errors.Join(l.file.Close(), os.Remove(l.path))
	case l.file != nil:
		return "The machine's own output is in " + l.path + ".", errors.Join(l.err, l.file.Close())
	case l.path == "" && len(l.userOutput) > 0:
		return "To keep the machine's own output, give --out.", nil
	}
	return "", l.err
}
