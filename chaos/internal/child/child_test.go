package child

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Why a process ended is known even when nothing can be written to its log file.
func TestLastWordsOnAFullDisk(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	o := &output{log: full}
	for _, text := range []string{strings.Repeat("chatter\n", 3*tailMost/8), "error: no space", " left\n", "time=1 msg=goodbye\n"} {
		if n, err := o.Write([]byte(text)); n != len(text) || err != nil {
			t.Errorf("wrote %d of %d: %v", n, len(text), err)
		}
	}
	if got := lastWords(o.tail).Reason(); got != "no space left" {
		t.Errorf("last words are %q", got)
	}
	if len(o.tail) > 2*tailMost {
		t.Errorf("%d bytes are kept", len(o.tail))
	}
}

// A panic is reported by its first line, even if many lines follow.
func TestWordsOfAPanic(t *testing.T) {
	w := lastWords([]byte("error: early\npanic: boom\n\ngoroutine 1 [running]:\nmain.main()\npanic: again\n"))
	if w.Reason() != "panic: boom" || w.Error != "early" || w.Last != "panic: again" {
		t.Errorf("got %+v", w)
	}
}

// A process inherits its descriptors, exits on a signal or when its input closes, and reports how it ended.
func TestProcess(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	told, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer told.Close()
	p, err := Start(Config{Program: "sh", Args: []string{"sh", "-c", "echo ready >&3; read line; echo error: input ended; exit 4"}, Log: log, Extra: []*os.File{out}})
	out.Close()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := told.Read(make([]byte, 6)); err != nil || !p.Running() {
		t.Fatalf("it does not run: %v", err)
	}
	p.Input.Close()
	if code, words := p.State().ExitCode(), p.Words().Error; code != 4 || words != "input ended" {
		t.Errorf("ended with %d, %q", code, words)
	}
	if text, err := os.ReadFile(log); err != nil || string(text) != "error: input ended\n" {
		t.Errorf("the log has %q, %v", text, err)
	}
	if err := p.End(syscall.SIGTERM); err != nil {
		t.Errorf("a signal to a process that has ended: %v", err)
	}
}

func TestStartOfNothing(t *testing.T) {
	if _, err := Start(Config{Program: "/nowhere/at/all", Log: filepath.Join(t.TempDir(), "log")}); err == nil {
		t.Error("it started")
	}
}

// A replica's error may end with the command that rescues its data.
func TestErrorOfSeveralLines(t *testing.T) {
	const want = "the log is corrupt: keep the rest with\n  cluster import a --data b\nand start the node with --data b"
	if got := lastWords([]byte("error: earlier\nchatter\nerror: " + want + "\n")).Reason(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A crash in native code prints no panic. The Go runtime reports its signal, or the signal ends the process.
func TestCrashSignalCountsAsPanic(t *testing.T) {
	for script, want := range map[string]string{
		"echo 'SIGABRT: abort'; echo 'gs 0x0'; exit 2": "SIGABRT: abort",
		"ulimit -c 0; kill -SEGV $$":                   "SIGSEGV: segmentation fault",
		"kill -KILL $$":                                "",
	} {
		p, err := Start(Config{Program: "sh", Args: []string{"sh", "-c", script}, Log: filepath.Join(t.TempDir(), "log")})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Words().Panic; got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}
