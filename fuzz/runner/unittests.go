package runner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// UnitTests describes how a search has used the tests of one Go package. A search records the calls that the tests
// make, replays them in the module, and remixes them in the native search. This file words its notes about that.
type UnitTests struct {
	Canister string `json:"canister"`
	// Off says why the tests were not used, or is "".
	Off string `json:"off,omitempty"`
	// Tests counts the test functions that have called the program.
	Tests int `json:"tests"`
	// Calls counts the recorded calls that were kept.
	Calls int `json:"calls"`
	// Uncalled has the updates that no test calls.
	Uncalled []string `json:"uncalled,omitempty"`
	// NativeSteps counts the steps of the native search.
	NativeSteps uint64 `json:"native_steps"`

	// IsFSM is set for a raft.FSM, whose Calls are entries. It has no native search.
	IsFSM bool `json:"-"`
	// Succeeded is true for the methods that have succeeded in a test.
	Succeeded map[string]bool `json:"-"`
	// Problems holds clauses about calls that the recording may lack.
	Problems []string `json:"-"`
	// Limits holds clauses about the limits of the native search.
	Limits []string `json:"-"`
	// Diverged counts the calls that have succeeded in a test, but not in its replay.
	Diverged int `json:"-"`
	// Unchecked counts the recorded sequences that the module's checks have not finished.
	Unchecked int `json:"-"`
	// Unstarted counts the test functions that the limits of the recording have left out.
	Unstarted int `json:"-"`
	// OtherArgs names the tests that give New other arguments than the search does.
	OtherArgs []string `json:"-"`
	// MayVary is set if the tests may make other calls next time.
	MayVary bool `json:"-"`
}

// shownClauses limits the problems in a note.
const shownClauses = 10

// UnitTestNotes returns those of r.Notes that are about unit tests and the native search.
func (r *Result) UnitTestNotes() []wording.Text { return r.unitTestNotes(true) }

// UnitTestCaveats is like UnitTestNotes, without the counts and the problems of the recording.
func (r *Result) UnitTestCaveats() []wording.Text { return r.unitTestNotes(false) }

func (r *Result) unitTestNotes(withRecording bool) (notes []wording.Text) {
	note := func(format string, args ...any) { notes = append(notes, wording.Format(format, args...).Escaped()) }

	for _, u := range r.UnitTests {
		if u.Off != "" && u.IsFSM {
			note("%s: its unit tests were not used: %s. %s", u.Canister, joinClauses([]string{u.Off}), recordAdvice)
			continue
		}
		if u.Off != "" {
			note("%s: its unit tests were not used, and there was no native search: %s.", u.Canister,
				joinClauses([]string{u.Off}))
			continue
		}

		if withRecording {
			note("%s: %s", u.Canister, u.learned())
		} else if !u.IsFSM && u.Calls > 0 && len(u.Uncalled) > 0 {
			note("%s: no test calls %s.", u.Canister, u.uncalled())
		}
		if withRecording && len(u.Problems) > 0 {
			note("%s: the recording may lack calls: %s.", u.Canister, joinClauses(u.Problems))
		}
		if len(r.Violations) > 0 {
			continue
		}

		if len(u.OtherArgs) > 0 {
			note("%s: New gets other arguments in %s. Give such values with --init. For options, search a package "+
				"whose New passes them.", u.Canister, joinClauses(u.OtherArgs))
		}
		if u.Diverged > 0 {
			note("%s: %s succeeded only in the tests. The search has none of their options or fields: it calls New, "+
				"with --init.", u.Canister, display.Count(uint64(u.Diverged), "call"))
		}
		if len(u.Limits) > 0 {
			note("%s: the native search was limited: %s.", u.Canister, joinClauses(u.Limits))
		}
	}

	if slices.ContainsFunc(r.Violations, func(f *Failure) bool { return f.Native }) {
		note("The calls came from the unit tests and the native search, which a seed may not repeat. " +
			"The saved sequence does.")
	}
	if slices.ContainsFunc(r.Warnings, func(f *Failure) bool { return f.Problem == sequence.ProblemNativeOnly }) {
		note("A failure that occurs only natively may come from package variables that earlier sequences have " +
			"changed, or from a query that writes. If it needs another order of a map, it is real: try --fail-on " +
			"nondeterminism.")
	}
	return notes
}

// ProblemText returns u.Problems in one line, up to shownClauses of them, or "".
func (u *UnitTests) ProblemText() string { return joinClauses(u.Problems) }

const recordAdvice = "To record entries outside the sandbox, add --corpus DIR -- go test ./... to cluster fuzz."

