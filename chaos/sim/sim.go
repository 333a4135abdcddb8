package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/loadinfo"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/appproperty/propertymonitor"
	"github.com/lockstep-raft/lockstep/internal/chaosrun/knobs"
)

// Options configures how a plan is run. It cannot override the plan.
type Options struct {
	// Dir is where the run creates a temporary directory for the replicas' files, which it removes at the end. "" means
	// the system's temporary directory.
	Dir string
	// Modules is a folder for compiled modules that runs may share; "" compiles in every run.
	Modules string
	// History and Faults, if not nil, receive events as they happen. Program, Rerun and Shrink go into the header.
	History, Faults io.Writer
	Program         string
	Rerun, Shrink   string
	// Logger receives the replicas' logs; nil drops it.
	Logger *slog.Logger
	// Messages receives a line for each message between replicas, and Canisters a line for each message that a canister
	// ran. Either may be nil.
	Messages, Canisters io.Writer
	// Load is the user's workload, or nil for the built-in workload that the plan names. The account totals of its
	// canisters are not audited (see check.Books).
	Load *workload.Load
	// Seams are where bugs are planted; nil for none.
	Seams *Seams
	// Keep makes the run hold its events in memory for Result.History.
	Keep bool

	// Turn makes the run branch or stop at a given time.
	Turn Turn

	test        *goTest   // replaces the workload's clients (gotest.go); may be nil
	prepareOnly bool      // end the run once the canisters are installed (prepare.go)
	incidents   io.Writer // receives the run's unusual events (incidents.go); may be nil
	heartbeats  io.Writer // receives a byte whenever the run makes progress (stall.go); may be nil
}

// Result is the outcome of a run.
type Result struct {
	Verdict check.Verdict
	// Causes names the known bugs that explain the verdict, as returned by Seams.Causes.
	Causes []string
	// History is nil unless Options.Keep.
	History *history.Log `json:"-"`
	// Simulated is the run's duration in virtual time, Real its duration in wall time, and CPU the CPU time that its
	// process used.
	Simulated, Real, CPU time.Duration
	// Faults counts the faults that began, Struck those that had an effect, Commits the committed rounds.
	Faults, Struck, Commits uint64
	// Ahead is how far the newest round's timestamp was ahead of the simulation's clock after the faults had ended.
	// Clock faults cause this.
	Ahead time.Duration
	// States are the replicas' saved states, if the run was stopped at its branch point (Options.Turn).
	States []State `json:",omitempty"`

	compiled uint64 // number of modules that the run compiled
}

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

// Run runs a plan. It must be called inside a testing/synctest bubble, in a dedicated process; Serve arranges both. Run
// passes the result to done, from any goroutine. The process should then exit.
func Run(ctx context.Context, p *plan.Plan, o Options, done func(Result, error)) {
	advanceClock(o.Load.Start())
	c, err := newCluster(p, o)
	if err != nil {
		done(Result{}, err)
		return
	}
	var once sync.Once
	finish := func() {
		once.Do(func() {
			r, err := c.conclude(ctx)
			done(r, err)
		})
	}
	c.net.Watch.Stuck = func(node, peer int, count uint64, what string) {
		c.record(history.Event{Kind: history.Stuck, Node: uint8(node), Peer: uint8(peer), Count: count, Text: what})
		c.record(history.Event{Kind: history.Ended})
		finish()
	}
	c.heavy = &heavyMethods{printed: map[string]bool{}, abort: func(why string) {
		c.record(history.Event{Kind: history.Note, Text: why})
		finish()
	}}
	time.AfterFunc(p.Time.Run+quietSteps*p.Time.Quiet+overtime+o.test.overtime(), func() {
		c.fail(fmt.Errorf("the run continues %v of virtual time past its end", overtime))
		finish()
	})
	c.scheduleTurn(finish)
	c.run()
	finish()
}

// overtime bounds the virtual time beyond the plan's, spent on the first election and on unanswered calls.
const overtime = 5 * time.Minute

// quietSteps is the number of steps in the quiet period (awaitProgress, audit and converge). Each may last Time.Quiet.
const quietSteps = 3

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
		Canisters: load.Canisters(), Parameters: loadinfo.Parameters(load),
		MayStall: budget.MayStall, MayLose: budget.MayLose, Excused: budget.Excused}
}

func (c *cluster) openRecorder() error {
	h := headerOf(c.plan, c.opts.Load)
	h.Program, h.Rerun, h.Shrink = c.opts.Program, c.opts.Rerun, c.opts.Shrink
	if t := c.opts.test; t != nil {
		h.Test, h.Model = t.Name, t.Model
	}
	c.suite = check.New(check.Config{Header: h, Faults: len(c.plan.Faults), Without: c.seams.Without, Replays: c.replayer.replays(c.knowsAnswers())})
	var err error
	c.rec, err = history.NewRecorder(history.RecorderConfig{Header: h, Out: c.opts.History, Faults: c.opts.Faults, Keep: c.opts.Keep, Unbuffered: true,
		Observe: func(e *history.Event) {
			if v := c.suite.Observe(e); v != nil {
				c.explainer.startCapture(v)
				c.stopEarly()
			}
		}})
	return err
}

