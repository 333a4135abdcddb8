package remix

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// search holds the state of the native search in one process. explore is its main loop.
type search struct {
	*machine
	random
	// report sends a report to Lockstep.
	report func(wire.Report)
	// expired is set after Request.Duration. No further sequence begins then.
	expired atomic.Bool
	// overdue is set graceTime later. No further step is replayed or generated then.
	overdue atomic.Bool
	// stopped is set after a failure that ends the search.
	stopped bool

	places  []*place
	methods []*method
	// tests has the recorded tests, moved to the search's clock.
	tests [][]*step
	// placesWithExamples lists the places that have examples, for each kind of scalar.
	placesWithExamples [wire.Option][]*place
	// durations has the distinct durations from the source and the tests.
	durations []time.Duration
	corpus    corpus

	// The remaining fields describe the current sequence.

	swarm swarmConfig
	pool  valuePool
	// substitutions maps each value in the old replies of replayed steps to the value that this sequence got instead.
	substitutions map[identity]scalar
}

func newSearch(t *testing.T, p Program, r *wire.Request, report func(wire.Report)) *search {
	s := &search{machine: newMachine(t, p, r), random: random{rand.New(rand.NewPCG(r.Seed, 0))}, report: report,
		places: newPlaces(r.Places), corpus: newCorpus(), substitutions: map[identity]scalar{}}
	for _, m := range r.Methods {
		s.methods = append(s.methods, newMethod(m, s.functions[m.Name], s.places))
	}
	for _, d := range r.Durations {
		s.addDuration(d)
	}
	return s
}

// maxGoroutines ends the search of a process early. Goroutines that a program leaves behind keep their sequence's state
// alive for ever.
const maxGoroutines = 2000

// explore runs the whole search: it learns from the tests, and then generates sequences until a limit or a failure
// stops it.
func (s *search) explore() {
	s.loadTests()

	before := s.steps
	isExhausted := func() bool {
		return s.steps-before >= s.Steps || s.expired.Load() || runtime.NumGoroutine() > maxGoroutines+len(s.tests)
	}
	for len(s.tests) > 0 && s.Steps > 0 && !s.stopped {
		s.run(s.generate)
		if s.failure == nil {
			s.corpus.addWholeSequence(s.trace)
		}
		s.reportFailure()
		if isExhausted() {
			break
		}
	}
	s.report(wire.Report{Samples: s.corpus.samples(), Steps: s.steps - before, Ended: true})
}

// loadTests fills s.tests with the recorded tests, replays each on the search's clock, and learns from them.
func (s *search) loadTests() {
	var recorded [][]*step
	for _, calls := range s.Tests {
		if test := s.importTest(calls); len(test) > 0 {
			recorded = append(recorded, test)
		}
	}
	s.findLinks(recorded)

	var r wire.Report
	for _, calls := range recorded {
		// Without time for a replay, the module's search gets the test with its recorded replies.
		test := s.aligned(calls, s.alignments(calls[0].at)[0])
		replayed, diverged := test, 0
		if !s.stopped && !s.overdue.Load() {
			test, replayed, diverged = s.align(calls)
		}

		s.tests = append(s.tests, test)
		r.Tests = append(r.Tests, toWireCalls(replayed))
		r.Diverged += diverged
	}
	if s.ProposeTests {
		s.report(r)
	}
	s.collectExamples()
}

// importTest converts the recorded calls of a test to steps. It drops the calls of methods that the search may not
// call.
func (s *search) importTest(calls []wire.Call) (test []*step) {
	for _, c := range calls {
		i := slices.IndexFunc(s.methods, func(m *method) bool { return m.Name == c.Method })
		if i < 0 {
			continue
		}

		// A test of a generic type may use other type arguments than the program.
		m := s.methods[i]
		if arg, fits := m.args.decode(c.Arg); fits {
			reply, _ := m.results.decode(c.Reply)
			test = append(test, &step{method: m, at: c.Time, arg: arg, reply: reply, ok: !c.Failed,
				verbatim: true, panicked: c.Panicked})
			s.prescribeArg(test[len(test)-1])
		}
	}
	return test
}

// prescribeArg gives c one of the arguments that the user has prescribed for its method, if there are any.
func (s *search) prescribeArg(c *step) {
	if fixed := c.method.fixed; len(fixed) > 0 {
		c.fixed = 1 + s.IntN(len(fixed))
		c.arg = fixed[c.fixed-1]
	}
}

// run is like machine.run, and first resets the search's own state of the sequence.
func (s *search) run(steps func()) {
	s.pool.reset()
	clear(s.substitutions)
	for _, m := range s.methods {
		m.succeeded = m.succeeded[:0]
	}
	s.machine.run(steps)
}

// call is like machine.call, and makes the values of a successful call available to later ones.
func (s *search) call(c *step) bool {
	made := s.machine.call(c)
	if c.ok {
		c.method.succeeded = append(c.method.succeeded, c)
		s.pool.addCall(c)
	}
	return made
}

// reportFailure shortens and reports the failure of the sequence that has just run, unless it has none or a known one.
func (s *search) reportFailure() {
	f, trace := s.failure, s.trace
	if f == nil || slices.Contains(s.KnownPanics, f.Key) {
		return
	}
	s.KnownPanics = append(s.KnownPanics, f.Key)
	s.stopped = s.StopAtPanic || f.OfProperty()

	// Report the whole sequence too. If package variables matter, the short one may not fail in a new process.
	f.Sequences = [][]wire.Call{toWireCalls(s.shorten(trace, f.Key)), toWireCalls(trace)}
	s.report(wire.Report{Failures: []wire.Failure{*f}})
}

// random makes the choices of a search.
type random struct{ *rand.Rand }

func (r random) percent(n int) bool { return r.IntN(100) < n }

func pick[T any](r random, list ...T) T { return list[r.IntN(len(list))] }
