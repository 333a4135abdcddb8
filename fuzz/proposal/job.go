package proposal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// Job is one of the parallel native searches of a Source. It runs one process after another, each of which remixes the
// calls of the package's unit tests. It hands the results to its caller, who judges them in the module: sequences that
// have failed natively, the tests themselves, and samples, which are remixed sequences that did not fail.
type Job struct {
	*Source
	// request is the input of the next process. Crashes and failures narrow it.
	request wire.Request
	// index is the job's number, from 0 to count-1.
	index int
	// count is the number of jobs, which share out the tests.
	count int
	// Steps counts the job's native steps.
	Steps uint64

	// tests are the tests that Next has not returned yet.
	tests [][]wire.Call
	// samples are the samples of the latest process that Next has not returned yet.
	samples []wire.Sample
	// seenFeatures has the wire.Sample.Feature of each sample that Next has returned.
	seenFeatures map[uint64]bool
	// testsTurn makes Next alternate between tests and samples.
	testsTurn bool
	// unchecked counts the job's tests for which Checked was not called.
	unchecked int
	// diverged counts the calls that succeeded in a test, but not when a process replayed them.
	diverged int

	// failureCounts counts the crashes of each method, and the settled failures with each key.
	failureCounts map[string]int
	// crashes counts the crashes of all methods.
	crashes int
	// limitations has a clause for the summary about each thing that the job has given up.
	limitations []string
	ended       bool
}

const (
	// maxFailedReplays is the number of failures with one key that the module does not reproduce, after which the job
	// gives the key up. One is too few, since a failure may depend on the order of a map.
	maxFailedReplays = 8
	// maxMethodCrashes is the number of crashes after which a method is left out.
	maxMethodCrashes = 2
	// maxCrashes is the number of all crashes after which the job ends.
	maxCrashes = 12
)

// NewJob returns one of count jobs. start is the time of the module's initial state.
func (s *Source) NewJob(index, count int, start int64) *Job {
	j := &Job{Source: s, request: s.request, index: index, count: count, seenFeatures: map[uint64]bool{},
		failureCounts: map[string]int{}}
	j.request.Start = start
	j.request.ProposeTests = true

	// These tests are a fallback. The first process that starts replaces them by tests on the module's clock.
	for _, recorded := range j.ownTests(s.request.Tests) {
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

// KeepEnums restricts an enum that has an unmarshaler to its constants. It is for a module that skips calls with other
// values: their failures would not replay, and the job would give up a property that has a real bug too.
func (j *Job) KeepEnums() { j.request.KeepsEnums = true }

// ownTests returns the job's share of tests.
func (j *Job) ownTests(tests [][]wire.Call) (own [][]wire.Call) {
	for i := j.index; i < len(tests); i += j.count {
		own = append(own, tests[i])
	}
	return own
}

// Ended reports whether further calls of Search are useless.
func (j *Job) Ended() bool { return j.ended }

// Search runs one process for at most steps and d, and returns the sequences that have failed natively. The caller
// replays each in the module, and passes the result to Settle.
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
		j.tests = j.ownTests(result.Tests)
		j.unchecked = len(j.tests)
		j.diverged = result.Diverged
	}

	if result.Crash != nil && j.avoidCrash(result.Crash) {
		return append(result.Failures, *result.Crash)
	}
	return result.Failures
}

func (j *Job) addLimitation(format string, args ...any) {
	j.limitations = append(j.limitations, fmt.Sprintf(format, args...))
}

// end ends the job, and notes the reason for the summary.
func (j *Job) end(format string, args ...any) {
	j.addLimitation(format, args...)
	j.ended = true
}

// avoidCrash counts a crash, and keeps later processes from its cause. It reports whether the crash may be a bug.
func (j *Job) avoidCrash(crash *wire.Failure) (mayBeBug bool) {
	calls := crash.Sequences[0]
	j.crashes++
	j.failureCounts[crash.Method+" crashes"]++

	switch {
	case len(calls) == 0:
		j.end("the program's start %s", crash.Reason)
		return false
	case j.crashes == maxCrashes:
		j.end("it gave up after %d crashes", maxCrashes)
	case crash.Method == "":
		// The crash came during a wait. Natively, a ticker fires for every period of a wait, while a module skips the
		// ticks that it has missed.
		j.request.MaxWait = (time.Duration(calls[len(calls)-1].Time) / 1000).Truncate(time.Second)
		j.addLimitation("it shortened its waits, since one %s", crash.Reason)
	case j.failureCounts[crash.Method+" crashes"] == maxMethodCrashes:
		isCause := func(m wire.Method) bool { return m.Name == crash.Method }
		j.request.Methods = slices.DeleteFunc(slices.Clone(j.request.Methods), isCause)
		j.addLimitation("it left out %s, which %s", j.App.GoMethods[crash.Method], crash.Reason)
	}
	return true
}

// Settle notes whether the module has reproduced a native failure. If it has, or after maxFailedReplays, later
// processes no longer look for failures with that key.
func (j *Job) Settle(f wire.Failure, replayed bool) {
	j.failureCounts[f.Key]++
	if !replayed && j.failureCounts[f.Key] < maxFailedReplays {
		return
	}

	if !replayed && f.OfProperty() {
		j.addLimitation("it gave up %s after %d finds that did not replay", f.Method, maxFailedReplays)
	}

	without := func(names []string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == f.Key })
	}
	j.request.Invariants = without(j.request.Invariants)
	j.request.AtRest = without(j.request.AtRest)
	j.request.KnownPanics = append(j.request.KnownPanics, f.Key)
}

// Next returns a recorded test or a sample, by turns, or nil if neither is left. It skips a sample whose feature it has
// returned before. The caller must call Checked once it has checked a whole test.
func (j *Job) Next(wantsSamples bool) (calls []wire.Call, isTest bool) {
	j.testsTurn = !j.testsTurn
	for wantsSamples && len(j.samples) > 0 && (!j.testsTurn || len(j.tests) == 0) {
		s := j.samples[0]
		j.samples = j.samples[1:]
		if s.Feature == 0 || !j.seenFeatures[s.Feature] {
			j.seenFeatures[s.Feature] = true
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
