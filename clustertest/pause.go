package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/testbinary"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A pause is a long time in which no client begins a step. The clients' time and the programs' time pass together, so
// a client that reads its own clock agrees with the programs. To the test, a pause is a slow call of Client.Loop.
const (
	// pausesPerLoop is the mean number of pauses in the Duration of a run that has them.
	pausesPerLoop = 4
	// maxPauseWork is the number of timers and deliveries after which a pause is cut short. A day of heartbeats would
	// otherwise cost more than all other runs.
	maxPauseWork = 1000
	// maxPaused bounds the pauses of a run together. It keeps the programs' time within 32-bit Unix seconds.
	maxPaused = 30 * 365 * 24 * time.Hour
)

// takenPause is a pause that has begun.
type takenPause struct {
	at, length time.Duration // at counts from the start of the run
	steps      int           // the number of steps that had begun, with this pause
}

// pauseLengths returns the durations in the programs' sources that idle clients do not reach, in ascending order.
func (ps *programs) pauseLengths() (lengths []time.Duration) {
	var constants []int64
	for _, p := range ps.List {
		for _, v := range p.Versions {
			constants = append(constants, v.constants...)
		}
	}

	// The fuzzer's rule must also suit a binary's constants. In source, any whole number of seconds is a likely timeout.
	_, lengths = value.RoundConstants(constants)
	for _, n := range constants {
		if d := time.Duration(n); d%time.Second == 0 && d <= maxPaused/pausesPerLoop {
			lengths = append(lengths, d)
		}
	}

	lengths = slices.DeleteFunc(lengths, func(d time.Duration) bool { return d <= longestIdle })
	slices.Sort(lengths)
	return slices.Compact(lengths)
}

// generatePause returns the length of a pause.
func (tc *testCase) generatePause(random *rand.Rand) time.Duration {
	d := tc.Pauses[random.IntN(len(tc.Pauses))]
	switch random.IntN(4) {
	case 0: // some timeouts expire among the next steps, and not all at once
		return d - time.Duration(random.Int64N(int64(min(d, tc.Duration)/2)+1)).Truncate(time.Millisecond)
	case 1:
		return 2 * d
	}
	return d
}

// pause takes the pause of a step, if the test comes to rest. The calling client must be waiting in Loop.
func (e *execution) pause(s step) {
	if !e.clock.stop() { // another client's pause began at this instant
		return
	}
	defer e.clock.restart()

	e.recordStep(s)
	if time.Since(bubbleStart)+s.Pause > maxPaused || !e.awaitRest() {
		return
	}

	began := time.Now()
	e.journal.note("pause", "all clients wait for "+s.Pause.String())
	e.mu.Lock()
	e.result.pauses = append(e.result.pauses,
		takenPause{at: began.Sub(bubbleStart), length: s.Pause, steps: len(e.steps)})
	e.mu.Unlock()

	e.idle(s.Pause)

	if took := time.Since(began); took < s.Pause && e.ctx.Err() == nil {
		e.journal.note("pause", fmt.Sprintf("ends after %.3fs, because the programs are busy", took.Seconds()))
		e.mu.Lock()
		e.result.pauses[len(e.result.pauses)-1].length = took
		e.mu.Unlock()
	}
}

// awaitRest waits until all clients are between steps, and reports whether the test's code is then at rest.
//
// It gives up after the time for which a client may be idle anyway, since a step may be waiting for the next step of
// another client. A goroutine of the test's own prevents the pause: it may belong to a step, or time the clients.
func (e *execution) awaitRest() bool {
	const poll = 10 * time.Millisecond
	for waited := time.Duration(0); waited < longestIdle && e.ctx.Err() == nil; waited += poll {
		time.Sleep(poll) // comes first, so that the goroutines of this instant have blocked or ended
		if e.active.Load() == 0 {
			return e.ctx.Err() == nil && testbinary.AllStacks(testbinary.Bubble(), isOwnGoroutine)
		}
	}
	return false
}

// isOwnGoroutine reports whether a stack trace is that of a client, or of a goroutine that runs no code of the test.
func isOwnGoroutine(trace string) bool {
	return strings.Contains(trace, "\n"+ownPrefix+"(*execution).drive(") ||
		strings.Contains(trace, "\ncreated by "+ownPrefix+"(*") ||
		strings.Contains(trace, "\ncreated by testing/synctest.")
}

// idle lets d pass, or less if the programs are busy or the run ends. Timers run on time, as a model expects.
func (m *localMachine) idle(d time.Duration) {
	busy := make(chan struct{})
	m.mu.Lock()
	m.busy = busy
	m.workLeft = maxPauseWork
	last := min(d, longestDelay)
	m.thinPeriodic(d - last)
	m.mu.Unlock()

	select {
	case <-time.After(d - last):
	case <-busy:
		time.Sleep(latency / 2) // the round that used up the work ends first
	case <-m.run.ctx.Done():
		return
	}

	// Without this round, a stale query after the pause would see the time before it, and exceed its longest lag.
	m.mu.Lock()
	m.resumePeriodic()
	m.advance(false)
	m.mu.Unlock()
	time.Sleep(last)
}

// countWork counts a step or an attempted delivery against the current pause. The caller must hold m.mu.
func (m *localMachine) countWork() {
	m.workLeft--
	if m.workLeft == 0 {
		close(m.busy)
	}
}

// pauseLines lists the pauses before a failure, if there are any.
func pauseLines(pauses []takenPause) []string {
	if len(pauses) == 0 {
		return nil
	}
	lines := []string{"pauses of all clients between steps (with Options.Duration set, only saved cases have them):"}
	for _, p := range pauses {
		lines = append(lines, fmt.Sprintf("%7.3fs  for %v", p.at.Seconds(), p.length.Round(time.Millisecond)))
	}
	return lines
}
