package remix

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// Main is the entry point of the native search, which a generated test calls. It reads a wire.Request from the working
// directory, searches p, and writes wire.Reports there.
func Main(t *testing.T, p Program) {
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}

	reports, err := os.Create(wire.ReportFile)
	check(err)

	var request wire.Request
	text, err := os.ReadFile(wire.RequestFile)
	check(err)
	check(json.Unmarshal(text, &request))

	// A process is one job of a search, and an endless recursion should end before the memory does.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(512 << 20)
	debug.SetMaxStack(64 << 20)

	s := newSearch(t, p, &request, func(r wire.Report) { check(json.NewEncoder(reports).Encode(r)) })
	s.journal, err = openJournal()
	check(err)
	go s.watch()
	s.explore()
}

const (
	// tick is the period of the watchdog.
	tick = 50 * time.Millisecond
	// stuckTicks is the number of ticks after which a step counts as endless. A module would have run out of fuel long
	// before.
	stuckTicks = 40
	// graceTime is the time beyond Request.Duration in which the search may still replay tests and shorten a failure.
	graceTime = 5 * time.Second
)

// watch is the watchdog. It sets the flags that depend on real time, which the bubbles cannot see, and ends the process
// if a step is stuck. It measures a step in its own ticks, so that a process that was stopped or starved does not count
// as stuck.
func (s *search) watch() {
	began, ticks, inWaits := time.Now(), 0, 0
	for progress, idleTicks := uint64(0), 0; idleTicks < stuckTicks; idleTicks++ {
		time.Sleep(tick)
		s.expired.Store(time.Since(began) > s.Duration)
		s.overdue.Store(time.Since(began) > s.Duration+graceTime)

		// Sample how much of the real time goes to waits.
		ticks++
		if s.waiting.Load() {
			inWaits++
		}
		s.slowWaits.Store(inWaits > 2+ticks/2)

		if now := s.progress.Load(); now != progress {
			progress = now
			idleTicks = 0
		}
	}

	fmt.Fprintln(os.Stderr, "\nfatal error: a step took over", tick*stuckTicks)
	os.Exit(1)
}
