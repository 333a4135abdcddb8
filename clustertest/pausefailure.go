package clustertest

import "fmt"

// A correct test may assume that a login outlasts its run, and a pause breaks that assumption. So unless the test sets
// Options.StrictPauses, a run with pauses fails only for a false property, a program's panic, or a disagreement with a
// model's method that is told the time.

// isExpectation reports whether f, which may be nil, comes from code that may assume that nothing expires.
func (f *failure) isExpectation() bool {
	return f != nil && ((f.Check == checkModel && !f.knowsTime) || (f.Check == checkTest && f.at == nil))
}

// judgePaused decides about a generated case that has failed after a pause. It returns the case and the outcome that
// stand in its place. That outcome passes if only an expectation has failed, and only because of the pauses.
func (ts *tester) judgePaused(tc *testCase, paused outcome) (*testCase, outcome) {
	ts.t.Helper()
	if ts.t.Failed() && !ts.failedBefore { // a failure of the T itself cannot be taken back
		return tc, paused
	}

	var plain outcome
	if f := paused.Failure; f.isExpectation() {
		// The steps end at the failure, which may upset the test in another way. So only the same failure counts.
		sameSteps := tc.withSteps(iterations(paused.Steps))
		o := ts.runNoRaft(sameSteps)
		if o.Failure != nil && o.Failure.Check == f.Check && o.Failure.Key == f.Key {
			return sameSteps, o
		}

		// The failure has cut the run short. Without pauses, the seed gives a whole one.
		sameSeed := *tc
		sameSeed.Pauses = nil
		if plain = ts.runNoRaft(&sameSeed); !plain.passes() {
			return &sameSeed, plain
		}
	}

	// The failure may have hidden a false property, or ended the run before one. And a case that is saved for a property
	// must pass once the program is fixed, whatever the test expects after a pause.
	unexpecting := *tc
	unexpecting.PropertiesOnly = true
	if o := ts.runNoRaft(&unexpecting); o.Failure != nil && !o.Failure.isExpectation() {
		return &unexpecting, o
	}
	if !paused.Failure.isExpectation() {
		return tc, paused
	}

	ts.logExcused(tc, paused)
	plain.pauses = paused.pauses
	return tc, plain
}

// logExcused logs a failure that needs pauses. Only the first one of a test gets its calls.
func (ts *tester) logExcused(tc *testCase, o outcome) {
	ts.t.Helper()
	ts.excused++
	if ts.excused > 1 {
		return
	}

	f := finding{testCase: tc, outcome: o, origin: fmt.Sprintf("seed %d on the layer %s", tc.Seed, NoRaft),
		terms: ts.programs.terms}
	ts.logf("this happens only after a pause, so it fails the test only with Options.StrictPauses:\n%s",
		f.brief(maxLines))
}
