package sources

import (
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// A fixture is a value that a test file computes before the tests run: in a package variable, in init or in TestMain.
// It stands for configuration that all replicas share, so its sources are the same in each process.

// fixtures serves the reads of test files until Configure.
type fixtures struct {
	// start is the first time on their clock.
	start time.Time

	mu sync.Mutex
	// sequences has one for each chain of functions, so that a library that polls or retries shifts no other values.
	sequences map[uint64]*sequence
	clock     *fixtureClock
}

var served = fixtures{sequences: map[uint64]*sequence{}, clock: newFixtureClock("")}

// sequence counts the reads of one chain of functions. kind and frames describe the first.
type sequence struct {
	reads  int64
	kind   int
	frames []runtime.Frame
	// times is a hash of the readings of the clock.
	times uint64
}

// init runs before the tested package is initialized, since the build makes that import this one.
func init() {
	start, err := strconv.ParseInt(os.Getenv(protocol.FixtureClockVariable), 10, 64)
	if err != nil || !Available() {
		return
	}

	served.start = time.Unix(0, start)
	served.clock = newFixtureClock(os.Getenv(protocol.FixtureJumpsVariable))
	hooks.read = served.read
	hooks.servesFixtures = true
	hooks.entered.Store(1)
}

// read is the runtime's hook. It returns the value of a source, or false unless the read is for a fixture.
func (f *fixtures) read(kind int, goroutine uint64, sleep int64) (uint64, bool) {
	const maxFrames = 256
	pcs := make([]uintptr, maxFrames)
	frames := framesOf(pcs[:runtime.Callers(2, pcs)])
	id, isFixture := fixtureSequence(frames)
	if !isFixture {
		return 0, false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.sequences[id]
	if s == nil {
		s = &sequence{kind: kind, frames: frames}
		f.sequences[id] = s
	}
	s.reads++

	switch kind {
	case readSleep:
		f.clock.sleep(goroutine, time.Duration(sleep))
	case readClock:
		elapsed := f.clock.read(frames, goroutine)
		s.times = mix(s.times, uint64(elapsed))
		return uint64(f.start.Add(elapsed).UnixNano()), true
	case readRandom, readUnvaried:
		return mix(id, uint64(s.reads)), true
	}
	return 0, true // the original map order or seed
}

// fixtureSequence returns a hash of the functions on a stack, and reports whether they compute a fixture. The hash has
// no lines, so that the two versions of an upgrade mostly agree.
func fixtureSequence(frames []runtime.Frame) (id uint64, isFixture bool) {
	callsOnce := false
	for _, f := range frames {
		switch f.Function {
		case "testing.(*M).Run", "testing.tRunner":
			return 0, false
		case "os.CreateTemp", "os.MkdirTemp": // a name would be equal in new processes, but taken after a kill
			return 0, false
		}
		isFixture = isFixture || strings.HasSuffix(f.File, "_test.go")
		id = mix(id, hashOf(f.Function))

		// The program's lazy initialization is its own, even if a test file is the first to need it.
		isOnce := f.File == standardDir+"sync/once.go" || f.File == standardDir+"sync/oncefunc.go"
		if callsOnce && !isOnce && !isFixture {
			return 0, false
		}
		callsOnce = isOnce
	}
	return id, isFixture
}

// Fixtures describes the reads that were served as fixtures. Configure must precede it.
func Fixtures() (all protocol.Fixtures) {
	served.mu.Lock()
	defer served.mu.Unlock()
	for id, s := range served.sequences {
		if s.kind == readClock || s.kind == readRandom {
			all.MayCollide = true
			all.Chains = append(all.Chains, mix(id, uint64(s.reads))^s.times)
		}
		if s.kind == readRandom {
			all.RandomReads += s.reads
		}

		line := newReader(s.kind, s.frames).site.Line
		if line != "" && !strings.Contains(line, "_test.go:") && !slices.Contains(all.ProgramLines, line) {
			all.ProgramLines = append(all.ProgramLines, line)
		}
	}
	slices.Sort(all.ProgramLines)
	all.Jumps = served.clock.encodedJumps()
	return all
}
