package sim

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/crashfs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// process is a running replica: a *node.Node, or bare raft.
type process interface {
	Submit(ctx context.Context, m fsm.Message) (node.Answer, error)
	Query(ctx context.Context, q fsm.Query) (node.Answer, error)
	QueryStale(q fsm.Query) (node.Answer, error)
	Raft() *raft.Raft
	Done() <-chan struct{}
	Err() error
	Stop() error
}

// incarnation is one run of a replica, from power on to power off. It implements node.Ground.
type incarnation struct {
	m       *member
	options plan.Options
	disk    *ground.Disk
	files   *crashfs.FS
	// dead is closed and ctx ends when the power is off. quit is closed to request a graceful stop.
	dead, quit chan struct{}
	ctx        context.Context
	off        context.CancelFunc
	// running is closed when start has returned; process is nil if it failed. ended is closed when the process has been stopped.
	running, ended chan struct{}
	process        process
	ending         atomic.Bool
	// led is the term in which the replica was leader, or 0. It is cleared when a leader of a later term contacts the
	// replica.
	led atomic.Uint64
	// observed is the Raft instance that watchStepDown observes. aboveFollower is set while the newest recorded role is
	// candidate or leader.
	observed      atomic.Pointer[raft.Raft]
	aboveFollower atomic.Bool

	// recording is held for reading while an event is recorded, for writing while the incarnation ends.
	recording sync.RWMutex
	gone      bool

	mu          sync.Mutex
	transport   *handshaker
	writing     logWrite
	began       bool               // Started has been recorded since the last Open
	base        *raft.SnapshotMeta // the checkpoint restored at the last Open
	received    map[string]bool    // checkpoints that came from a leader, by ID
	followed    uint64             // the newest term whose leader it has acknowledged since Open
	sender      int                // the sender of the newest received checkpoint
	stop        func(error)
	store       node.Checkpoints
	quarantined chan struct{}   // signaled when a checkpoint is quarantined (node.Parts.Damaged)
	plain       *snapshot.Store // the checkpoint store, without its wrappers
	machine     Machine         // the state machine, without its wrappers
}

// ready reports whether the replica has started.
func (l *incarnation) ready() bool {
	select {
	case <-l.running:
		return l.process != nil
	default:
		return false
	}
}

func newIncarnation(m *member) (*incarnation, error) {
	l := &incarnation{m: m, options: m.options, dead: make(chan struct{}), quit: make(chan struct{}),
		running: make(chan struct{}),
		ended:   make(chan struct{})}
	l.ctx, l.off = context.WithCancel(context.Background())
	var err error
	if l.disk, l.files, err = m.device.plug(&m.faults, &m.gate, l.dead); err != nil {
		return nil, err
	}
	l.disk.Reached, l.files.Reached = func(s ground.Step, parts int) { l.reached(plan.Mode(s), parts) }, l.reached
	return l, nil
}

// record adds an event of this replica, unless its power is off.
func (l *incarnation) record(e history.Event) {
	l.recording.RLock()
	defer l.recording.RUnlock()
	if l.gone {
		return
	}
	e.Node = uint8(l.m.number)
	l.m.c.record(e)
}

// reached is called at each step at which a crash can be injected, and crashes the replica if a CrashIn fault is
// waiting for that step. parts is the number of items that the step wrote.
func (l *incarnation) reached(step plan.Mode, parts int) {
	if power, fault, ok := l.m.armedFor(l, step, parts); ok {
		l.m.crash(l, power, fault)
	}
}

