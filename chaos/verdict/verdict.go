package verdict

import (
	"fmt"
	"slices"
)

// Verdict is the result of a test, as its JSON spells it. The zero value is no pass: it counts as a HarnessError.
type Verdict string

// These verdicts have the exit code 0.
const (
	Agreed   Verdict = "agreed"   // a cluster's run has checked all that it must, and nothing failed
	Held     Verdict = "held"     // a search or a replay has found no violation
	Passed   Verdict = "passed"   // the cluster has recovered from a drill's disaster
	Succeeds Verdict = "succeeds" // a rehearsed upgrade has succeeded, and all its effects are known
	Skipped  Verdict = "skipped"  // a drill or a run has tested nothing, and does not decide its command's verdict
)

// These verdicts have the exit code 1.
const (
	Violation Verdict = "violation" // a property or a check has failed
	Disagreed Verdict = "disagreed" // a run without faults has failed, other than by a false property
	Refused   Verdict = "refused"   // a rehearsed upgrade has failed or runs a risk, and would leave the old program
	Breaks    Verdict = "breaks"    // a rehearsed upgrade has succeeded, but broke a property or changed an answer
)

// These verdicts have the exit code 2.
const (
	Undecided Verdict = "undecided" // nothing has failed, but not all that must be checked could be
	NotTried  Verdict = "not-tried" // a raft.FSM's upgrade could not be tested; no command ends with this verdict
)

// These verdicts have the exit code 3. The test itself has failed, so nothing is known about its subject.
const (
	HarnessError Verdict = "harness-error" // of any command
	Error        Verdict = "error"         // of a drill
)

// byExitCode lists the verdicts for each exit code. The first of each list is the generic one.
var byExitCode = [...][]Verdict{
	{Agreed, Held, Passed, Succeeds, Skipped},
	{Violation, Disagreed, Refused, Breaks},
	{Undecided, NotTried},
	{HarnessError, Error, ""},
}

// OfExitCode returns the generic verdict for an exit code. Any code but 0 to 3 is a HarnessError.
func OfExitCode(code int) Verdict {
	if code < 0 || code >= len(byExitCode) {
		return HarnessError
	}
	return byExitCode[code][0]
}

// ExitCode returns the exit code of a command that ends with v.
func (v Verdict) ExitCode() int {
	for code, verdicts := range byExitCode {
		if slices.Contains(verdicts, v) {
			return code
		}
	}
	return HarnessError.ExitCode()
}

// Generic returns the one of Agreed, Violation, Undecided and HarnessError that has the exit code of v.
func (v Verdict) Generic() Verdict { return OfExitCode(v.ExitCode()) }

// IsGeneric reports whether v is its own Generic form. The stored verdicts of chaos runs and campaigns all are.
func (v Verdict) IsGeneric() bool { return v == v.Generic() }

// Severity returns a rank by which the worst of several verdicts can be chosen. A violation ranks highest, so that
// neither a failure of the harness nor missing evidence can hide it.
func (v Verdict) Severity() int {
	return slices.Index([]Verdict{Agreed, Undecided, HarnessError, Violation}, v.Generic())
}

// Worst returns the more severe verdict, or a if both are equally severe.
func Worst(a, b Verdict) Verdict {
	if b.Severity() > a.Severity() {
		return b
	}
	return a
}

// UnmarshalText parses the verdict of any command, and refuses an unknown word.
func (v *Verdict) UnmarshalText(text []byte) error {
	parsed := Verdict(text)
	if !slices.Contains(byExitCode[parsed.ExitCode()], parsed) {
		return fmt.Errorf("unknown judgement %.40q", text)
	}
	*v = parsed
	return nil
}

// Counts has a number of runs for each exit code.
type Counts [len(byExitCode)]uint64

// Add counts one run.
func (c *Counts) Add(v Verdict) { c[v.ExitCode()]++ }

// Of returns the number of runs that have the exit code of v.
func (c Counts) Of(v Verdict) uint64 { return c[v.ExitCode()] }

// Total returns the number of all runs.
func (c Counts) Total() uint64 { return c[0] + c[1] + c[2] + c[3] }
