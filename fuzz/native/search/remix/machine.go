package remix

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/search/probe"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// step is a step of a sequence: a call or a wait.
type step struct {
	// method is nil for a wait.
	method *method
	// wait is the duration of a wait.
	wait time.Duration
	// at is the time at which the step began, in nanoseconds since 1970.
	at         int64
	arg, reply value
	// ok is set if the call has succeeded.
	ok bool
	// verbatim is set if the step is a unit test's own, and not generated.
	verbatim bool
	// panicked is set if the call has panicked in its unit test.
	panicked bool
	// fixed, unless it is 0, says that the argument is the prescribed method.Fixed[fixed-1].
	fixed int
}

func (c *step) isRefused() bool { return c.method != nil && !c.ok }

// toWireCalls converts steps for a wire.Report.
func toWireCalls(steps []*step) (calls []wire.Call) {
	for _, c := range steps {
		m := c.method
		if m == nil {
			calls = append(calls, wire.Call{Time: int64(c.wait)})
			continue
		}
		calls = append(calls, wire.Call{Method: m.Name, Arg: m.args.encode(nil, c.arg),
			Reply: m.results.encode(nil, c.reply), Failed: !c.ok, Verbatim: c.verbatim, Fixed: c.fixed})
	}
	return calls
}

// machine runs sequences on the user's program, and checks its properties.
type machine struct {
	*wire.Request
	t           *testing.T
	constructor *function
	// functions has the methods and properties by name.
	functions map[string]*function
	journal   journal
	// steps counts the steps of all sequences.
	steps uint64
	// progress increases after each step. The watchdog reads it to detect an endless step.
	progress atomic.Uint64
	// waiting is set during a wait.
	waiting atomic.Bool
	// slowWaits is set by the watchdog while waits have taken most of the real time, as they do if the program has a
	// ticker. The search then generates no waits.
	slowWaits atomic.Bool

	// The remaining fields describe the current sequence.

	// state is the result of New.
	state reflect.Value
	// now is the virtual time, in nanoseconds since 1970.
	now int64
	// trace has the steps so far.
	trace []*step
	// failure is the failure that has ended the sequence, or nil. Its Sequences are not set yet.
	failure *wire.Failure
	// running names the method or property that runs. It is "" during a wait.
	running string
	// blocks lists the blocks that the last call has run.
	blocks []uint16
	// message is a buffer for the encoded argument of a call.
	message []byte
}

// maxAge limits the virtual time that passes in a sequence. It keeps the clock well within the range of a module's
// search.
const maxAge = 50 * 365 * 24 * time.Hour

func newMachine(t *testing.T, p Program, r *wire.Request) *machine {
	m := &machine{Request: r, t: t, constructor: p.constructor(), functions: map[string]*function{}}
	for name := range p.Methods {
		m.functions[name] = p.method(name)
	}
	return m
}

// run runs one sequence in a new bubble of testing/synctest: it creates a state, calls steps, and then checks the
// properties at rest.
func (m *machine) run(steps func()) {
	m.trace, m.failure = nil, nil
	m.journal.reset()

	// A bubble panics if all its goroutines are blocked. That is no failure if they only outlive the sequence.
	var returned atomic.Bool
	defer func() {
		if recover() != nil && !returned.Load() {
			m.fail("blocked for ever", "blocked")
		}
	}()

	synctest.Test(m.t, func(*testing.T) {
		defer returned.Store(true)
		m.install()
		steps()
		m.check(m.AtRest)
	})
}

// install calls New and plays the workload, which gives the state in which sequences begin. If New fails, there is
// nothing to search, so the process ends.
func (m *machine) install() {
	time.Sleep(time.Until(time.Unix(0, m.Start)))
	m.running = ""
	results, err := m.constructor.call(reflect.Value{}, m.Init)
	if err == nil {
		_, err = wire.Reply("", results[1:])
	}
	if err != nil {
		panic("New: " + err.Error())
	}
	m.state = results[0]
	m.settle()

	for _, c := range m.Workload {
		// The module goes on after an invalid argument or a panic too.
		m.guard(c.Method, func() { _, _ = m.functions[c.Method].call(m.state, c.Arg) })
		m.failure = nil
		m.settle()
	}
}

// settle ends a step: it lets the program's goroutines run, as a replica does after each update.
func (m *machine) settle() {
	synctest.Wait()
	m.now = time.Now().UnixNano()
	m.steps++
	m.progress.Add(1)
}

