package clustertest

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// A process's Context ends with a stop, and with the test's function. The process's failures still count then, unless
// that end has caused them. This file has both ends, and tells those failures apart.

const (
	// latestSignal bounds the time from the request that begins a stop to the end of the Context.
	latestSignal = 500 * time.Millisecond
	// exitTime is how long a process goes on after an orderly end, and without Raft after any.
	exitTime = time.Minute
)

// stopDuring tells the process to stop: while the request that has begun o is under way, or during the work after it.
func (c *caller) stopDuring(o outage.Outage) {
	// Shrinking moves an outage in time and to other processes, so the delay depends on neither.
	random := rand.New(seeded(c.service.run.testCase.Seed, "signal after "+o.Call))
	longest := 2 * maxLatency
	if o.For > 2*latestSignal && random.IntN(2) == 0 {
		longest = latestSignal
	}

	if ctxwait.Sleep(c.life, between(random, latency, longest)) {
		c.stop()
	}
}

// stop ends the Context of a process, and closes its port.
func (c *caller) stop() {
	if c.life.Err() == nil && !c.wasToldToStop.Swap(true) {
		c.service.run.journal.noteFault(c.label, "IS TOLD TO STOP")
		c.signal()
	}
}

func (c *caller) isStopping() bool { return c.wasToldToStop.Load() }

// noteFailure is called with the error of a request or a call, which may be nil.
func (c *caller) noteFailure(err error) {
	if c.isStopping() && errors.Is(err, context.Canceled) {
		c.wasInterrupted.Store(true)
	}
}

// quotesEnd reports whether the text of a failure has the error of an ended Context or run. That also covers code which
// has seen the end without a request of its own.
func (c *caller) quotesEnd(text string) bool {
	hasEnded := c.isDead() || c.isStopping()
	return hasEnded && (strings.Contains(text, context.Canceled.Error()) || strings.Contains(text, errRunEnded.Error()))
}

// mayFollowInterruption reports whether a failure may be due to a request that a stop or the run's end has interrupted.
func (c *caller) mayFollowInterruption(text string) bool {
	if c.isDead() {
		return c.wasInterrupted.Load() || c.handlers.Load() > 0
	}

	// A stop is as in production, where a canceled request is no reason to panic.
	return c.wasInterrupted.Load() && !strings.HasPrefix(text, panicPrefix)
}

// excuse notes a failure for which mayFollowInterruption holds.
func (c *caller) excuse(f *failure) {
	s := c.service
	s.run.journal.noteLog(c.label, "ignored, since a request was interrupted: "+f.Text)
	s.update(func() {
		if c.isDead() && s.result.Excused == nil {
			s.result.Excused = f
			s.result.ExcusedProcess = c.Name
		}
	})
}

// stopInOrder tells the named process to stop, if possible while it waits for no request. The others go on serving it.
// It returns after exitTime.
func (s *service) stopInOrder(name string) {
	var p *process
	s.update(func() { p = s.processes[strings.ToLower(name)] })
	if p == nil {
		return
	}

	for began := time.Now(); p.current.Load().requests.Load() > 0 && time.Since(began) < longestDelay; {
		time.Sleep(latency)
	}
	p.current.Load().stop()
	ctxwait.Sleep(s.run.ctx, exitTime)
}

// judgeExcused decides about a run in which a process has failed after the end had interrupted it. It repeats the case
// with a stop of that process between its requests. If the process fails there too, it returns that case and outcome.
func (ts *tester) judgeExcused(tc *testCase, o outcome) (*testCase, outcome) {
	if !o.passes() || o.Service == nil || o.Service.Excused == nil {
		return tc, o
	}

	// Another failure of the test may be due to the longer run, whose fakes may be closed. One of the program is not.
	orderly := *tc
	orderly.OrderlyEnd = o.Service.ExcusedProcess
	again := ts.runCase(context.Background(), &orderly)
	if f := again.Failure; o.Service.Excused.same(f) || (f != nil && f.isRepeated() && f.Check != checkTest) {
		return &orderly, again
	}

	if !ts.hasExcusedEnd {
		ts.hasExcusedEnd = true
		ts.logf("this is ignored, since the end of the test has interrupted a request of the process; make final "+
			"assertions in the test's function:\n%s", o.Service.Excused.Text)
	}
	return tc, o
}
