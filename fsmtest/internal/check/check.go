package check

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Check applies one log to a machine in two runs, whose replies and states must be equal.
type Check struct {
	// Name, together with the field that differs, identifies a defect. Checks that look for the same defect share a
	// Name. Summaries of shards store it.
	Name string
	// Accept is the name by which //lockstep:accept excuses the check's differences.
	Accept accept.Check

	// Base is the reference run.
	Base *Run
	// Other differs from Base in one respect. If it is nil, nothing is compared, and only a failure of Base is a
	// finding.
	Other *Run

	// Headline says what is wrong. The report adds the place of the difference, such as "in values".
	Headline string
	// Sides label the value in Base and the value in Other, for example "on a follower" and "on the leader".
	Sides [2]string
	// Advice tells the user how to fix a difference.
	Advice string
	// AdvisesFailures is set if the report of a failed call gets Advice too.
	AdvisesFailures bool

	// Traits are the facts about the check that package policy needs. Most checks have none.
	Traits []policy.Fact
	// ExplainedBy has the Names of more basic checks. If one of them has a finding in the same field, this check's
	// finding is the same defect. See also Explanations.
	ExplainedBy []string
	// IsOneDefect limits the check to one report, since further fields would only show the same defect.
	IsOneDefect bool

	Stage Stage
	// IsBasic is set for the few checks that find the most defects for their cost. No generated log skips them.
	IsBasic bool
	// AlsoOn has the special kinds of logs that get the check, in addition to ordinary logs.
	AlsoOn Logs
	// When, unless it is nil, selects the machines and the logs that get the check.
	When func(Context) bool
	// Needs, unless it is nil, reports whether a script gives the check something to compare. A shrunk script must
	// still satisfy it.
	Needs func(Script) bool
	// CaveatIfStuck, unless it is "", makes the check optional, and is the verdict's caveat if a call does not return.
	// The job then stops running all checks with that caveat. In any other check, such a call ends the checks of the
	// log.
	CaveatIfStuck string

	// Reports, unless it is nil, selects the failures that are this check's findings.
	Reports func(*session.Failure) bool
	// Reapplies is set if Other gets entries that its state may hold already. Only the final states must then be equal.
	Reapplies bool
	// Overwrites is set if Base restores a snapshot into a new machine, and Other into a machine that has data.
	Overwrites bool
	// SharesHistory is set if both runs make the same calls to a database, so that even its files are equal.
	SharesHistory bool
	// Retries is the number of further runs that a script must pass before it counts as free of a finding. It is 0
	// unless the check looks for a cause that no run controls, such as goroutine scheduling.
	Retries int
	// Site is the read of a source that a Twin varies. Its Line is empty if the Twin varies all reads of the source.
	Site protocol.Site
	// Plan is set if Other has a kill or a failing write.
	Plan *Plan
}

// Stage is a group of checks. Stages run in order: basic defects come first, since they make later checks fail too.
type Stage int

const (
	// Determinism applies the same entries in the same way.
	Determinism Stage = iota
	// Delivery varies how entries arrive, as in batches or on the leader, and watches their side effects.
	Delivery
	// Snapshots takes and restores snapshots. It runs once for each Script.SnapshotAt that the search tries.
	Snapshots
	// Processes comes last, since it replaces the process in which the shared base runs were made.
	Processes
)

// Logs is a set of the special kinds of logs, which get only the checks that name them in AlsoOn.
type Logs int

const (
	// ModuleLogs come from a module's search, which has already varied the sources and restored snapshots for them.
	ModuleLogs Logs = 1 << iota
	// LargeStates are long logs that grow the machine's state.
	LargeStates
)

// Context describes the machine and the log that is being judged. Check.When decides by it.
type Context struct {
	protocol.Machine
	// HasOwnClock is set if a store may read the clock, as for CURRENT_TIMESTAMP or a time to live.
	HasOwnClock bool
	// SkipsRestore is set if the server sets NoSnapshotRestoreOnStart, and the machine keeps data on its disk.
	SkipsRestore bool
	// TriesBothStarts is set if the machine keeps data on its disk, and NoSnapshotRestoreOnStart is not constant or may
	// be set for another machine. Restarts are then tried with and without Restore.
	TriesBothStarts bool
	// CallsRestore is set if the server calls Raft.Restore.
	CallsRestore bool
	// RemovesFolders is set if an entry may call RemoveAll.
	RemovesFolders bool
	// AfterModule is set if the machine has been searched as a module.
	AfterModule bool

	// Kind is the special kind of the log, or 0 for an ordinary log.
	Kind Logs
	// Entries is the length of the log.
	Entries int
	// InSearch is the log's number in the search, from 1.
	InSearch int
	// InJob is the log's number in its job, from 1.
	InJob int
	// IsEarly is set for a job's first FirstLogs logs, and in a replay.
	IsEarly bool
	// IsSampled is set for the recorded and saved logs, and for a sample of the others.
	IsSampled bool
	// HasNewKind is set if a kind of command first succeeds in this log. If a mixed or generated log runs a block of
	// code that has not been through every check, HasNewKind, IsEarly and IsSampled are all set.
	HasNewKind bool
}

func hasProperties(c Context) bool { return len(c.Invariants)+len(c.AtRest) > 0 }

// AppliesTo reports whether a log gets the check.
func (c *Check) AppliesTo(x Context) bool {
	return c.AlsoOn&x.Kind == x.Kind && (c.When == nil || c.When(x))
}

// Fits reports whether the check has something to compare in a script. A check with Reapplies needs an entry after the
// cut. Without an entry after a restart, it would also take a snapshot that raft does not take.
func (c *Check) Fits(s Script) bool {
	return (c.Needs == nil || c.Needs(s)) && (!c.Reapplies || s.SnapshotAt < len(s.Entries))
}

// Has reports whether the check has a trait.
func (c *Check) Has(trait policy.Fact) bool { return slices.Contains(c.Traits, trait) }

// Explanations returns the Names of all checks whose finding in a field accounts for this check's finding there.
// Besides ExplainedBy, some checks explain many others: a field that differs between two equal runs differs in every
// check, and a Restore that reads a source makes every restored state differ from the original.
func (c *Check) Explanations() []string {
	names := append([]string{Again.Name, lateWrites}, c.ExplainedBy...)
	if c.Stage == Snapshots || c == Plain {
		names = append(names, twinNames(session.InSnapshots)...)
	}
	return names
}