// Open implements node.Ground.
func (l *incarnation) Open(stop func(error)) (*node.Parts, error) {
	c, s := l.m.c, l.m.c.seams
	l.mu.Lock()
	l.began, l.base, l.received, l.stop, l.followed = false, nil, map[string]bool{}, stop, 0
	l.mu.Unlock()
	p := &node.Parts{Marker: l.m.marker(), Now: l.m.now, Chance: c.identity, Logs: raftguard.CheckedLog(l.disk), Stable: raftguard.StrictStable(l.disk), Close: func() error { return nil }}
	if s.Bare { // raft's own stores check nothing
		p.Logs, p.Stable = bareLog{l.disk}, bareStable{l.disk, l}
	}
	if s.Logs != nil {
		p.Logs = s.Logs(l.m.number, p.Logs)
	}
	p.Logs = &watchedLog{under: p.Logs, inc: l}
	if s.Stable != nil {
		p.Stable = s.Stable(l.m.number, p.Stable)
	}
	var tracking memstore.Tracking = memstore.Tracker(l.options.Tracker)
	if s.Tracking != nil {
		tracking = s.Tracking(l.m.number, tracking)
	}
	machine, err := c.newMachine(l.m.number, l.options.Opt, fsm.Config{Tracker: tracking, Workers: l.options.Workers,
		OnHeavy:   c.heavy.add,
		RootsKept: rootsKept, StatesKept: statesKept, ProveRestored: true, OnStop: stop, CanisterLog: func(id fsm.CanisterID, text string) {
			c.opts.Logger.Debug(text, "node", string(ground.ServerID(l.m.number)), "canister", uint64(id))
		}})
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	l.machine = machine
	l.quarantined = make(chan struct{}, 1)
	p.Damaged = l.quarantined
	l.mu.Unlock()
	if p.Checkpoints, err = l.openCheckpoints(); err != nil {
		return nil, fmt.Errorf("%w", joinErrors(err, machine.Close()))
	}
	l.mu.Lock()
	l.store = p.Checkpoints
	l.mu.Unlock()
	p.Machine = machine
	p.Outcalls, _ = machine.(*fsm.Machine)
	if s.Machine != nil {
		p.Machine = s.Machine(l.m.number, p.Machine)
	}
	p.Machine = &watchedMachine{Machine: p.Machine, inc: l}
	p.Network = l.openNetwork()
	p.Greeter = l.transport.forPlan(l.m.c.plan)
	return p, nil
}

// rootsKept is the number of recent rounds whose roots a replica keeps, to compare them with the leader's attestations.
const rootsKept = 4096

func (l *incarnation) openCheckpoints() (node.Checkpoints, error) {
	s := l.m.c.seams
	config := snapshot.Config{Dir: l.files.Tree(), Keep: l.options.Kept, Hashing: fsm.Hashing(), VerifyOnOpen: snapshot.VerifyOnUse,
		FS: l.files, OnDamage: l.corrupted}
	if s.Files != nil {
		config.FS = s.Files(l.m.number, config.FS)
	}
	open := node.OpenCheckpoints
	if s.Bare { // raft's own store reads all of a checkpoint when it opens it
		open, config.VerifyOnOpen = snapshot.OpenStore, snapshot.VerifyPages
	}
	store, err := open(config)
	if err != nil {
		_, id, _ := strings.Cut(err.Error(), "verify checkpoint ")
		l.refused(checkpointIndex(id), err)
		return nil, err
	}
	l.mu.Lock()
	l.plain = store
	l.mu.Unlock()
	var checkpoints node.Checkpoints = store
	if s.Checkpoints != nil {
		checkpoints = s.Checkpoints(l.m.number, checkpoints)
	}
	return &watchedCheckpoints{Checkpoints: checkpoints, inc: l}, nil
}

func (l *incarnation) openNetwork() node.Network {
	t := newHandshaker(l.m.c.net, l.m.number, &l.m.gate, l)
	l.mu.Lock()
	l.transport = t
	l.mu.Unlock()
	l.recording.RLock()
	defer l.recording.RUnlock()
	if l.gone {
		_ = t.Close()
	} else {
		t.Net.Attach(t.Transport)
	}
	if s := l.m.c.seams; s.Network != nil {
		return s.Network(l.m.number, t)
	}
	return t
}

// FindEvidence implements node.Ground. It finds nothing, since a diverged simulated replica is never restarted.
func (l *incarnation) FindEvidence() (*node.KnownDivergenceError, error) { return nil, nil }

