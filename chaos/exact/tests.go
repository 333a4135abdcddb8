//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// With Options.Tests, a test's run depends as little as possible on what came before it. At the start of each top-level
// test, the scheduler lets the other threads run until they are idle, and all sources of randomness are seeded from the
// seed and the test's name.

// tests is the state of Options.Tests.
type tests struct {
	wanted    bool
	current   string         // the latest top-level test to begin
	runs      map[string]int // how often each test has begun, for -test.count
	seed      uint64         // the seed of the current test
	begun     int            // number of tests that have begun
	threads   uint64         // threads that have run since the current test began
	cheaprand uint64         // offset of cheaprand in the runtime's struct m; 0 if unknown
	verified  bool           // a struct m was seen to have the expected layout
}

func hashOf(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	return h.Sum64()
}

// prepareTests hooks the go statement in testing.T.Run, if the program has it.
func (sc *scheduler) prepareTests(p *process) {
	table := p.functions()
	if table == nil {
		return
	}
	site, starts := table.callSite("testing.(*T).Run", "runtime.newproc")
	runner, runs := table.named("testing.tRunner")
	if !starts || !runs {
		return
	}
	sc.tests.runs, sc.tests.cheaprand = map[string]int{}, table.cheaprandOffset()
	p.quietSampling()
	p.hookOnce(site.at, func(t *thread) {
		if !strings.HasPrefix(table.nameAt(p.pointer(t.regs.Rbp+8)), "testing.runTests.") {
			return // a subtest
		}
		sc.orders.paused = true
		p.hookOnce(runner.entry, sc.awaitRest)
	}).stays = true
}

// awaitRest suspends the thread that is about to run a top-level test, so that the other threads become idle first, and
// cancels their injected delays. The test begins at a whole virtual millisecond, between one and two milliseconds
// later.
func (sc *scheduler) awaitRest(t *thread) {
	const step = uint64(time.Millisecond)
	name := t.of.functions().nameAt(t.of.pointer(t.regs.Rbx)) // tRunner's second argument
	t.resting, t.first = true, func() {
		sc.beginTest(name[strings.LastIndexByte(name, '.')+1:])
		sc.journal.event(sc, t, "begins "+sc.tests.current, sc.tests.runs[sc.tests.current])
	}
	for _, other := range slices.Clone(sc.waiting) {
		if other.held {
			sc.expired(other)
		}
	}
	sc.wait((sc.clock.now()/step + 2) * step)
}

func (sc *scheduler) beginTest(name string) {
	ts := &sc.tests
	ts.runs[name]++
	ts.current, ts.seed, ts.threads = name, mix(mix(sc.seed)+hashOf(name)+uint64(ts.runs[name])), 0
	ts.begun++
	sc.hang.calls, sc.hang.from, sc.hang.checks = sc.calls, sc.clock.now(), 0
	sc.clock.seedRandom(ts.seed)
	sc.clock.called()
	sc.bookDelays()
	sc.orders.restart(ts.seed)
	sc.root.resetBreakpoints()
	sc.spins.laps.turns, sc.spins.laps.spent = 0, 0
}

// reseed seeds the runtime's random generators of a thread that runs for the first time in the current test. The seed
// depends on the order in which threads first run in the test, not on their identity, because earlier tests influence
// which threads the runtime wakes or creates.
func (sc *scheduler) reseed(t *thread) {
	ts := &sc.tests
	if t.test != ts.begun && t.of == sc.root && t != t.of.monitor.thread {
		ts.threads++
		t.test, t.seed = ts.begun, mix(ts.seed+ts.threads)
	}
	if t.seed != 0 && sc.seedThread(t, t.seed) { // a new thread has no m at first
		t.seed = 0
	}
}

// resync sets the runtime's generator m.cheaprand to value, for a thread at a line breakpoint. The runtime also
// advances that generator when a stack grows, so without this, a change in stack use would shift all later choices of
// select.
func (sc *scheduler) resync(t *thread, value uint64) {
	if sc.tests.verified && t.of == sc.root {
		t.of.setWord(t.of.pointer(t.regs.R14+threadOfGoroutine)+sc.tests.cheaprand, value)
	}
}

// cheaprandOffset returns the offset of m.cheaprand, which is the last field that mrandinit sets, or 0.
func (fs *functions) cheaprandOffset() (offset uint64) {
	if f, found := fs.named("runtime.mrandinit"); found {
		for in := range f.instructions() {
			if in.opcode == opStore && in.memory && !in.relative && in.offset > chachaSize {
				offset = uint64(in.offset)
			}
		}
	}
	return offset
}

// The layout of m.chacha8, which precedes m.cheaprand: a buffer and a key, then the position, the buffer's length and a
// counter, of four bytes each.
const chachaWords, chachaSize = 32 + 4, 8*chachaWords + 16

// seedThread sets the random generators of a thread's m. They decide select, map order, math/rand and work stealing.
// It reports whether the thread has an m. If the layout is not the expected one, it changes nothing.
func (sc *scheduler) seedThread(t *thread, seed uint64) bool {
	const full, short = 32, 28 // the two valid lengths of the chacha8 buffer
	g := t.goroutine()
	if g == 0 || sc.tests.cheaprand == 0 {
		return g != 0
	}
	at := t.of.pointer(g+threadOfGoroutine) + sc.tests.cheaprand - chachaSize
	if length := t.of.pointer(at+8*chachaWords) >> 32; length != full && length != short {
		return true
	}
	sc.tests.verified = true
	source, state := rand.NewPCG(seed, mix(seed)), make([]byte, 0, chachaSize+8)
	for range chachaWords {
		state = binary.LittleEndian.AppendUint64(state, source.Uint64())
	}
	for _, word := range []uint64{full << 32, 0, source.Uint64()} {
		state = binary.LittleEndian.AppendUint64(state, word)
	}
	return writeMemory(t.of.id, at, state)
}
