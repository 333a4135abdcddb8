package localcluster

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/child"
)

// Exit codes of a replica's process. A Go panic also exits with 2.
const (
	// ExitStopped: it was asked to stop.
	ExitStopped = 0
	// ExitDiverged: its state is not the one that the leader attests.
	ExitDiverged = 1
	// ExitFailed: a system failure (disk, mapping, engine) or a panic.
	ExitFailed = 2
	// ExitUnusable: it could not start: wrong flags, port in use, a data folder of another cluster.
	ExitUnusable = 3
)

// ProcessState is the state of a replica's process.
type ProcessState string

// The states of a process. The last four are final.
const (
	ProcessRunning    ProcessState = "running"
	ProcessRestarting ProcessState = "restarting"
	ProcessStopped    ProcessState = "stopped"
	ProcessDiverged   ProcessState = "diverged"
	ProcessFailed     ProcessState = "failed"
	ProcessUnusable   ProcessState = "unusable"
)

// ProcessStatus is a snapshot of a replica's process.
type ProcessStatus struct {
	State ProcessState `json:"state"`
	// PID is that of the running process, 0 if there is none.
	PID int `json:"pid"`
	// Starts counts how often the process was started, including the first time.
	Starts int `json:"starts"`
	// Exit describes the last exit, with its error message. It is empty before the first exit.
	Exit string `json:"exit,omitempty"`
}

// Restarts returns the number of restarts.
func (s ProcessStatus) Restarts() int { return max(0, s.Starts-1) }

// Final reports whether the process ended and will not be started again.
func (s ProcessStatus) Final() bool {
	return s.State != ProcessRunning && s.State != ProcessRestarting
}

// Back-off before a killed process is restarted.
const (
	backoffFirst = 100 * time.Millisecond
	backoffMost  = 5 * time.Second
	// backoffReset is the uptime after which the back-off is reset.
	backoffReset = 10 * time.Second
	// busyTries limits the restarts after a port conflict. The port's owner may be about to exit, for example after a
	// killed run.
	busyTries = 4
)

// portTaken reports whether a process exited because its port was in use.
func portTaken(state ProcessState, exit string) bool {
	return state == ProcessUnusable && strings.Contains(exit, syscall.EADDRINUSE.Error())
}

// processConfig says how to run one replica.
type processConfig struct {
	name string
	// program is the file to execute and argv its arguments with argv[0].
	program string
	argv    []string
	// logPath is the file to which its output is appended.
	logPath string
	log     *slog.Logger
	// record receives the replica's history events; if it is nil, the replica reports none. number identifies the
	// replica in events, counting from 1.
	record Recorder
	number int
}

// process runs one replica as an OS process, and restarts it when it is killed. Its goroutine, run, lives from
// startProcess until the process reaches a final state.
type process struct {
	processConfig
	drained  chan struct{} // closed when all events of the current process are recorded
	stopping chan struct{} // closed by stop
	done     chan struct{} // closed by run when it ends

	mu     sync.Mutex
	status ProcessStatus
	proc   *child.Process // the current OS process; nil while none is running
	asked  bool           // set when stopping is closed
	// released is not nil while Hold keeps the replica down, and Release closes it.
	released chan struct{}
	// spawned, if not nil, is closed when the next process has started.
	spawned chan struct{}
	// endedByHold is set if Hold has ended the current process, so that its exit is no failure.
	endedByHold bool
}

// startProcess starts and supervises the replica. It returns an error if the first start fails.
func startProcess(c processConfig) (*process, error) {
	p := &process{processConfig: c, stopping: make(chan struct{}), done: make(chan struct{})}
	first := make(chan error, 1)
	go p.run(first)
	if err := <-first; err != nil {
		<-p.done
		return nil, err
	}
	return p, nil
}

// run starts the process, and restarts it until it reaches a final state.
func (p *process) run(first chan<- error) {
	defer close(p.done)
	backoff, busy := backoffFirst, 0
	for {
		proc, err := p.spawn()
		if first != nil {
			first <- err
			first = nil
		}
		if err != nil {
			p.endUnstarted(err)
			return
		}
		began := time.Now()
		state, exit := p.outcome(proc)
		if p.restartsAfterHold(exit) {
			continue
		}
		if portTaken(state, exit) && busy < busyTries {
			busy++
			state = ProcessRestarting
		}
		if state != ProcessRestarting || p.isStopping() {
			p.end(p.final(state), exit)
			return
		}
		if time.Since(began) > backoffReset {
			backoff = backoffFirst
		}
		p.log.Warn("replica ended, starting it again", "node", p.name, "exit", exit, "backoff", backoff)
		p.end(ProcessRestarting, exit)
		select {
		case <-p.stopping:
			p.end(ProcessStopped, exit)
			return
		case <-time.After(backoff):
		}
		backoff = min(2*backoff, backoffMost)
	}
}

