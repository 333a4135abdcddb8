package policy

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Severity says what becomes of an observation. Greater values are worse.
type Severity int

const (
	None Severity = iota
	Warning
	// Undecided forbids a pass, without accusing the machine.
	Undecided
	// Deferred ends neither the check nor the search. It becomes a row in the table of fields, which fails too.
	Deferred
	Violation
)

// JudgeAsFailure is the result for an observation that goes on to be judged as a Failure.
const JudgeAsFailure = Violation

func (s Severity) String() string {
	return [...]string{"nothing", "warning", "undecided", "deferred", "violation"}[s]
}

// Facts has the facts that are known. One that it lacks is false, unless Observation.Evidence has it.
type Facts map[Fact]bool

// Observation is something that a judge has seen.
type Observation struct {
	Subject Subject
	Facts   Facts
	// Evidence establishes the facts that cost further runs. Each function is called at most once, and only if the
	// terms before its fact in a row hold.
	Evidence map[Fact]func() bool
}

// rule is a row of the table. It matches if all facts in when hold, and none in unless.
type rule struct {
	when, unless facts
	then         Severity
}

type facts []Fact

// Classify returns the severity of the first row that matches.
func Classify(o Observation) Severity { return firstMatch(table[o.Subject], o) }

func firstMatch(rows []rule, o Observation) Severity {
	established := Facts{}
	holds := func(f Fact) bool {
		if _, isKnown := established[f]; !isKnown && o.Evidence[f] != nil {
			established[f] = o.Evidence[f]()
		}
		return o.Facts[f] || established[f]
	}
	fails := func(f Fact) bool { return !holds(f) }

	for _, r := range rows {
		if !slices.ContainsFunc(r.when, fails) && !slices.ContainsFunc(r.unless, holds) {
			return r.then
		}
	}
	panic(fmt.Sprintf("policy: no rule for %q with %v", o.Subject, o.Facts))
}

// Causes returns the other checks whose defect in a field also makes that field differ in c. A directive for one of
// them covers the finding of c.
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
