package policy

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Severity says what becomes of an observation. Greater values are worse.
type Severity int

const (
	// None ignores the observation.
	None Severity = iota
	// Warning reports the observation, and does not change the verdict.
	Warning
	// Undecided forbids a pass, without accusing the machine.
	Undecided
	// Deferred leaves the decision to the user. It is the severity of a field difference: a field that differs in
	// memory, with no known consequence. The check and the search go on, and the search then fails with a table of such
	// fields.
	Deferred
	// Violation fails the search.
	Violation
)

// JudgeAsFailure is the result for a NoResponse or DeniedInInit observation that is blamed on the machine. Its severity
// is then the one that the rules for Failure give it.
const JudgeAsFailure = Violation

func (s Severity) String() string {
	return [...]string{"nothing", "warning", "undecided", "deferred", "violation"}[s]
}

// Facts is a set of facts. A missing fact is false, unless Observation.Evidence establishes it.
type Facts map[Fact]bool

// Observation is something that a judge has seen, such as a panic or a differing field, described only by facts.
type Observation struct {
	Subject Subject
	Facts   Facts
	// Evidence has a function for each fact that costs further runs of the machine. Classify calls each function at
	// most once, and only if the earlier terms of a rule with that fact hold.
	Evidence map[Fact]func() bool
}

// rule is an entry of the policy table.
type rule struct {
	// when lists the facts that must all hold for the rule to match.
	when facts
	// unless lists the facts of which none may hold.
	unless facts
	// then is the severity of an observation that matches.
	then Severity
}

type facts []Fact

// Classify returns the severity of the first rule for o.Subject that matches o.
func Classify(o Observation) Severity { return firstMatch(table[o.Subject], o) }

func firstMatch(rules []rule, o Observation) Severity {
	established := Facts{}
	holds := func(f Fact) bool {
		if _, isKnown := established[f]; !isKnown && o.Evidence[f] != nil {
			established[f] = o.Evidence[f]()
		}
		return o.Facts[f] || established[f]
	}
	fails := func(f Fact) bool { return !holds(f) }

	for _, r := range rules {
		if !slices.ContainsFunc(r.when, fails) && !slices.ContainsFunc(r.unless, holds) {
			return r.then
		}
	}
	panic(fmt.Sprintf("policy: no rule for %q with %v", o.Subject, o.Facts))
}

// Causes returns the other checks whose defect in a field also makes that field differ in the check c. For example, a
// field that depends on the clock also differs in a new process. A //lockstep:accept directive for one of the returned
// checks covers the finding of c too.
func Causes(c accept.Check) []accept.Check {
	causes := []accept.Check{accept.Repetition, accept.LateWrite}
	switch c {
	case accept.TimeZone: // a time from the clock has the local zone
		return append(causes, accept.Clock)
	case accept.Batches: // a batch has one clock, and one stream of random numbers
		return append(causes, accept.Clock, accept.Random, accept.MapOrder)
	case accept.EmptySnapshot:
		return append(causes, accept.Restore, accept.Snapshot, accept.Restart)
	case accept.Restart, accept.Backup, accept.FailedRestore, accept.ReadError:
		return append(causes, accept.Restore)
	case accept.Crash, accept.DiskError: // entries are applied again, in a new process and at a later time
		return append(causes, accept.Clock, accept.Random, accept.MapOrder, accept.Batches, accept.Snapshot,
			accept.Restore, accept.Restart, accept.NewProcess)
	case accept.NewProcess:
		return append(causes, accept.Clock, accept.Random, accept.MapOrder)
	case accept.Divergence: // the first directive that matches counts as used, so the specific sources come first
		return []accept.Check{accept.Clock, accept.Random, accept.MapOrder, accept.TimeZone, accept.AppendedAt,
			accept.Repetition, accept.LateWrite, accept.Batches, accept.Snapshot, accept.Persist, accept.Restore,
			accept.Restart, accept.NewProcess}
	}
	return causes
}
