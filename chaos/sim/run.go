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
	"github.com/lockstep-raft/lockstep/internal/appproperty/propertymonitor"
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
