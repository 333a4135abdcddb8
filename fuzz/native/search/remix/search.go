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

// search holds the state of one process.
type search struct {
	*machine
	random
	report func(wire.Report)
	// expired is set after Request.Duration, and overdue after graceTime more. stopped is set after a violation.
	expired, overdue atomic.Bool
	stopped          bool

	places  []*place
	methods []*method
	tests   [][]*step
	// exemplified has the places of each kind that have examples.
	exemplified [wire.Option][]*place
	durations   []time.Duration
	corpus      corpus

	// The rest describes the current sequence.
	style style
	facts facts
	// renamed maps the values in the replies of the steps that it repeats to its own.
	renamed map[identity]scalar
}

func newSearch(t *testing.T, p Program, r *wire.Request, report func(wire.Report)) *search {
	s := &search{machine: newMachine(t, p, r), random: random{rand.New(rand.NewPCG(r.Seed, 0))}, report: report,
		places: newPlaces(r.Places), corpus: newCorpus(), renamed: map[identity]scalar{}}
	for _, m := range r.Methods {
		s.methods = append(s.methods, newMethod(m, s.functions[m.Name], s.places))
	}
	for _, d := range r.Durations {
		s.addDuration(d)
	}
	return s
}

// maxGoroutines ends a process early. Those that a program leaves behind keep its state alive for ever.
const maxGoroutines = 2000

// explore runs the whole search.
func (s *search) explore() {
	s.loadTests()

	before := s.steps
	isSpent := func() bool {
		return s.steps-before >= s.Steps || s.expired.Load() || runtime.NumGoroutine() > maxGoroutines+len(s.tests)
	}
	for len(s.tests) > 0 && s.Steps > 0 && !s.stopped {
		s.run(s.generate)
		if s.failure == nil {
			s.corpus.offer(s.trace)
		}
		s.propose()
		if isSpent() {
			break
		}
	}
	s.report(wire.Report{Samples: s.corpus.samples(), Steps: s.steps - before, Ended: true})
}

// loadTests replays the recorded tests, and learns from them.
func (s *search) loadTests() {
	var recorded [][]*step
	for _, calls := range s.Tests {
		if test := s.imported(calls); len(test) > 0 {
			recorded = append(recorded, test)
		}
	}
	s.findLinks(recorded)

	var r wire.Report
	for _, calls := range recorded {
		// Without time for a replay, the module's search gets the test with its recorded replies.
		test := s.moved(calls, s.alignments(calls[0].at)[0])
		replayed, diverged := test, 0
		if !s.stopped && !s.overdue.Load() {
			test, replayed, diverged = s.align(calls)
		}

		s.tests = append(s.tests, test)
		r.Tests = append(r.Tests, exported(replayed))
		r.Diverged += diverged
	}
	if s.ProposeTests {
		s.report(r)
	}
	s.collectExamples()
}

// imported returns the recorded calls of the methods that the search may call.
func (s *search) imported(calls []wire.Call) (test []*step) {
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
			s.fix(test[len(test)-1])
		}
	}
	return test
}

// fix gives c one of the arguments that the user has prescribed for its method, if there are any.
func (s *search) fix(c *step) {
	if fixed := c.method.fixed; len(fixed) > 0 {
		c.fixed = 1 + s.IntN(len(fixed))
		c.arg = fixed[c.fixed-1]
	}
}

// run runs one sequence.
func (s *search) run(steps func()) {
	s.facts.reset()
	clear(s.renamed)
	for _, m := range s.methods {
		m.made = m.made[:0]
	}
	s.machine.run(steps)
}

// call is like machine.call, and offers the values of a successful call to later ones.
func (s *search) call(c *step) bool {
	made := s.machine.call(c)
	if c.ok {
		c.method.made = append(c.method.made, c)
		s.facts.note(c)
	}
	return made
}

// propose reports the failure of the sequence that has just run, if it has a new one.
func (s *search) propose() {
	f, trace := s.failure, s.trace
	if f == nil || slices.Contains(s.KnownPanics, f.Key) {
		return
	}
	s.KnownPanics = append(s.KnownPanics, f.Key)
	s.stopped = s.StopAtPanic || f.OfProperty()

	// If package variables matter, only the whole sequence may fail in a new process.
	f.Sequences = [][]wire.Call{exported(s.shorten(trace, f.Key)), exported(trace)}
	s.report(wire.Report{Failures: []wire.Failure{*f}})
}

// random makes the choices of a search.
type random struct{ *rand.Rand }

func (r random) percent(n int) bool { return r.IntN(100) < n }

func pick[T any](r random, list ...T) T { return list[r.IntN(len(list))] }