// final returns the state to record for an exit. During shutdown, any exit other than a divergence or a failure counts
// as stopped.
func (p *process) final(state ProcessState) ProcessState {
	if p.isStopping() && state != ProcessDiverged && state != ProcessFailed {
		return ProcessStopped
	}
	return state
}

// endUnstarted records that a process could not be started.
func (p *process) endUnstarted(err error) {
	if errors.Is(err, errStopping) {
		p.end(ProcessStopped, p.Status().Exit)
		return
	}
	p.log.Error("start replica", "node", p.name, "err", err)
	p.end(ProcessFailed, err.Error())
}

var errStopping = errors.New("it is being stopped")

// spawn starts and registers a process atomically, so that stop either prevents it or sees it. It first waits
// until the replica is not held.
func (p *process) spawn() (*child.Process, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.awaitReleaseLocked()
	if p.asked {
		return nil, fmt.Errorf("replica %s: %w", p.name, errStopping)
	}
	proc, err := p.launch()
	if err != nil {
		return nil, fmt.Errorf("replica %s: %w", p.name, err)
	}
	p.proc, p.endedByHold = proc, false
	if p.spawned != nil {
		close(p.spawned)
		p.spawned = nil
	}
	p.status = ProcessStatus{State: ProcessRunning, PID: proc.PID, Starts: p.status.Starts + 1, Exit: p.status.Exit}
	return proc, nil
}

// eventsFlag makes a replica write history events to file descriptor 3.
const eventsFlag = "--tell-parent"

// launch starts a process, and reads its events if there is a recorder.
func (p *process) launch() (*child.Process, error) {
	c := child.Config{Program: p.program, Args: p.argv, Log: p.logPath}
	if p.record == nil {
		return child.Start(c)
	}
	events, out, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer out.Close()
	c.Args, c.Extra = append(slices.Clone(c.Args), eventsFlag), []*os.File{out}
	proc, err := child.Start(c)
	if err != nil {
		return nil, errors.Join(err, events.Close())
	}
	drained := make(chan struct{})
	p.drained = drained
	go func() { // ends with the process
		defer close(drained)
		p.listen(events)
	}()
	return proc, nil
}

// outcome waits for a process to exit, and returns the next state and a description of the exit.
func (p *process) outcome(proc *child.Process) (ProcessState, string) {
	state, exit := judgeExit(proc)
	if p.record != nil {
		<-p.drained
		e := history.Event{Kind: history.Stopped, Node: uint8(p.number), Text: exit}
		if words := proc.Words(); words.Panic != "" {
			e.Kind, e.Text = history.Panicked, words.Panic
		}
		p.record(e)
	}
	return state, exit
}

func judgeExit(proc *child.Process) (ProcessState, string) {
	status := proc.State().Sys().(syscall.WaitStatus)
	if crash := proc.Words().Panic; status.Signaled() && crash != "" {
		return ProcessFailed, crash
	} else if status.Signaled() {
		return ProcessRestarting, fmt.Sprintf("killed by %v", status.Signal())
	}
	exit := fmt.Sprintf("exit code %d", status.ExitStatus())
	if words := proc.Words().Reason(); words != "" && status.ExitStatus() != ExitStopped {
		exit = words
	}
	switch status.ExitStatus() {
	case ExitStopped:
		return ProcessRestarting, exit
	case ExitDiverged:
		return ProcessDiverged, exit
	case ExitUnusable:
		return ProcessUnusable, exit
	}
	return ProcessFailed, exit
}

// end records the exit of a process.
func (p *process) end(state ProcessState, exit string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.proc = nil
	p.status.State, p.status.PID, p.status.Exit = state, 0, exit
}

func (p *process) isStopping() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.asked
}

// Status returns the current status.
func (p *process) Status() ProcessStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

// signal sends a signal to the process, if it is running.
func (p *process) signal(s syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.proc == nil {
		return nil
	}
	if err := p.proc.Signal(s); err != nil {
		return fmt.Errorf("replica %s: %w", p.name, err)
	}
	return nil
}

// stop sends s to the process and prevents restarts. It does not wait; p.done is closed when the process has exited.
func (p *process) stop(s syscall.Signal) error {
	p.mu.Lock()
	if !p.asked {
		p.asked = true
		close(p.stopping)
	}
	p.mu.Unlock()
	return p.signal(s)
}

// listen records the events of a process until it exits.
func (p *process) listen(events *os.File) {
	defer events.Close()
	s := history.NewScanner(events, p.name, math.MaxInt)
	for s.Next() {
		p.record(*s.Event())
	}
	if err := s.Err(); err != nil {
		p.record(history.Event{Kind: history.Note, Node: uint8(p.number),
			Text: fmt.Sprintf("cannot read the events of %s: %v", p.name, err)})
	}
}
