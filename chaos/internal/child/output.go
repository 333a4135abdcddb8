package child

import (
	"bytes"
	"os"
	"strings"
	"syscall"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
)

// output writes a process's output to its log file and keeps the tail in memory, so that the reason for an exit is
// known even if the disk is full.
type output struct {
	log  *os.File
	tail []byte
}

// tailMost is the number of trailing output bytes that are kept in memory. It is large because Go prints all goroutine
// stacks after a panic message.
const tailMost = 256 << 10

// errorMost is the size limit of Words.Error.
const errorMost = 16 << 10

// Write implements io.Writer. It ignores disk errors, which must not keep the process from printing.
func (o *output) Write(p []byte) (int, error) {
	_, _ = o.log.Write(p)
	o.tail = append(o.tail, p[max(0, len(p)-tailMost):]...)
	if len(o.tail) > 2*tailMost {
		o.tail = append([]byte(nil), o.tail[len(o.tail)-tailMost:]...)
	}
	return len(p), nil
}

// Words holds the output lines that explain why a process exited.
type Words struct {
	// Panic is the first line that reports a panic, a fatal error or a crash signal. Without such a line, it names the
	// crash signal that has ended the process, if any.
	Panic string
	// Error is the last message that begins with "error: ", without that prefix. It may span several lines, up to the
	// next log record.
	Error string
	// Last is the last line.
	Last string
}

// Reason returns the first of Panic, Error and Last that is not empty, followed by advice if it shows that a limit of
// the host was reached. It returns "" if the process printed nothing.
func (w Words) Reason() string {
	for _, text := range []string{w.Panic, w.Error, w.Last} {
		if text != "" {
			return text + hostlimit.Advice(text)
		}
	}
	return ""
}

// crashSignals has the names of the signals that only a bug raises. SIGBUS is not among them: it also comes from a
// mapped file that a fault has truncated.
var crashSignals = map[syscall.Signal]string{syscall.SIGSEGV: "SIGSEGV", syscall.SIGILL: "SIGILL",
	syscall.SIGFPE: "SIGFPE", syscall.SIGABRT: "SIGABRT", syscall.SIGTRAP: "SIGTRAP", syscall.SIGSYS: "SIGSYS"}

// reportsCrash reports whether a line begins the Go runtime's report of a crash. For a signal in native code, such as
// the engine's, it prints no panic.
func reportsCrash(line string) bool {
	word, _, found := strings.Cut(line, ": ")
	for _, name := range crashSignals {
		if found && word == name {
			return true
		}
	}
	return found && (word == "panic" || word == "fatal error")
}

func lastWords(printed []byte) Words {
	var w Words
	inError := false
	for line := range bytes.Lines(printed) {
		text := strings.TrimSpace(string(line))
		reason, isError := strings.CutPrefix(text, "error: ")
		switch {
		case text == "":
			continue
		case isError:
			w.Error, inError = reason, true
		case w.Panic == "" && reportsCrash(text):
			w.Panic, inError = text, false
		case inError && !strings.HasPrefix(text, "time=") && len(w.Error) < errorMost:
			w.Error += "\n" + strings.TrimRight(string(line), "\r\n")
		default:
			inError = false
		}
		w.Last = text
	}
	return w
}
