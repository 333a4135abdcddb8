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

// testSeeder implements Options.Tests: it seeds the run anew at the start of each top-level test.
type testSeeder struct {
	mode     *mode
	clock    *clock
	procs    *processTable
	progress *progress
	journal  *journal
	orders   *orders
	laps     *laps
	queue    *runQueue

	// wanted is Options.Tests.
	wanted bool
	// current is the name of the top-level test that began last. It is empty before the first test, and from the leak
	// check on.
	current string
	// runs counts how often each test has begun, for -test.count.
	runs map[string]int
	// seed is the seed of the current test.
	seed uint64
	// begun is the number of tests that have begun.
	begun int
	// threads is the number of threads that have run since the current test began.
	threads uint64
	// cheaprand is the offset of the field cheaprand in the runtime's struct m, or 0 if it is unknown.
	cheaprand uint64
	// verified is set once a struct m was seen to have the expected layout.
	verified bool

	// startCalls is the value of progress.calls when the current test began.
	startCalls int64
	// startTime is the virtual time at which the current test began.
	startTime uint64
	// stuckChecks counts the calls of hangDetector.checkStuck that have inspected the current test.
	stuckChecks int
}

func hashOf(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	return h.Sum64()
}

// prepareTests hooks the go statement in testing.T.Run, if the program has it.
func (ts *testSeeder) prepareTests(p *process) {
	table := p.functions()
	if table == nil {
		return
	}
	site, hasSite := table.callSite("testing.(*T).Run", "runtime.newproc")
	runner, hasRunner := table.named("testing.tRunner")
	if !hasSite || !hasRunner {
		return
	}

	ts.runs = map[string]int{}
	ts.cheaprand = table.cheaprandOffset()
	p.patchLatencySampling()

	// Only testing.runTests starts top-level tests. The new goroutine begins in tRunner, where awaitIdle stops it.
	p.hookOnce(site.at, func(t *thread) {
		if !strings.HasPrefix(table.nameAt(p.word(t.regs.Rbp+8)), "testing.runTests.") {
			return // a subtest
		}
		ts.orders.paused = true
		p.hookOnce(runner.entry, ts.awaitIdle)
	}).persistent = true
}

// awaitIdle suspends the thread that is about to run a top-level test, so that the other threads become idle first, and
// cancels their injected delays. The test begins at a whole virtual millisecond, between one and two milliseconds
// later.
func (ts *testSeeder) awaitIdle(t *thread) {
	const step = uint64(time.Millisecond)
	name := t.proc.functions().nameAt(t.proc.word(t.regs.Rbx)) // tRunner's second argument
	t.awaitsTest, t.onSchedule = true, func() {
		ts.beginTest(name[strings.LastIndexByte(name, '.')+1:])
		ts.journal.event(t, "begins "+ts.current, ts.runs[ts.current])
	}

	for _, other := range slices.Clone(ts.queue.waiting) {
		if other.held {
			ts.queue.timeOut(other)
		}
	}
	ts.queue.wait((ts.clock.now()/step + 2) * step)
}

// beginTest derives the seed of the named test, and resets the state that earlier tests have left in the other parts.
func (ts *testSeeder) beginTest(name string) {
	ts.runs[name]++
	ts.current = name
	ts.seed = mix(mix(ts.mode.seed) + hashOf(name) + uint64(ts.runs[name]))
	ts.threads = 0
	ts.begun++
	ts.startCalls = ts.progress.calls
	ts.startTime = ts.clock.now()
	ts.stuckChecks = 0

	ts.clock.seedRandom(ts.seed)
	ts.clock.resetAtCall()
	ts.queue.accountDelays()
	ts.orders.restart(ts.seed)
	ts.procs.root.resetBreakpoints()
	ts.laps.turns = 0
	ts.laps.spent = 0
}

// reseed seeds the runtime's random generators of a thread that runs for the first time in the current test. The seed
// depends on the order in which threads first run in the test, not on their identity, because earlier tests influence
// which threads the runtime wakes or creates.
func (ts *testSeeder) reseed(t *thread) {
	if t.lastTest != ts.begun && t.proc == ts.procs.root && t != t.proc.sysmon.thread {
		ts.threads++
		t.lastTest = ts.begun
		t.pendingSeed = mix(ts.seed + ts.threads)
	}
	if t.pendingSeed != 0 && ts.seedThread(t, t.pendingSeed) { // a new thread has no m at first
		t.pendingSeed = 0
	}
}

// setCheaprand sets the runtime's generator m.cheaprand to value, for a thread at a line breakpoint. The runtime also
// advances that generator when a stack grows, so without this, a change in stack use would shift all later choices of
// select.
func (ts *testSeeder) setCheaprand(t *thread, value uint64) {
	if ts.verified && t.proc == ts.procs.root {
		t.proc.setWord(t.proc.word(t.regs.R14+gOffsetM)+ts.cheaprand, value)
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
const (
	chachaWords = 32 + 4             // 64-bit words of the buffer and the key
	chachaSize  = 8*chachaWords + 16 // bytes of the whole field
)

// seedThread sets the random generators of a thread's m. They decide select, map order, math/rand and work stealing.
// It reports whether the thread has an m. If the layout is not the expected one, it changes nothing.
func (ts *testSeeder) seedThread(t *thread, seed uint64) bool {
	const full, short = 32, 28 // the two valid lengths of the chacha8 buffer
	g := t.goroutine()
	if g == 0 || ts.cheaprand == 0 {
		return g != 0
	}

	// The offset comes from decoded code, so the buffer's length is checked before anything is overwritten.
	at := t.proc.word(g+gOffsetM) + ts.cheaprand - chachaSize
	if length := t.proc.word(at+8*chachaWords) >> 32; length != full && length != short {
		return true
	}
	ts.verified = true

	// The new state is a full buffer and a key, position 0 with the full length, a zero counter, and cheaprand.
	source, state := rand.NewPCG(seed, mix(seed)), make([]byte, 0, chachaSize+8)
	for range chachaWords {
		state = binary.LittleEndian.AppendUint64(state, source.Uint64())
	}
	for _, word := range []uint64{full << 32, 0, source.Uint64()} {
		state = binary.LittleEndian.AppendUint64(state, word)
	}
	return writeMemory(t.proc.id, at, state)
}

// repeatsPoll reports whether t is merely repeating a poll that found nothing, once tests have begun. Such a repetition
// must take no virtual time and make no random choice, because whether Go's runtime has a thread that polls depends on
// earlier tests.
func (ts *testSeeder) repeatsPoll(t *thread) bool { return t.polling && ts.begun > 0 }