// record adds an event with the current time.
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

// run drives the simulation from start to finish.
func (c *cluster) run() {
	for _, m := range c.members {
		m.setShouldRun(true, false)
		go m.supervise()
	}
	if !c.setUp() {
		return
	}
	if c.opts.prepareOnly {
		c.converge()
		return
	}
	c.properties = propertyWatch{monitor: propertymonitor.New(c.work.Modules, c.record), members: c.members, log: c.log}
	stopWatching := c.properties.start()
	if c.opts.test != nil {
		c.opts.test.run(c)
	} else {
		clients := c.startClients()
		c.faults.runFaults()
		c.heal()
		clients.awaitProgress()
	}
	c.clockLead = max(0, time.Until(c.log.newestTime(c.startTime)))
	stopWatching()
	c.accounts.finish(c.plan.Time.Quiet)
	if !c.hasFailed() {
		c.properties.finish(healedCluster{c})
	}
	c.converge()
	if !c.hasFailed() { // else the states are being captured as evidence
		c.memory.finish(c.members)
	}
	c.steps.FinishSyncs()
	if !c.isCalm() {
		c.provokeDivergence()
	}
	c.steps.FinishRules()
	c.record(history.Event{Kind: history.Ended})
}

// heal disarms pending crashes and starts the replicas that are down, except those that diverged.
func (c *cluster) heal() {
	for _, m := range c.members {
		m.arm(nil)
		m.setShouldRun(true, false)
	}
	c.record(history.Event{Kind: history.Healed})
}

// converge waits up to Time.Quiet until all replicas have applied the newest round.
func (c *cluster) converge() {
	deadline := time.Now().Add(c.plan.Time.Quiet)
	for time.Now().Before(deadline) && !c.converged() {
		if !c.sleep(50 * time.Millisecond) {
			return
		}
	}
	c.recordGauges()
}

// converged reports whether every replica is up and has applied the newest round.
func (c *cluster) converged() bool {
	newest := c.log.newestIndex()
	for _, m := range c.members {
		m.mu.Lock()
		behind := m.inc == nil || m.applied < newest
		m.mu.Unlock()
		if behind {
			return false
		}
	}
	return true
}

func (c *cluster) recordGauges() {
	c.record(history.Event{Kind: history.Gauge, Text: "goroutines", Count: uint64(runtime.NumGoroutine())})
	if open, err := os.ReadDir("/proc/self/fd"); err == nil {
		c.record(history.Event{Kind: history.Gauge, Text: "descriptors", Count: uint64(len(open))})
	}
	for _, m := range c.members {
		inc := m.current()
		if inc == nil {
			continue
		}
		entries := 0
		inc.disk.Look(func(m *ground.Image) { entries = len(m.Log) })
		inc.record(history.Event{Kind: history.Gauge, Text: "log-entries", Count: uint64(entries)})
		if names, err := os.ReadDir(inc.files.Tree()); err == nil {
			inc.record(history.Event{Kind: history.Gauge, Text: "checkpoints", Count: uint64(len(names))})
		}
	}
}

// conclude judges the run.
func (c *cluster) conclude(ctx context.Context) (Result, error) {
	for _, m := range c.members {
		if inc := m.current(); inc != nil {
			inc.endWrite(nil)
		}
	}
	c.ended.Store(true)
	simulated := time.Since(c.startTime)
	c.mu.Lock()
	err, begun := c.err, c.faultsBegun
	c.mu.Unlock()
	err = errors.Join(err, c.rec.Flush())
	var states []State
	if c.halted.Load() && err == nil {
		states, err = c.saveStates()
	}
	r := Result{States: states, Simulated: simulated, Commits: c.log.count(), Faults: begun, Ahead: c.clockLead, History: c.rec.Log()}
	if err != nil {
		r.Verdict = check.Failed(err)
	} else {
		r.Verdict = c.suite.Finish(ctx)
		c.explainer.awaitCapture()
		if c.halted.Load() {
			r.Verdict = c.opts.Turn.stoppedVerdict(r.Verdict)
		}
		if !c.opts.Turn.skipExplain {
			c.explainer.explain(ctx, &r.Verdict)
		}
		if c.seams.Causes != nil {
			r.Causes = c.seams.Causes(&r.Verdict)
		}
	}
	for _, f := range r.Verdict.Faults {
		if f.Struck > 0 {
			r.Struck++
		}
	}
	r.compiled = c.compiled()
	r.Real, r.CPU = c.real.elapsed()
	_ = os.RemoveAll(c.dir) // leftovers only waste space
	return r, nil
}
