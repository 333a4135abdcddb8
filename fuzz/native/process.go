package native

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

const (
	// maxBytes limits the memory of a process, and each file that it writes (see sandbox.Command.MaxBytes).
	maxBytes = 1 << 30
	// maxServerBytes replaces maxBytes for a process with a ServerDir.
	maxServerBytes = 4 << 30
)

// Process is one run of a binary in the sandbox, with an empty environment and a folder of its own.
type Process struct {
	// Binary is an absolute path. The folder of the process is created in the same directory.
	Binary string
	Args   []string
	// Env has variables to add to the empty environment, as "key=value".
	Env []string
	// ServerDir, unless it is "", is the directory of a server's package. The process then runs there, with more
	// memory, with PATH and a HOME, and with what sandbox.Command.Server allows.
	ServerDir string
	// InCopy makes the process run in a copy of ServerDir, in which it may write.
	InCopy bool
	// Timeout is the time after which the process is killed.
	Timeout time.Duration
	// Output receives the standard output and error. It may be nil.
	Output io.Writer
	// Inputs has the contents of the files to put into the folder, by name.
	Inputs map[string][]byte
	// Outputs names the files to read back from the folder, each with the most bytes to read.
	Outputs map[string]int64
}

// Exit is the result of a Process.
type Exit struct {
	sandbox.Result
	TimedOut bool
	// NeedsCopy is set if the sandbox denied a change in Process.ServerDir, which Process.InCopy would allow.
	NeedsCopy bool
	// Files has the contents of Process.Outputs. A file that the process has not written is nil.
	Files map[string][]byte

	// maxBytes is the limit of memory that the process had.
	maxBytes uint64
}

// Run runs the process, and removes its folder afterwards. A process that fails is described by Exit, and is not an
// error. If the host has no sandbox, the error wraps sandbox.ErrUnavailable.
func (p Process) Run(ctx context.Context) (exit Exit, err error) {
	dir, err := os.MkdirTemp(filepath.Dir(p.Binary), "run-")
	if err != nil {
		return exit, err
	}
	defer os.RemoveAll(dir)
	for name, contents := range p.Inputs {
		if err := os.WriteFile(filepath.Join(dir, name), contents, 0o600); err != nil {
			return exit, err
		}
	}

	command := p.command(dir)
	if p.ServerDir != "" {
		resolved, err := filepath.EvalSymlinks(p.ServerDir) // the sandbox reports denials with resolved paths
		if err == nil && p.InCopy {
			command.WorkDir, err = copyPackage(resolved, filepath.Join(dir, ".copy"))
		}
		if err != nil {
			return exit, fmt.Errorf("prepare the working directory: %w", err)
		}
		command.OnDenied = func(d sandbox.Denial) {
			exit.NeedsCopy = exit.NeedsCopy || strings.Contains(d.Action+"/", " "+resolved+"/")
		}
	}

	limited, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	exit.maxBytes = command.MaxBytes
	exit.Result, err = sandbox.Run(limited, command)
	if ctx.Err() != nil {
		return exit, context.Cause(ctx)
	}
	exit.TimedOut = !exit.Succeeded && limited.Err() != nil

	exit.Files = map[string][]byte{}
	for name, limit := range p.Outputs {
		exit.Files[name] = readPrefix(filepath.Join(dir, name), limit)
	}
	return exit, err
}

func (p Process) command(dir string) sandbox.Command {
	c := sandbox.Command{Path: p.Binary, Args: p.Args, Dir: dir, Output: p.Output, EmptyEnv: true, Env: p.Env,
		MaxBytes: maxBytes}
	if p.ServerDir != "" {
		c.WorkDir = p.ServerDir
		c.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}, p.Env...)
		c.MaxBytes = maxServerBytes
		c.Server, c.SkipSync = true, true
	}
	return c
}

// readPrefix returns at most limit bytes from the beginning of a file. It ignores errors, since the process may have
// done anything to the file.
func readPrefix(path string, limit int64) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	contents, _ := io.ReadAll(io.LimitReader(f, limit))
	return contents
}

// Failure returns the reason why the process has not succeeded, such as "did not end in time", or "" if it has
// succeeded. The reason completes a sentence whose subject is the process.
func (e Exit) Failure() string {
	switch {
	case e.Succeeded:
		return ""
	case e.OutOfMemory:
		return fmt.Sprintf("used over %d GiB of memory", max(e.maxBytes, maxBytes)>>30)
	case e.Denied != "":
		return "may not " + e.Denied
	case e.TimedOut:
		return "did not end in time"
	}
	return "failed"
}

// TailBuffer keeps at least the last megabyte that is written to it.
type TailBuffer struct{ Bytes []byte }

func (b *TailBuffer) Write(p []byte) (int, error) {
	const kept = 1 << 20
	b.Bytes = append(b.Bytes, p...)
	if len(b.Bytes) > 2*kept {
		b.Bytes = slices.Clone(b.Bytes[len(b.Bytes)-kept:])
	}
	return len(p), nil
}
