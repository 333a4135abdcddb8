package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// Command is the user's command after "--", such as go test ./... , which builds and runs a raft.FSM. An overlay taps
// the machine, so that the command logs the entries that it applies. It runs in the current directory, outside the
// sandbox.
type Command struct {
	Args []string
	// Input is the standard input, or nil.
	Input io.Reader
	// Output receives the standard output and error.
	Output io.Writer
}

// CommandResult is the result of a Command that has started.
type CommandResult struct {
	// Recording has only Logs and Problems.
	Recording
	// Failure says how the command has failed, or is nil.
	Failure error
}

// stopTimeout is how long a command may take to end after an interrupt.
const stopTimeout = 5 * time.Second

// Record runs the command, and returns the entries that the raft.FSM of p has applied in all its processes. If ctx
// ends, it interrupts the command, and returns the entries so far. scratch is the absolute path of a private
// folder.
func (c Command) Record(ctx context.Context, p *gobuild.Package, scratch string) (*CommandResult, error) {
	taps, err := tapsOf(p)
	if err != nil {
		return nil, err
	}
	applied, err := c.record(ctx, taps, scratch, &entryLogs{})
	if err != nil {
		return nil, err
	}
	return &CommandResult{Logs: entriesOf(applied.Logs), Problems: applied.Problems,
		Failure: applied.Failure}, nil
}

// RecordNative is like Record, for the native judge.
func (c Command) RecordNative(ctx context.Context, taps *Taps, scratch string) (*Applied, error) {
	return c.record(ctx, taps, scratch, &entryLogs{isNative: true})
}

func (c Command) record(ctx context.Context, taps *Taps, scratch string, entries *entryLogs) (*Applied, error) {
	host, err := gobuild.NewHostCommand(ctx, taps.ModuleDir, c.Args)
	if err != nil {
		return nil, err
	}

	// Each process writes its log into this new folder, whose path is compiled into the tap. So go has no cached result
	// for a test that links the machine, and a process needs nothing from its environment.
	logs, err := os.MkdirTemp(scratch, "logs-")
	if err != nil {
		return nil, err
	}
	setup := fmt.Sprintf(`create = func() (*os.File, error) { return os.CreateTemp(%q, "") }`, logs)
	files, err := taps.files(setup, host.ReadFile)
	if err != nil {
		return nil, err
	}
	cmd, err := host.WithOverlay(ctx, files, filepath.Join(scratch, "overlay"))
	if err != nil {
		return nil, err
	}

	failure, err := c.run(cmd)
	if err != nil {
		return nil, fmt.Errorf("the command cannot run: %w", err)
	}
	unread, err := entries.addFolder(strings.Join(c.Args, " "), logs)
	if err != nil {
		return nil, err
	}

	applied := taps.selectMachine(entries)
	applied.Failure = failure
	if unread > 0 {
		applied.Problems = append(applied.Problems,
			fmt.Sprintf("processes were left out after %d MiB of logs (%d)", maxCommandBytes>>20, unread))
	}
	return applied, nil
}

// run runs cmd, and returns its failure. err is set only if cmd cannot start. The command gets a process group of its
// own, to which signals go, since go run passes no signal on to its program.
func (c Command) run(cmd *exec.Cmd) (failure, err error) {
	cmd.Stdin = c.Input
	cmd.Stdout, cmd.Stderr = c.Output, c.Output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = stopTimeout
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

// addFolder adds the logs in dir, one from each process of a command. It returns the number of logs that it has not
// read because of maxCommandBytes.
func (e *entryLogs) addFolder(command, dir string) (unread int, _ error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}

	for size := 0; len(files) > 0 && size < maxCommandBytes; files = files[1:] {
		output, err := os.ReadFile(filepath.Join(dir, files[0].Name()))
		if err != nil {
			return 0, err
		}
		size += len(output)
		e.add(command, output)
	}
	return len(files), nil
}

// maxCommandBytes limits the logs of a command, which are all in memory.
const maxCommandBytes = 256 << 20
