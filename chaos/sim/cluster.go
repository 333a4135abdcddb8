package sim

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/knobs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// cluster is a running simulation.
type cluster struct {
	plan      *plan.Plan
	opts      Options
	seams     *Seams
	dir       string
	startTime time.Time     // start of the run, in virtual time
	clockLead time.Duration // see Result.Ahead
	real      realClock

	net           *ground.Network
	canisterTrace tracer
	members       members
	faults        *injector
	rec           *history.Recorder
	suite         *check.Suite
	work          *sender.Work
	rng           *lockedRand
	heavy         *heavyMethods
	moments       moments
	heartbeat     heartbeat
	log           *appliedLog
	// operatorModule is the module of the operator's canister, if the run has one (operator.go).
	operatorModule []byte

	// The checks. Each has its own state, and reports to the suite through the history or as a check.Replay.
	steps      *stepcheck.Suite
	accounts   *accountAudit // nil for a user's workload
	properties propertyWatch
	memory     memoryAudit
	replayer   *replayer
	explainer  *explainer

	shutdown chan struct{} // closed when all replicas must stop
	failed   chan struct{} // closed when something is wrong: the run ends early
	calm     chan struct{} // closed when faults and clients must stop: see Turn
	halted   atomic.Bool   // the run was stopped at its branch point; see Turn
	end      func()        // concludes the run at once
	reapers  sync.WaitGroup
	ended    atomic.Bool
	// mutedAt is the time at which provokeDivergence began, or nil.
	mutedAt atomic.Pointer[time.Duration]
	// electionSigns wakes the readers (readers.go). It has room for one signal.
	electionSigns chan struct{}
	// streams counts the checkpoints that were read to be sent.
	streams atomic.Uint64

	failOnce, calmOnce sync.Once

	mu          sync.Mutex
	err         error
	startErr    error // the latest
	engines     map[string]*canister.Engine
	checkpoints map[checkpointKey]checkpointState
	leader      int
	leaderTerm  uint64
	faultsBegun uint64
}

func newCluster(p *plan.Plan, o Options) (*cluster, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c := &cluster{
		plan: p, opts: o, seams: cmp.Or(o.Seams, &Seams{}),
		startTime: time.Now(), real: startRealClock(),
		shutdown: make(chan struct{}), failed: make(chan struct{}), calm: make(chan struct{}),
		electionSigns: make(chan struct{}, 1),
		engines:       map[string]*canister.Engine{},
		checkpoints:   map[checkpointKey]checkpointState{},
		log:           newAppliedLog(),
		rng:           newLockedRand(p.Seed, 0x73696d),
	}
	c.faults = newInjector(c)
	c.heartbeat.to = o.heartbeats
	c.moments.occurred = make(chan occurrence, plan.MaxReplicas)
	c.canisterTrace.start, c.canisterTrace.to = c.startTime, o.Canisters

	if err := p.Validate(); err != nil {
		return nil, err
	}
	if err := errors.Join(p.Supports(plan.Sim), knobs.Validate(p)); err != nil {
		return nil, err
	}

	var err error
	if c.dir, err = os.MkdirTemp(o.Dir, "lockstep-sim-"); err != nil {
		return nil, err
	}
	if o.test != nil {
		c.work = &sender.Work{Spec: p.Workload, Modules: o.Load.Modules}
	} else if c.work, err = newWork(p.Workload, o.Load); err != nil {
		return nil, err
	}
	if err := c.work.OpenCorpus(o.Load, &corpusClock{c: c}); err != nil {
		return nil, err
	}

	c.net = newNetwork(p.Seed, 2*time.Second, &ground.Watchdog{})
	c.net.Told = incidentListener{&tracer{start: c.startTime, to: o.Messages}, c}
	for i := range p.Replicas {
		c.members = append(c.members, newMember(c, i+1, p.Replicas[i]))
	}

	c.addChecks()
	if err := c.openRecorder(); err != nil {
		return nil, err
	}
	return c, c.importState()
}

// addChecks creates the checks, each with the parts of the cluster that it needs. The properties follow in run.
func (c *cluster) addChecks() {
	c.steps = c.newStepChecks()
	if c.opts.Load == nil {
		c.accounts = newAccountAudit(c, c.work.Modules)
	}
	c.replayer = c.newReplayer()
	c.explainer = &explainer{dir: c.dir, modules: c.opts.Modules, log: c.log, members: c.members,
		replayer: c.replayer, memory: &c.memory}
}

