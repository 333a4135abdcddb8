package real

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/child"
	"github.com/lockstep-raft/lockstep/chaos/internal/proxy"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/node"
)

// processControl acts on a replica's process for the faults that stop or suspend it. A run's member starts its own
// processes; those of a Live cluster belong to a supervisor. The caller holds member.mu.
type processControl interface {
	alive() bool
	startLocked() error
	stopLocked(fault int, gently bool)
	signalLocked(syscall.Signal)
}

// member is one replica of a run: its directory, its ports and its current process.
type member struct {
	run    *run
	number int
	dir    string
	log    string
	raft   *node.Reservation
	http   *node.Reservation

	control processControl

	// mu guards the fields below; it is held while the process is started or ended.
	mu        sync.Mutex
	options   plan.Options
	proc      *incarnation
	drained   chan struct{} // closed when the process has ended and all its events are recorded
	stopping  atomic.Bool   // the process is being stopped on purpose
	suspended atomic.Bool   // set while paused is above 0; readable without mu
	// down and paused count the faults that keep the replica stopped or suspended. diskFaults counts its active disk
	// faults. restartOnExit is set once a fault has hit its disk: the replica may then exit by itself, and is
	// restarted.
	down, paused, diskFaults int
	restartOnExit            bool
	crashFault               atomic.Int32 // number of the active crash-in fault, or 0
	// corruptLog and corruptCheckpoint record whether a fault has corrupted the replica's log or one of its
	// checkpoints. Both are cleared when its folder is wiped.
	corruptLog, corruptCheckpoint atomic.Bool
	corruption                    corruption
	// corruptPage is set with corruptCheckpoint if the replica has changed a file in place. Any of its checkpoints may
	// share that file, whose digest is not in corruption.files.
	corruptPage atomic.Bool
	// attempt is closed when the process answers the pending command corrupt-page, or is nil.
	attempt atomic.Pointer[chan struct{}]
	// absent is set from just before a membership fault removes the replica's vote until the replica is a voter again.
	// wasRemoved is set once absent has been set, and stays set.
	absent, wasRemoved atomic.Bool

	power power
}

func newMember(r *run, number int) (*member, error) {
	m := &member{run: r, number: number, dir: filepath.Join(r.data, replicahooks.ReplicaName(number)), log: r.report.LogPath(number),
		options: r.plan.Replicas[number-1]}
	m.control = m
	var err error
	if m.raft, err = node.Reserve(); err != nil {
		return nil, err
	}
	m.http, err = node.Reserve()
	return m, err
}

// config returns the process's configuration as JSON.
func (m *member) config() ([]byte, error) {
	r := m.run
	c := replicahooks.ReplicaConfig{Number: m.number, Replicas: len(r.members), Cluster: r.cluster, Dir: m.dir, Options: m.options,
		Election: r.plan.Cluster.Election, Timeout: peerTimeout, ModuleCache: r.ModuleCache,
		AllowOutcalls: r.AllowOutcalls, OutcallFile: r.answersFile(), Certs: r.certs(), Proxies: map[string]string{}}
	c.Periodic = r.Command != nil // the run's own clients call periodic methods like any other
	if r.Command != nil || r.work != nil && r.work.Upgrades() {
		c.RequestTimeout = commandRequestTimeout
	}
	if r.work.UpgradesGo() {
		c.WatchUpgrades = true
		c.Private = r.Load.Start() != nil
	}

	// A false property of a Go program is explained from its rounds.
	isJudgedGo := func(m workload.Module) bool { return m.IsGoPackage() && m.Properties.Len() > 0 }
	if r.Load != nil && slices.ContainsFunc(r.Load.Modules, isJudgedGo) {
		c.Rounds = filepath.Join(r.data, story.RoundsFolder)
	}
	for _, other := range r.members {
		c.Peers = append(c.Peers, other.peer())
		if other != m {
			c.Proxies[other.raft.Addr] = r.net.Address(proxy.Pair{From: m.number, To: other.number})
		}
	}
	return json.Marshal(c)
}

