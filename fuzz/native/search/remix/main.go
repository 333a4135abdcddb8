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

// Main runs the search that the files in the working directory ask for (see package wire).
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
	// A step that takes stuckTicks is taken for endless. A module would have run out of fuel long before.
	tick, stuckTicks = 50 * time.Millisecond, 40
	// graceTime is what the search gets beyond Request.Duration to replay the tests, and to shorten a failure.
	graceTime = 5 * time.Second
)

// watch keeps the real time, which the bubbles cannot see. It counts its own ticks for a step, so that a process that
// was stopped or starved is not taken for stuck.
func (s *search) watch() {
	began, ticks, inWaits := time.Now(), 0, 0
	for pulse, still := uint64(0), 0; still < stuckTicks; still++ {
		time.Sleep(tick)
		s.expired.Store(time.Since(began) > s.Duration)
		s.overdue.Store(time.Since(began) > s.Duration+graceTime)

		ticks++
		if s.waiting.Load() {
			inWaits++
		}
		s.slowWaits.Store(inWaits > 2+ticks/2)

		if now := s.pulse.Load(); now != pulse {
			pulse, still = now, 0
		}
	}

	fmt.Fprintln(os.Stderr, "\nfatal error: a step took over", tick*stuckTicks)
	os.Exit(1)
}
