package sources

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// A fixture is a value that a test file computes before the tests run: in a package variable, in init or in TestMain.
// It stands for configuration that all replicas share, so its sources are the same in each process.

// fixtureTick separates two reads of the clock, which may serve as IDs or seeds.
const fixtureTick = 10 * time.Microsecond

// fixtures serves the reads of test files until Configure.
type fixtures struct {
	// start is the first time on their clock.
	start time.Time

	mu sync.Mutex
	// sequences has one for each chain of functions, so that a library that polls or retries shifts no other values.
	sequences map[uint64]*clock
	// slept has the sum of each goroutine's sleeps.
	slept map[uint64]time.Duration
}

// init runs before the tested package is initialized, since the build makes that import this one.
func init() {
	start, err := strconv.ParseInt(os.Getenv(protocol.FixtureClockVariable), 10, 64)
	if err != nil || !Available() {
		return
	}

	f := &fixtures{start: time.Unix(0, start), sequences: map[uint64]*clock{}, slept: map[uint64]time.Duration{}}
	hooks.read = f.read
	hooks.servesFixtures = true
	hooks.entered.Store(1)
}

// read is the runtime's hook. It returns the value of a source, or false unless the read is for a fixture.
func (f *fixtures) read(kind int, goroutine uint64, sleep int64) (uint64, bool) {
	id, isFixture := fixtureSequence()
	if !isFixture {
		return 0, false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.sequences[id]
	if s == nil {
		s = &clock{sleptBefore: f.slept[goroutine]}
		f.sequences[id] = s
	}
	s.reads++

	switch kind {
	case readSleep:
		f.slept[goroutine] += time.Duration(max(sleep, 0))
	case readClock: // a loop that waits for it must end
		elapsed := time.Duration(s.reads)*fixtureTick + max(f.slept[goroutine]-s.sleptBefore, 0)
		return uint64(f.start.Add(elapsed).UnixNano()), true
	case readRandom, readUnvaried:
		return mix(id, uint64(s.reads)), true
	}
	return 0, true // the original map order or seed
}

// fixtureSequence returns a hash of the functions on the stack, and reports whether they compute a fixture. The hash
// has no lines, so that the two versions of an upgrade agree.
func fixtureSequence() (id uint64, isFixture bool) {
	const maxFrames = 256
	pcs := make([]uintptr, maxFrames)
	for _, f := range framesOf(pcs[:runtime.Callers(2, pcs)]) {
		if f.Function == "testing.(*M).Run" || f.Function == "testing.tRunner" {
			return 0, false
		}
		isFixture = isFixture || strings.HasSuffix(f.File, "_test.go")
		id = mix(id, hashOf(f.Function))
	}
	return id, isFixture
}