// peer returns the replica's name and addresses.
func (m *member) peer() node.Peer {
	return node.Peer{ID: replicahooks.ReplicaName(m.number), Raft: m.raft.Addr, HTTP: m.http.Addr}
}

// start starts the process.
func (m *member) start() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.startLocked()
}

func (m *member) startLocked() error {
	if m.alive() {
		return nil
	}
	if err := m.reapLocked(); err != nil {
		return err
	}
	if err := m.powerOnLocked(); err != nil {
		return err
	}
	config, err := m.config()
	if err != nil {
		return err
	}
	r := m.run
	p, err := startIncarnation(child.Config{Program: r.Program, Args: append(append([]string(nil), r.Args...), string(config)), Log: m.log})
	if err != nil {
		return err
	}
	m.proc, m.drained = p, make(chan struct{})
	m.stopping.Store(false)
	read := m.drained
	r.readers.Go(func() {
		m.readEvents(p, read)
		m.handleExit(p)
	})
	return nil
}

// alive reports whether a process runs.
func (m *member) alive() bool { return m.proc != nil && m.proc.Running() }

// reapLocked waits until all events of the exited process are recorded, closes their pipe and clears m.proc.
func (m *member) reapLocked() error {
	if m.proc == nil {
		return nil
	}
	<-m.drained
	m.proc.events.Close()
	m.proc = nil
	return nil
}

// holdDown stops the process, unless another fault already holds it, and keeps it down until release. It reports
// whether it stopped a process. gently requests a graceful stop.
func (m *member) holdDown(fault int, gently bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down++; m.down > 1 || !m.control.alive() {
		return false
	}
	m.control.stopLocked(fault, gently)
	return true
}

// defaultStopTimeout is how long a replica may take to stop gracefully before it is killed. A hung disk can block a
// graceful stop, and other faults on the same replica have to wait meanwhile.
const defaultStopTimeout = 1500 * time.Millisecond

func (m *member) stopLocked(fault int, gently bool) {
	if m.proc == nil {
		return
	}
	m.stopping.Store(true)
	e := history.Event{Kind: history.Crashed, Fault: uint32(fault), Text: "killed"}
	if gently {
		e = history.Event{Kind: history.Stopped, Text: "asked to"}
		m.proc.Input.Close()
		m.signalLocked(syscall.SIGCONT) // a suspended process could not stop; supervisors do the same
		select {
		case <-m.proc.Done():
		case <-time.After(m.run.stopTimeout):
			e.Text = "asked to, and killed after " + m.run.stopTimeout.String()
		}
	}
	m.signalLocked(syscall.SIGKILL)
	_ = m.reapLocked()
	e.Node = uint8(m.number)
	m.run.record(e)
}

// release starts the process again if no other fault holds it down.
func (m *member) release() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down--; m.down > 0 {
		return nil
	}
	return m.control.startLocked()
}

// restartIfExited restarts an exited process if a fault has hit the replica's disk and no fault holds the replica down.
func (m *member) restartIfExited() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down > 0 || !m.restartOnExit || m.alive() {
		return nil
	}
	return m.startLocked()
}

// handleExit is called after process p has exited. It restarts the replica if p was hit by a disk fault that has
// already ended, since such a process may exit a little later. While the fault is still active, the restart is left to
// clearDiskFault.
func (m *member) handleExit(p *incarnation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.proc != p || !p.diskFaulted || m.stopping.Load() || m.down > 0 || m.diskFaults > 0 {
		return
	}
	if err := m.startLocked(); err != nil {
		m.run.record(history.Event{Kind: history.Note, Node: uint8(m.number), Text: err.Error()})
	}
}