// learned returns the sentences about the calls that the search has learned from the tests.
func (u *UnitTests) learned() wording.Text {
	switch {
	case u.IsFSM && u.Calls == 0:
		return wording.Words("learned no entries from its unit tests. " + recordAdvice)
	case u.IsFSM:
		return wording.Format("learned %s from %s.", display.Count(uint64(u.Calls), "entry"),
			display.Count(uint64(u.Tests), "unit test"))
	case u.Calls == 0:
		return wording.Words("learned no calls from its unit tests.")
	}

	text := wording.Format("learned %s from %s, and remixed them in %s.", display.Count(uint64(u.Calls), "call"),
		display.Count(uint64(u.Tests), "unit test"), display.Count(u.NativeSteps, "native step"))
	if len(u.Uncalled) == 0 {
		return text
	}
	return wording.Format("%s No test calls %s.", text, u.uncalled())
}

func (u *UnitTests) uncalled() wording.Text {
	var names []wording.Text
	for _, name := range u.Uncalled {
		names = append(names, wording.Method(sequence.MethodText(u.Canister, name)))
	}
	return wording.Join(names, ", ")
}

// joinClauses joins the first shownClauses texts of list in one line. It shortens and escapes each, since they quote
// the user.
func joinClauses(list []string) string {
	var shown []string
	for _, c := range list[:min(len(list), shownClauses)] {
		shown = append(shown, display.OneLine(display.Shortened(c)))
	}
	if len(list) > shownClauses {
		shown = append(shown, fmt.Sprint("and ", len(list)-shownClauses, " more"))
	}
	return strings.Join(shown, "; ")
}

// UncheckedTests returns caveats about the tests that were not recorded, or not judged as they ran.
func (r *Result) UncheckedTests() (s Summary) {
	for _, u := range r.UnitTests {
		if u.Unstarted > 0 {
			s = s.But("the recording was cut short before %s of %s",
				display.Count(uint64(u.Unstarted), "unit test"), u.Canister)
		}
		if len(u.OtherArgs) > 0 {
			s = s.But("the tests of %s give New arguments that the search did not use", u.Canister)
		}
		if u.Unchecked > 0 {
			s = s.But("the checks did not finish %s of the unit tests of %s",
				display.Count(uint64(u.Unchecked), "sequence"), u.Canister)
		}
	}
	return s
}

// undecidedAdvice is failingAdvice for a search that is undecided. It gives advice only if one update is the likely
// obstacle, or if unit tests could help.
func (r *Result) undecidedAdvice(failing string) Summary {
	if len(r.Recordable) == 0 && obstacle(r.NeverSucceeded()) < 0 {
		return Say("%s", failing)
	}
	return r.failingAdvice(failing)
}

// argumentsAdvice says how to make an update succeed. title is the update's name as NeverSucceeded returns it.
func (r *Result) argumentsAdvice(title string) string {
	for _, name := range r.Recordable {
		method, isOwn := strings.CutPrefix(title, name+".")
		wouldNotHelp := func(u UnitTests) bool { return u.Canister == name && (u.Off != "" || u.Succeeded[method]) }
		if isOwn && !slices.ContainsFunc(r.UnitTests, wouldNotHelp) {
			return "Write a unit test in which it succeeds: the search learns from the package's tests"
		}
	}
	for _, c := range r.Canisters {
		if c.FSM != nil && strings.HasPrefix(title, c.Name+".") {
			return c.recordingAdvice()
		}
	}
	return "Give valid arguments with --call, or prepare a state with --workload"
}

// NativeOnly returns the warning of a sequence that has failed natively, but not in the module of a. reason continues a
// sentence about the method. It returns nil if a directive accepts the failure.
func (a *App) NativeOnly(method, reason string, trace *sequence.Trace) *Counterexample {
	var findings []accept.Finding
	if slices.Contains(a.Last.properties(), a.Last.ByName[method]) {
		findings = []accept.Finding{accept.In(accept.NativeOnly, a.names.Method(method))}
		if a.Accepted.Accepts(findings[0]) {
			return nil
		}
	}

	return &Counterexample{findings: findings, Key: Key{sequence.ProblemNativeOnly, a.Name, method}, Trace: trace,
		subject: wording.Method(sequence.MethodText(a.Name, method)),
		reason:  wording.Format("failed natively, but not in the module: %s", strings.TrimPrefix(reason, "failed: "))}
}

// UnconfirmedProperty returns the reason against a pass if a property has failed only natively, and otherwise nothing.
func (r *Result) UnconfirmedProperty() Summary {
	for _, f := range r.Warnings {
		if f.Problem == sequence.ProblemNativeOnly && len(f.Findings) > 0 {
			return Say("%s failed in the native search only", f.SubjectWording()).
				Then("If it is no defect, write %s", f.Findings[0].Line())
		}
	}
	return nil
}

// AddChecks is like Add, but leaves out the calls of the methods that users call in t. The checks of properties and the
// upgrades remain.
func (s *Stats) AddChecks(other *Stats, t *Target) {
	checks := *other
	checks.Centers = slices.Clone(other.Centers)
	for _, a := range t.Apps {
		for _, m := range slices.Concat(a.First.Methods, a.Last.Methods) {
			checks.Centers[m.Center] = Counts{}
		}
	}
	s.Add(&checks)
}