// KeepEvidence implements node.Ground.
func (l *incarnation) KeepEvidence(e *node.Evidence) (string, error) {
	l.m.device.evidence = e
	return "the device", nil
}

// SetAside quarantines the replica's log and checkpoints, on behalf of node.Node. The simulation deletes them
// atomically and keeps only the term, so it does not test an interrupted quarantine.
func (l *incarnation) SetAside() (string, error) {
	stable := raftguard.StrictStable(l.disk)
	term := raftguard.KnownTerm(stable)
	if err := l.clearDevice(); err != nil {
		return "", err
	}
	return "the device", raftguard.RestoreTerm(stable, term)
}

// clearDevice removes the log and the checkpoints, and marks the replica as joining.
func (l *incarnation) clearDevice() error {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	if l.m.inc != l {
		return ground.ErrDead
	}
	if err := l.files.Clear(); err != nil {
		return err
	}
	l.disk.Clear()
	if l.m.device.corruptedLog {
		l.m.faults.mark(history.MarkLogBad)
	}
	l.m.device.joining, l.m.device.strictly, l.m.device.corruptedLog = true, true, false
	l.m.c.record(history.Event{Kind: history.Note, Node: uint8(l.m.number),
		Text: "log and checkpoints cannot be used and are quarantined"})
	return nil
}

// start starts the replica's node, or plain raft if Seams.Bare is set, and closes l.running when done. A panic during
// the start is recorded and returned as an error.
func (l *incarnation) start() (err error) {
	defer close(l.running)
	defer func() {
		if r := recover(); r != nil {
			l.record(history.Event{Kind: history.Panicked, Text: fmt.Sprint(r)})
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	if l.m.c.seams.Bare {
		b, err := startBare(l)
		if err == nil {
			l.process = b
		}
		return err
	}
	n, err := node.StartOn(l.m.config(), l)
	if err != nil {
		return err
	}
	l.process = n
	l.starts()
	return nil
}

// powerOff ends the incarnation at once: it records, sends and writes nothing more.
func (l *incarnation) powerOff() {
	l.recording.Lock()
	defer l.recording.Unlock()
	if l.gone {
		return
	}
	l.gone = true
	close(l.dead)
	l.off()
	l.mu.Lock()
	t := l.transport
	l.mu.Unlock()
	if t != nil {
		_ = t.Close() // always nil
	}
}

// bury waits until the goroutines of a crashed incarnation have ended and its memory is free.
func (l *incarnation) bury() {
	<-l.running
	if l.process != nil {
		l.end()
	}
}

// end stops the replica and waits until it has stopped. Only the first caller calls Stop. The others wait on a channel,
// because blocking on Stop's mutex would keep virtual time from advancing.
func (l *incarnation) end() {
	if l.ending.CompareAndSwap(false, true) {
		_ = l.process.Stop() // the log shows whether the stop was clean
		close(l.ended)
	}
	<-l.ended
}

// starts records the replica's history.Started event, at most once each time that its stores are opened.
func (l *incarnation) starts() {
	l.mu.Lock()
	if l.began {
		l.mu.Unlock()
		return
	}
	l.began = true
	base := l.base
	l.mu.Unlock()
	e := history.Event{Kind: history.Started, Text: optionsText(l.options)}
	l.disk.Look(func(m *ground.Image) {
		if len(m.Log) > 0 {
			e.To = m.Last()
		}
	})
	if base != nil {
		e.Index, e.Term = base.Index, base.Term
	}
	l.m.c.startedWith(l, &e)
	l.record(e)
}

func (c *cluster) startedWith(l *incarnation, e *history.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.base != nil {
		state := c.checkpointState(l.m.number, l.base.Index)
		e.Round, e.Root = state.round, state.root
	}
}

// now returns the replica's wall clock.
func (m *member) now() time.Time { return time.Now().Add(m.skewNow()) }
