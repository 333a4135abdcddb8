package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/internal/gobuild"
)

// Command is a command of the user's that builds and runs a raft.FSM, such as go test ./... . It runs in the current
// directory, outside the sandbox.
type Command struct {
	Args []string
	// Input may be nil. Output receives both of its output streams.
	Input  io.Reader
	Output io.Writer
}

// CommandResult is the result of a Command that has started.
type CommandResult struct {
	// Recording has only Logs and Problems.
	Recording
	// Failure says how the command has failed, or is nil.
	Failure error
}

// stopTime is how long a command may take to end after an interrupt.
const stopTime = 5 * time.Second

// Record runs the command, and returns the entries that the raft.FSM of p has applied in all its processes. If ctx
// ends, it interrupts the command, and returns those so far. scratch is the absolute path of a private folder.
func (c Command) Record(ctx context.Context, p *gobuild.Package, scratch string) (*CommandResult, error) {
	host, err := p.NewHostCommand(ctx, c.Args)
	if err != nil {
		return nil, err
	}

	// The folder is new, and part of the source. So go has no cached result for a test that links the machine, and a
	// process needs nothing from its environment.
	logs, err := os.MkdirTemp(scratch, "logs-")
	if err != nil {
		return nil, err
	}
	setup := fmt.Sprintf(`create = func() (*os.File, error) { return os.CreateTemp(%q, "") }`, logs)
	files, err := tapMachine(p, setup, host.ReadFile)
	if err != nil {
		return nil, err
	}
	cmd, err := host.WithOverlay(ctx, files, filepath.Join(scratch, "overlay"))
	if err != nil {
		return nil, err
	}

	result := &CommandResult{}
	if result.Failure, err = c.run(cmd); err != nil {
		return nil, fmt.Errorf("the command cannot run: %w", err)
	}
	return result, result.readLogs(logs)
}

// run runs cmd in a process group of its own, since go run passes no signal on to its program.
func (c Command) run(cmd *exec.Cmd) (failure, err error) {
	cmd.Stdin = c.Input
	cmd.Stdout, cmd.Stderr = c.Output, c.Output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = stopTime
	if err := cmd.Start(); err != nil {
		return nil, err
	}

	failure = cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // mostly no process is left
	if errors.Is(failure, exec.ErrWaitDelay) {          // a child has kept the output open
		return nil, nil
	}
	return failure, nil
}

// readLogs reads a folder with the log of each process.
func (r *Recording) readLogs(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	var entries entryLogs
	for size := 0; len(files) > 0 && size < maxCommandBytes; files = files[1:] {
		output, err := os.ReadFile(filepath.Join(dir, files[0].Name()))
		if err != nil {
			return err
		}
		size += len(output)
		entries.add(output)
	}

	r.Logs, r.Problems = entries.choose()
	if len(files) > 0 {
		r.Problems = append(r.Problems,
			fmt.Sprintf("processes were left out after %d MiB of logs (%d)", maxCommandBytes>>20, len(files)))
	}
	return nil
}

// maxCommandBytes limits the logs of a command, which are all in memory.
const maxCommandBytes = 256 << 20