// headerOf returns the history header for runs of a plan with the given load.
func headerOf(p *plan.Plan, load *workload.Load) history.Header {
	budget := p.Budget()
	return history.Header{Replicas: len(p.Replicas), Seed: p.Seed, Plan: history.DigestOf([]byte(p.String())), Layer: "sim",
		Canisters: load.Canisters(), Parameters: workload.HeaderParameters(load), GoMethods: workload.HeaderGoMethods(load),
		MayStall: budget.MayStall, MayLose: budget.MayLose, Excused: budget.Excused}
}

func (c *cluster) openRecorder() error {
	h := headerOf(c.plan, c.opts.Load)
	h.Program, h.Rerun, h.Shrink = c.opts.Program, c.opts.Rerun, c.opts.Shrink
	var traps *sender.TrapWatch
	if t := c.opts.test; t != nil {
		h.Test, h.Model = t.Name, t.Model
	} else { // a Go test judges the traps of its calls itself
		traps = sender.NewTrapWatch(c.opts.Load)
	}

	c.suite = check.New(check.Config{Header: h, Faults: len(c.plan.Faults), Without: c.seams.Without,
		Replays: c.replayer.replays(c.knowsAnswers())})

	var err error
	c.rec, err = history.NewRecorder(history.RecorderConfig{Header: h, Out: c.opts.History, Faults: c.opts.Faults,
		Keep: c.opts.Keep, Unbuffered: true, Observe: c.checkEvent, Judge: traps.Judge})
	return err
}

// checkEvent shows a recorded event to the checkers, and ends the run at the first violation.
func (c *cluster) checkEvent(e *history.Event) {
	if v := c.suite.Observe(e); v != nil {
		c.explainer.startCapture(v)
		c.stopEarly()
	}
}

// record adds an event with the current time. The checkers see it before record returns.
func (c *cluster) record(e history.Event) {
	if c.ended.Load() {
		return
	}

	e.At = time.Since(c.startTime)
	c.heartbeat.tick(e.At)
	if !c.unmuted(&e) {
		return
	}
	if falsify := c.seams.Event; falsify != nil {
		other := e // only a planted recorder costs an allocation
		if !falsify(&other) {
			return
		}
		e = other
	}

	c.rec.Add(e)
	if isIncident(e.Kind) {
		writeIncident(c.opts.incidents, e)
	}
}

// fail ends the run because the harness failed.
func (c *cluster) fail(err error) {
	c.mu.Lock()
	c.err = errors.Join(c.err, err)
	c.mu.Unlock()
	c.stopEarly()
}

// stopEarly stops the faults and the clients, and cuts all waits of the main loop short.
func (c *cluster) stopEarly() {
	c.failOnce.Do(func() { close(c.failed) })
	c.calmOnce.Do(func() { close(c.calm) })
}

// hasFailed reports whether a violation or a failure of the harness has ended the run.
func (c *cluster) hasFailed() bool { return isClosed(c.failed) }

// sleep waits for d of virtual time. It returns false at once if the run fails.
func (c *cluster) sleep(d time.Duration) bool { return ground.Sleep(d, c.failed) }

func (c *cluster) electionTimeout() time.Duration {
	if e := c.plan.Cluster.Election; e > 0 {
		return e
	}
	return time.Second
}

// observeLeader records that a replica leads the given term, unless a leader of that or a later term is known.
func (c *cluster) observeLeader(replica int, term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term > c.leaderTerm {
		c.leader, c.leaderTerm = replica, term
	}
}

// currentLeader returns the number of the current leader, or 0. It prefers the leader of the newest term seen in
// messages. If that replica has stepped down, or none was seen, it returns any replica whose Raft state is leader.
// Failing that, it returns the last leader seen, if that replica is still running.
func (c *cluster) currentLeader() int {
	c.mu.Lock()
	leader := c.leader
	c.mu.Unlock()
	if leader == 0 || c.members[leader-1].current() == nil {
		leader = 0
	} else if c.members[leader-1].isLeader() {
		return leader
	}
	for _, m := range c.members {
		if m.isLeader() {
			return m.number
		}
	}
	return leader
}