// wait lets time pass, and checks the invariants. It returns the step, or nil if no time may pass or the sequence has
// failed.
func (m *machine) wait(d time.Duration) *step {
	d = min(d, m.MaxWait, maxAge-time.Duration(m.now-m.Start))
	if d <= 0 || m.failure != nil {
		return nil
	}

	c := &step{wait: d, at: m.now}
	m.trace = append(m.trace, c)
	m.journal.add(&wire.Call{Time: int64(d)})
	m.running = ""
	m.waiting.Store(true)
	time.Sleep(d)
	m.waiting.Store(false)
	m.settle()
	m.check(m.Invariants)
	return c
}

// call makes the call c, sets its at, ok and reply, and checks the invariants. It returns false without a call if the
// sequence has failed, or if the argument is too long or not allowed.
func (m *machine) call(c *step) bool {
	m.message = c.method.args.encode(append(m.message[:0], c.method.Header...), c.arg)
	logged := wire.Call{Method: c.method.Name, Arg: m.message[len(c.method.Header):], Verbatim: c.verbatim,
		Fixed: c.fixed, Failed: true}
	if m.failure != nil || len(logged.Arg) > wire.MaxMessageBytes || (m.KeepsEnums && c.violatesEnum()) {
		return false
	}
	message := m.message
	if c.fixed > 0 {
		message = c.method.Fixed[c.fixed-1]
	}

	// Journal the call as failed before it runs, in case it ends the process. Take discards the earlier coverage.
	c.at = m.now
	m.trace = append(m.trace, c)
	m.journal.add(&logged)
	probe.Take()
	m.guard(c.method.Name, func() {
		results, err := c.method.call(m.state, message)
		if err == nil {
			logged.Reply, err = wire.Reply(c.method.Name, results)
		}
		c.ok = err == nil
	})
	m.settle()
	m.blocks = append(m.blocks[:0], probe.Take()...)

	if c.ok {
		logged.Failed = false
		m.journal.replaceLast(&logged)
		c.reply, _ = c.method.results.decode(logged.Reply) // a reply that is too long stays empty
	}
	m.check(m.Invariants)
	return true
}

// violatesEnum reports whether a call's argument has a value that is not a constant of its closed enum. A prescribed
// argument never counts.
func (c *step) violatesEnum() (leaves bool) {
	c.method.args.each(c.arg, func(p *place, v value) {
		if p.Closed && !slices.Contains(p.Integers, v.n) && !slices.Contains(p.Texts, v.s) {
			leaves = true
		}
	})
	return leaves && c.fixed == 0
}

// check evaluates properties, up to the first that fails.
func (m *machine) check(names []string) {
	for i := 0; i < len(names) && m.failure == nil; i++ {
		m.guard(names[i], func() {
			results, _ := m.functions[names[i]].call(m.state, nil) // a property has no arguments
			if r := results[0]; r.Kind() == reflect.Bool && !r.Bool() {
				m.fail("is false", "")
			} else if r.Kind() != reflect.Bool && !r.IsNil() {
				m.fail(fmt.Sprint("failed: ", r.Interface()), "")
			}
		})
	}
}

// guard calls run, which runs the user's method or property with the given name, and turns a panic into a failure. A
// replica would undo the call and go on. Native code cannot, so the sequence ends.
func (m *machine) guard(name string, run func()) {
	m.running = name
	defer func() {
		if p := recover(); p != nil {
			m.fail(fmt.Sprint("panicked: ", p), panicSite())
		}
	}()
	run()
}

// maxReasonBytes limits a text of the program's in a report.
const maxReasonBytes = 1000

// fail ends the sequence with a failure of the running method or property. cause distinguishes the failures of one
// method, such as panics at different lines.
func (m *machine) fail(reason, cause string) {
	m.failure = &wire.Failure{Method: m.running, Key: m.running, Reason: reason[:min(len(reason), maxReasonBytes)]}
	if !m.isProperty(m.running) {
		m.failure.Key += " " + cause
	}
}

func (m *machine) isProperty(name string) bool {
	return slices.Contains(m.Invariants, name) || slices.Contains(m.AtRest, name)
}

// panicSite returns the line that has panicked. The deferred function must call it.
func panicSite() string {
	var stack [16]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(3, stack[:])])
	for {
		if f, more := frames.Next(); !more || !strings.HasPrefix(f.Function, "runtime.") {
			return fmt.Sprint(f.Function, ":", f.Line)
		}
	}
}
