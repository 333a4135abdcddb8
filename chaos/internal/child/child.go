// Package child runs a replica's process so that it cannot outlive its parent, however the parent exits.
//
// Two mechanisms ensure this. The child's standard input is a pipe from the parent, and replicas stop at its EOF. The
// kernel also sends SIGKILL to the child when the thread that started it exits (PR_SET_PDEATHSIG; see prctl(2)), so
// that thread stays to wait for the child.
package child

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// Config describes the process to start.
type Config struct {
	// Program is a file, or a name to look for in PATH. Args are its arguments with argv[0].
	Program string
	Args    []string
	// Env is added to this process's environment.
	Env []string
	// Log is the file to which its output is appended.
	Log string
	// Extra lists open files that the process inherits as descriptors 3, 4 and so on. The caller must close its own
	// copies.
	Extra []*os.File
}

// Process is a child process. Its methods are safe for concurrent use.
type Process struct {
	// Input is its standard input. It is closed when the process has ended, or earlier to ask a replica to stop.
	Input *os.File
	// PID is the number of the process.
	PID int

	done   chan struct{}
	output *output

	mu    sync.Mutex
	os    *os.Process // nil once it has ended
	state *os.ProcessState
}

// outputDelay is how long to wait, after a process exits, for its descendants to close its output.
const outputDelay = time.Second

// Start starts a process.
func Start(c Config) (*Process, error) {
	path, err := exec.LookPath(c.Program)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Program, err)
	}
	log, err := os.OpenFile(c.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Program, err)
	}
	stdin, input, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", c.Program, err), log.Close())
	}
	p := &Process{Input: input, done: make(chan struct{}), output: &output{log: log}}
	cmd := &exec.Cmd{Path: path, Args: c.Args, Stdin: stdin, Stdout: p.output, Stderr: p.output, ExtraFiles: c.Extra,
		Env: append(os.Environ(), c.Env...), WaitDelay: outputDelay,
		// Its own process group: a Ctrl-C on the terminal is for this process to handle, not for the replicas.
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}}
	started := make(chan error, 1)
	go p.run(cmd, started)
	err = <-started
	stdin.Close()
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Program, err)
	}
	return p, nil
}

// run starts the process and stays on the same OS thread until it exits (see the package comment).
func (p *Process) run(cmd *exec.Cmd, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(p.done)
	defer p.output.log.Close()
	defer p.Input.Close()
	err := cmd.Start()
	if err == nil {
		p.os, p.PID = cmd.Process, cmd.Process.Pid
	}
	started <- err
	if err != nil {
		return
	}
	_ = cmd.Wait() // how it ended is in ProcessState
	p.mu.Lock()
	defer p.mu.Unlock()
	p.os, p.state = nil, cmd.ProcessState
}

// Done returns a channel that is closed when the process has exited and all its output is in the log.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running reports whether the process has not ended.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Signal sends a signal. It does nothing if the process has exited.
func (p *Process) Signal(s syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.os == nil {
		return nil
	}
	if err := p.os.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("send %v to process %d: %w", s, p.PID, err)
	}
	return nil
}

// End sends a signal and waits for the process to exit.
func (p *Process) End(s syscall.Signal) error {
	if err := p.Signal(s); err != nil {
		return err
	}
	<-p.done
	return nil
}

// State waits for the process to exit and returns its exit state.
func (p *Process) State() *os.ProcessState {
	<-p.done
	return p.state
}

// Words waits for the process to exit and returns the output lines that explain why.
func (p *Process) Words() Words {
	<-p.done
	w := lastWords(p.output.tail)
	if status, ok := p.state.Sys().(syscall.WaitStatus); ok && status.Signaled() && w.Panic == "" {
		if name, crashed := crashSignals[status.Signal()]; crashed {
			w.Panic = name + ": " + status.Signal().String()
		}
	}
	return w
}
