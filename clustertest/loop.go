package clustertest

import (
	"hash/fnv"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// Now and then a client is idle for up to longestIdle, so that leases and timers expire.
const idleEvery, longestIdle = 6 * time.Second, 3 * time.Second

// step is one iteration of Client.Loop. Its seed decides the client's choices and the fate of its calls, so it does the
// same when other steps are removed.
type step struct {
	// Loop names the client, and which of its loops this is.
	Loop string `json:"loop"`
	// At is the earliest start, from the beginning of the loop, on the loopClock.
	At   time.Duration `json:"at_ns"`
	Seed uint64        `json:"seed"`
	// Calm is set if the step's calls are neither lost nor delayed by the network of the layer NoRaft.
	Calm bool `json:"calm,omitempty"`
	// Call is the step's first call, as text. It shows whether a saved step still does the same.
	Call string `json:"call,omitempty"`
	// Pause, unless it is 0, makes the step a pause of all clients in place of an iteration.
	Pause time.Duration `json:"pause_ns,omitempty"`
}

func (s step) isPause() bool { return s.Pause != 0 }

// iterations returns the steps that are not pauses.
func iterations(steps []step) []step { return slices.DeleteFunc(slices.Clone(steps), step.isPause) }

// loopState is a client's position in its current loop.
type loopState struct {
	clients  int // the number of clients that share the rate of steps
	finished int // the number of earlier loops
	name     string
	began    time.Time     // on the loopClock
	pauseAt  time.Duration // the first generated step from this time on is a pause
	random   *rand.Rand    // generates steps; nil between loops
	given    []step        // the remaining steps, if the test case lists them
}

// Loop waits for the client's next step, and reports whether there is one. Write the client's work as
//
//	for c.Loop() { … }
//
// Steps come at random times, for Options.Duration from the first call, and no faster than Options.MaxRate.
// Shrinking removes steps, so a step should take its choices from c.Rand, and not rely on the number of steps before
// it.
//
// Unless Options.Duration is set, some runs without Raft have pauses: all clients wait in Loop for about as long as a
// duration in a program's source. Their clock and the programs' advance together. See [Options.StrictPauses].
func (c *Client) Loop() bool {
	c.exitIfEnded()
	l, tc := &c.loop, c.run.testCase
	first := l.random == nil
	if first {
		l.begin(c.name, tc, c.run.clock.now())
	}

	s, ok := c.awaitStep(first)
	c.exitIfEnded()
	c.looping.Store(ok)
	if !ok {
		l.random = nil
		l.finished++
		c.beginStep(nil, seeded(tc.Seed, "after "+l.name).Uint64())
		return false
	}
	c.beginStep(c.run.recordStep(s), s.Seed)
	return true
}

// awaitStep waits until the client's next iteration is due, and takes the pauses before it.
func (c *Client) awaitStep(first bool) (s step, ok bool) {
	l, e := &c.loop, c.run
	e.active.Add(-1)
	defer e.active.Add(1)

	for ; e.ctx.Err() == nil; first = false {
		s, ok = l.next(e.testCase, e.clock.since(l.began), first)
		if !ok {
			// A loop whose later steps were removed still lasts its time. The code after it could prevent a pause, or
			// judge a service whose outages have not ended.
			if tc := e.testCase; tc.listsPause() || e.service.used() {
				e.clock.sleepUntil(l.began.Add(tc.Duration))
			}
			break
		}

		e.clock.sleepUntil(l.began.Add(s.At))
		if !s.isPause() {
			break
		}
		e.pause(s)
	}
	return s, ok
}

func (l *loopState) begin(client string, tc *testCase, now time.Time) {
	l.name = client
	if l.finished > 0 {
		l.name += "#" + strconv.Itoa(l.finished+1)
	}
	l.began = now
	l.random = rand.New(seeded(tc.Seed, "loop "+l.name))
	l.given = tc.stepsOf(l.name)
	l.schedulePause(tc, 0)
}

// next returns the next step of a loop that has run for elapsed.
func (l *loopState) next(tc *testCase, elapsed time.Duration, first bool) (s step, ok bool) {
	if tc.Steps != nil {
		if ok = len(l.given) > 0; ok {
			s, l.given = l.given[0], l.given[1:]
		}
		return s, ok
	}

	mean := float64(l.clients) / tc.Rate * float64(time.Second)
	gap := time.Duration(l.random.ExpFloat64() * mean)
	if l.random.Float64() < mean/float64(idleEvery) {
		gap += time.Duration(l.random.Int64N(int64(longestIdle)))
	}
	if first {
		gap %= tc.Duration // every client gets a step
	}
	s = step{Loop: l.name, At: elapsed + gap, Seed: l.random.Uint64(), Calm: tc.Calm}

	if s.At >= l.pauseAt && !first {
		s.Pause = tc.generatePause(l.random)
		l.schedulePause(tc, s.At)
	}
	return s, s.At < tc.Duration
}

// schedulePause sets the time of the loop's next pause. Without pauses it takes no random number, so that the seeds of
// saved cases keep their steps.
func (l *loopState) schedulePause(tc *testCase, after time.Duration) {
	if len(tc.Pauses) == 0 {
		l.pauseAt = math.MaxInt64
		return
	}
	mean := float64(l.clients) * float64(tc.Duration) / pausesPerLoop
	l.pauseAt = after + time.Duration(l.random.ExpFloat64()*mean)
}

// beginStep seeds the client's random sources. s is nil for the code between loops.
func (c *Client) beginStep(s *step, seed uint64) {
	c.source.Seed(seed, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step, c.fate, c.calm = s, rand.New(rand.NewPCG(seed, 2)), c.run.testCase.Calm
	if s != nil {
		c.calm = s.Calm
	}
}

// noteFirstCall stores the text of a call in the current step, if it is the step's first.
func (c *Client) noteFirstCall(text func() string) {
	c.mu.Lock()
	s := c.step
	c.step = nil
	c.mu.Unlock()
	if s != nil {
		call := text()
		c.run.mu.Lock()
		defer c.run.mu.Unlock()
		s.Call = call
	}
}

// seeded returns the random source with the given name in a run.
func seeded(seed uint64, name string) *rand.PCG {
	h := fnv.New64a()
	h.Write([]byte(name))
	return rand.NewPCG(seed, h.Sum64())
}
