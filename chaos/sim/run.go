package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
)

// Run runs a plan. It must be called inside a testing/synctest bubble, in a dedicated process; Serve arranges both. Run
// passes the result to done, from any goroutine. The process should then exit.
func Run(ctx context.Context, p *plan.Plan, o Options, done func(Result, error)) {
	advanceClock(o.Load.Start())
	c, err := newCluster(p, o)
	if err != nil {
		done(Result{}, err)
		return
	}

	// c.run may never return, so each way to end a run concludes it on its own goroutine. The first one counts.
	var once sync.Once
	finish := func() {
		once.Do(func() { done(c.conclude(ctx)) })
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
	limit := p.Time.Run + quietSteps*p.Time.Quiet + overtime + o.test.overtime()
	time.AfterFunc(limit, func() {
		c.fail(fmt.Errorf("the run continues %v of virtual time past its end", overtime))
		finish()
	})
	c.scheduleTurn(finish)

	c.run()
	finish()

	if o.test != nil {
		c.shutDown()
	}
}

// shutdownTime is the virtual time in which the goroutines of a cluster end. It outlasts the timeouts of its calls.
const shutdownTime = 15 * time.Second

// shutDown ends the goroutines of a concluded run, since a Go test may check that none is left. It does not wait for
// any of them, so that one which hangs cannot keep virtual time running.
func (c *cluster) shutDown() {
	c.stopEarly()
	for _, m := range c.members {
		m.setShouldRun(false, true)
		if inc := m.current(); inc != nil {
			inc.powerOff() // its files are gone
			go inc.reap()
		}
	}
	close(c.shutdown)
	time.Sleep(shutdownTime)
}

// overtime bounds the virtual time beyond the plan's, spent on the first election and on unanswered calls.
const overtime = 5 * time.Minute

// quietSteps is the number of steps in the quiet period (awaitProgress, accountAudit.finish and converge). Each may
// last Time.Quiet.
const quietSteps = 3

// run drives the simulation from start to finish. A violation does not return from it: it closes c.failed, which cuts
// the remaining waits short.
func (c *cluster) run() {
	for _, m := range c.members {
		m.setShouldRun(true, false)
		go m.supervise()
	}
	if !c.setUp() {
		return
	}
	if c.cacheMisses() > 0 && c.opts.stopIfCold {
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

	// The final checks move the replicas' clocks forward, so the lead that the faults have caused is taken first.
	c.clockLead = max(0, time.Until(c.log.newestTime(c.startTime)))
	stopWatching()

	c.runFinalChecks()
	c.record(history.Event{Kind: history.Ended})
}

// runFinalChecks runs the checks that need a healed cluster without clients.
func (c *cluster) runFinalChecks() {
	// These two may commit more rounds, so they come before the replicas converge.
	c.accounts.finish(c.plan.Time.Quiet)
	if !c.hasFailed() {
		c.properties.finish(healedCluster{c})
	}

	c.converge()
	if !c.hasFailed() { // else the states are being captured as evidence
		c.memory.finish(c.members)
	}

	// provokeDivergence stops a replica for good, and from then on the history takes only the result of the rules.
	c.steps.FinishSyncs()
	if !c.isCalm() {
		c.provokeDivergence()
	}
	c.steps.FinishRules()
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

// conclude ends the recording, judges the run and removes its files. The replicas may still be running.
func (c *cluster) conclude(ctx context.Context) (Result, error) {
	// A write that still hangs is an incident, so this comes before the recording ends.
	for _, m := range c.members {
		if inc := m.current(); inc != nil {
			inc.endWrite(nil)
		}
	}
	c.ended.Store(true)

	r := Result{Simulated: time.Since(c.startTime), Commits: c.log.count(), Ahead: c.clockLead}
	c.mu.Lock()
	err := c.err
	r.Faults = c.faultsBegun
	c.mu.Unlock()

	err = errors.Join(err, c.rec.Flush())
	if c.halted.Load() && err == nil {
		r.States, err = c.saveStates()
	}
	r.History = c.rec.Log()

	if err != nil {
		r.Verdict = check.Failed(err)
	} else {
		r.Verdict, r.Causes = c.judge(ctx)
		r.Log = c.logOfFalseProperty(&r.Verdict)
	}
	for _, f := range r.Verdict.Faults {
		if f.Struck > 0 {
			r.Struck++
		}
	}

	r.cacheMisses = c.cacheMisses()
	r.Real, r.CPU = c.real.elapsed()
	_ = os.RemoveAll(c.dir) // leftovers only waste space
	return r, nil
}

// judge returns the verdict of a run whose harness has not failed, and the known bugs that explain it.
func (c *cluster) judge(ctx context.Context) (v check.Verdict, causes []string) {
	v = c.suite.Finish(ctx) // runs the replayer
	c.explainer.awaitCapture()
	if c.halted.Load() {
		v = c.opts.Turn.stoppedVerdict(v)
	}

	if !c.opts.Turn.skipExplain {
		c.explainer.explain(ctx, &v)
	}
	if c.seams.Causes != nil {
		causes = c.seams.Causes(&v)
	}
	return v, causes
}