// injectDiskFault sends the process the command for a disk fault. crashing is the fault's number if it makes the
// process kill itself, and 0 otherwise.
func (m *member) injectDiskFault(fault, crashing int, command string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.diskFaults++
	m.restartOnExit = true
	m.crashFault.Store(int32(crashing))
	if m.alive() {
		m.proc.diskFaulted = true
		m.proc.command("%d %s", fault, command)
	}
}

// clearDiskFault ends a disk fault, and restarts the process if it has exited and no other fault holds it down.
func (m *member) clearDiskFault(fault int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.diskFaults--
	m.crashFault.Store(0)
	if m.alive() {
		m.proc.command("%d end", fault)
		return nil
	}
	if m.down > 0 {
		return nil
	}
	return m.startLocked()
}

// pause suspends the process and reports whether it did. resume resumes it.
func (m *member) pause() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspended.Store(true)
	if m.paused++; m.paused > 1 || !m.control.alive() {
		return false
	}
	m.control.signalLocked(syscall.SIGSTOP)
	return true
}

func (m *member) resume() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.paused--
	m.suspended.Store(m.paused > 0)
	if m.paused == 0 && m.control.alive() {
		m.control.signalLocked(syscall.SIGCONT)
	}
}

// command sends a command line to the process, if it is running.
func (m *member) command(format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.alive() {
		m.proc.command(format, args...)
	}
}

// allowRestart records that a fault has corrupted the replica's files, so that its process is restarted if it exits by
// itself.
func (m *member) allowRestart() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.restartOnExit = true
}

// close kills the process and releases the ports, without recording an event.
func (m *member) close() {
	m.mu.Lock()
	m.stopping.Store(true)
	if m.proc != nil {
		m.signalLocked(syscall.SIGKILL)
		_ = m.reapLocked()
	}
	m.mu.Unlock()
	for _, r := range []*node.Reservation{m.raft, m.http} {
		if r != nil {
			r.Close()
		}
	}
}

// readEvents records a process's events until it exits, and the reason if the exit was unexpected.
func (m *member) readEvents(p *incarnation, read chan<- struct{}) {
	defer close(read)
	s := history.NewScanner(p.events, replicahooks.ReplicaName(m.number), 0)
	for s.Next() {
		m.power.acks.observe(s.Event())
		m.run.handleEvent(m, *s.Event())
	}
	err := s.Err()
	<-p.Done()
	if err != nil && !errors.Is(err, os.ErrClosed) {
		m.run.record(history.Event{Kind: history.Note, Node: uint8(m.number), Text: err.Error()})
	}
	m.recordExit(p)
}

// recordExit records the event that explains an unexpected exit of process p. It must not lock m.mu, because a
// goroutine that holds m.mu may be waiting for this process's events.
func (m *member) recordExit(p *incarnation) {
	if m.stopping.Load() {
		return
	}
	e := history.Event{Node: uint8(m.number), Kind: history.Stopped, Text: p.State().String()}
	words, code := p.Words(), p.State().ExitCode()
	switch {
	case code == -1 && m.crashFault.Load() != 0:
		e.Kind, e.Fault, e.Text = history.Crashed, uint32(m.crashFault.Load()), "killed itself at the step"
		m.cutPower(int(e.Fault))
	case words.Panic != "":
		e.Kind, e.Text = history.Panicked, words.Panic
	case code == replicahooks.ExitDiverged, code == replicahooks.ExitFailed && words.Error == "":
		return // the process has reported it
	case words.Error != "":
		e.Text = words.Error
	}
	m.run.record(e)
}

// signalLocked sends a signal to the process, which may have just exited.
func (m *member) signalLocked(s syscall.Signal) {
	if err := m.proc.Signal(s); err != nil {
		m.run.record(history.Event{Kind: history.Note, Node: uint8(m.number), Text: err.Error()})
	}
}

// String names the replica.
func (m *member) String() string { return fmt.Sprintf("replica %d", m.number) }
