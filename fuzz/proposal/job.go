package proposal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// Job is one of the parallel native searches of a Source. It runs one process after another.
type Job struct {
	*Source
	request wire.Request
	// index is its number among count jobs, which share out the tests.
	index, count int
	// Steps counts its native steps.
	Steps uint64

	// tests and samples wait for Next, which takes them by turns. shown has the features of the samples so far.
	tests     [][]wire.Call
	samples   []wire.Sample
	shown     map[uint64]bool
	testsTurn bool
	// unchecked counts its tests for which Checked was not called.
	unchecked, diverged int

	// setbacks counts the crashes, and the finds that did not replay, by their keys.
	setbacks map[string]int
	crashes  int
	// limits are clauses about what it has given up.
	limits []string
	ended  bool
}

const (
	// A find may depend on the order of a map, so a property gets maxMisses finds that do not replay.
	maxMisses = 8
	// A method is left out after maxMethodCrashes, and the job ends after maxCrashes of all.
	maxMethodCrashes, maxCrashes = 2, 12
)

// NewJob returns one of count jobs. start is the time of the module's initial state.
func (s *Source) NewJob(index, count int, start int64) *Job {
	j := &Job{Source: s, request: s.request, index: index, count: count, shown: map[uint64]bool{},
		setbacks: map[string]int{}}
	j.request.Start = start
	j.request.ProposeTests = true

	// A process replaces these by tests that it has moved to the module's clock, unless it cannot start.
	for _, recorded := range j.share(s.request.Tests) {
		var calls []wire.Call
		for _, c := range recorded {
			if slices.ContainsFunc(s.request.Methods, func(m wire.Method) bool { return m.Name == c.Method }) {
				c.Verbatim = true
				calls = append(calls, c)
			}
		}
		j.tests = append(j.tests, calls)
	}
	j.unchecked = len(j.tests)
	return j
}

// AlignedTests returns the recorded tests on the clock of a module that starts at the given time. If the native replay
// fails, or takes longer than d, they may lack their waits, and isComplete is false.
func (s *Source) AlignedTests(ctx context.Context, start int64, d time.Duration) (_ [][]wire.Call, isComplete bool) {
	// A false property or a panic would end the replay, and leave the remaining tests as they are.
	j := s.NewJob(0, 1, start)
	j.request.Invariants, j.request.AtRest = nil, nil
	j.request.StopAtPanic = false

	end := time.Now().Add(d)
	j.Search(ctx, 1, 0, d)
	return j.tests, !j.request.ProposeTests && time.Now().Before(end)
}

// KeepEnums keeps the job from values outside of an enum that has an unmarshaler. If the module skips such calls, their
// finds would not replay, and the job would give up a property that has a real bug too.
func (j *Job) KeepEnums() { j.request.KeepsEnums = true }

func (j *Job) share(tests [][]wire.Call) (own [][]wire.Call) {
	for i := j.index; i < len(tests); i += j.count {
		own = append(own, tests[i])
	}
	return own
}

// Ended reports whether further calls of Search are useless.
func (j *Job) Ended() bool { return j.ended }

// Search runs one process, and returns its finds. The caller passes each to Settle.
func (j *Job) Search(ctx context.Context, seed, steps uint64, d time.Duration) []wire.Failure {
	j.request.Seed, j.request.Steps, j.request.Duration = seed, steps, d
	result, err := j.binary.Run(ctx, &j.request)
	j.Steps += result.Steps
	j.ended = result.Ended && result.Steps == 0 && len(result.Failures) == 0 // no test calls a method that is left
	if err != nil && ctx.Err() == nil {
		j.end("it could not go on: %v", err)
	}

	if len(result.Samples) > 0 {
		j.samples = result.Samples
	}
	if len(result.Tests) > 0 {
		j.request.ProposeTests = false
		j.tests = j.share(result.Tests)
		j.unchecked = len(j.tests)
		j.diverged = result.Diverged
	}

	if result.Crash != nil && j.avoid(result.Crash) {
		return append(result.Failures, *result.Crash)
	}
	return result.Failures
}

func (j *Job) limit(format string, args ...any) {
	j.limits = append(j.limits, fmt.Sprintf(format, args...))
}

func (j *Job) end(format string, args ...any) {
	j.limit(format, args...)
	j.ended = true
}

// avoid keeps the next processes from the cause of a crash, and reports whether that may be a bug.
func (j *Job) avoid(crash *wire.Failure) (isFind bool) {
	calls := crash.Sequences[0]
	j.crashes++
	j.setbacks[crash.Method+" crashes"]++

	switch {
	case len(calls) == 0:
		j.end("the program's start %s", crash.Reason)
		return false
	case j.crashes == maxCrashes:
		j.end("it gave up after %d crashes", maxCrashes)
	case crash.Method == "":
		// A ticker fires for every period of a wait, while a module skips the ticks that it has missed.
		j.request.MaxWait = (time.Duration(calls[len(calls)-1].Time) / 1000).Truncate(time.Second)
		j.limit("it shortened its waits, since one %s", crash.Reason)
	case j.setbacks[crash.Method+" crashes"] == maxMethodCrashes:
		isCause := func(m wire.Method) bool { return m.Name == crash.Method }
		j.request.Methods = slices.DeleteFunc(slices.Clone(j.request.Methods), isCause)
		j.limit("it left out %s, which %s", j.App.GoMethods[crash.Method], crash.Reason)
	}
	return true
}

// Settle notes whether a find has failed in the module too. Later processes look for other failures then.
func (j *Job) Settle(f wire.Failure, replayed bool) {
	j.setbacks[f.Key]++
	if !replayed && j.setbacks[f.Key] < maxMisses {
		return
	}

	if !replayed && f.OfProperty() {
		j.limit("it gave up %s after %d finds that did not replay", f.Method, maxMisses)
	}

	without := func(names []string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == f.Key })
	}
	j.request.Invariants = without(j.request.Invariants)
	j.request.AtRest = without(j.request.AtRest)
	j.request.KnownPanics = append(j.request.KnownPanics, f.Key)
}

// Next returns a recorded test or a remixed sequence, or nil. The caller must call Checked for a test.
func (j *Job) Next(wantsSamples bool) (calls []wire.Call, isTest bool) {
	j.testsTurn = !j.testsTurn
	for wantsSamples && len(j.samples) > 0 && (!j.testsTurn || len(j.tests) == 0) {
		s := j.samples[0]
		j.samples = j.samples[1:]
		if s.Feature == 0 || !j.shown[s.Feature] {
			j.shown[s.Feature] = true
			return s.Calls, false
		}
	}

	if len(j.tests) == 0 {
		return nil, false
	}
	calls, j.tests = j.tests[0], j.tests[1:]
	return calls, true
}

// IsBehind reports whether tests are left over from an earlier process.
func (j *Job) IsBehind() bool { return len(j.tests) > 0 && !j.request.ProposeTests }

// Checked notes that all checks have reached the end of a test. A test lacks its waits until a process has moved it to
// the module's clock, and does not count before that.
func (j *Job) Checked() {
	if !j.request.ProposeTests {
		j.unchecked--
	}
}
