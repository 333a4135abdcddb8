package check

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Check gives one log to a machine in two ways, whose results must be equal.
type Check struct {
	// Name identifies the defect, together with its field. Checks that look for the same defect share it.
	// Summaries of shards store it.
	Name string
	// Accept is the name of its differences in //lockstep:accept.
	Accept accept.Check

	// Base and Other are the runs. Without Other, the finding is a failure of Base.
	Base, Other *Run

	// Headline says what is wrong. A place follows it, such as "in values".
	Headline string
	// Sides follow the two values of a difference.
	Sides [2]string
	// Advice follows a difference. With AdvisesFailures, it follows a failure too.
	Advice          string
	AdvisesFailures bool

	// Traits are the facts about the check that package policy needs. Most checks have none.
	Traits []policy.Fact
	// ExplainedBy has the Names of the checks whose finding in a field is the same defect. See also Explanations.
	ExplainedBy []string
	// IsOneDefect limits the check to one report, since other fields would only repeat that.
	IsOneDefect bool

	Stage Stage
	// IsBasic is set for the few checks that find the most for their cost. No generated log skips them.
	IsBasic bool
	// AlsoOn adds kinds of logs to the ordinary ones.
	AlsoOn Logs
	// When, unless it is nil, selects the machines and the logs that get the check.
	When func(Context) bool
	// Needs, unless it is nil, reports whether a script has something to compare. Shrinking keeps it true.
	Needs func(Script) bool
	// IfStuck, unless it is "", makes the check optional. A call that does not return then ends the check for the whole
	// job, as well as those that share this caveat. Otherwise it ends the log.
	IfStuck string

	// Reports, unless it is nil, selects the failures that are this check's findings.
	Reports func(*session.Failure) bool
	// Reapplies is set if Other gets entries that its state may hold already. Only its final state must be equal.
	Reapplies bool
	// Overwrites is set if Base restores a snapshot into a new machine, and Other into one that has data.
	Overwrites bool
	// SharesHistory is set if both runs make the same calls of a database, so that even its files are equal.
	SharesHistory bool
	// Retries counts the further runs that a script must pass. Only a cause that no variation controls needs any.
	Retries int
	// Site is the place that a Twin varies. Its line is empty if all are.
	Site protocol.Site
	// Plan is set if Other has a kill or a failing write.
	Plan *Plan
}

// Stage is a group of checks. More basic defects come first, since they make later checks fail too.
type Stage int

const (
	Determinism Stage = iota
	Delivery
	// Snapshots run once for each Script.Cut that the search tries.
	Snapshots
	// Processes replace the process in which the shared base runs were made.
	Processes
)

// Logs is a set of the kinds of logs that get only some checks.
type Logs int

const (
	// ModuleLogs come from a module's search, which has varied their sources and restored their snapshots.
	ModuleLogs Logs = 1 << iota
	LargeStates
)

// Context describes the machine, and the log that is being judged.
type Context struct {
	protocol.Machine
	// HasOwnClock is set if a store may read the clock, as for CURRENT_TIMESTAMP or a time to live.
	HasOwnClock bool
	// SkipsRestore is set if the server sets NoSnapshotRestoreOnStart, and the machine keeps data on its disk.
	SkipsRestore bool
	// TriesBothStarts is set for such a machine if the option is not constant, or may be another program's.
	TriesBothStarts bool
	// CallsRestore is set if the server calls Raft.Restore.
	CallsRestore bool
	// RemovesFolders is set if an entry may call RemoveAll.
	RemovesFolders bool
	// AfterModule is set if the machine has been searched as a module.
	AfterModule bool

	// Kind is 0 for an ordinary log.
	Kind    Logs
	Entries int
	// InSearch and InJob count the logs from 1.
	InSearch, InJob int
	// IsEarly is set for a job's first logs and in a replay, and IsSampled for the given logs and some of the others.
	IsEarly, IsSampled bool
	// HasNewKind is set if a kind of command first succeeds in this log. In a mixed or generated one, a block of code
	// that has not met every check sets it too, as well as IsEarly and IsSampled.
	HasNewKind bool
}

func hasProperties(c Context) bool { return len(c.Invariants)+len(c.AtRest) > 0 }

// IsDue reports whether a log gets the check.
func (c *Check) IsDue(x Context) bool {
	return c.AlsoOn&x.Kind == x.Kind && (c.When == nil || c.When(x))
}

// Fits reports whether the check has something to compare in a script. Without an entry after a restart, one that
// Reapplies would also take a snapshot that raft does not.
func (c *Check) Fits(s Script) bool {
	return (c.Needs == nil || c.Needs(s)) && (!c.Reapplies || s.Cut < len(s.Entries))
}

// Has reports whether the check has a trait.
func (c *Check) Has(trait policy.Fact) bool { return slices.Contains(c.Traits, trait) }

// Explanations returns ExplainedBy, and the checks that explain all of a stage. What differs without any variation
// differs in each check, and a Restore that reads a source differs from the original.
func (c *Check) Explanations() []string {
	names := append([]string{Again.Name, lateWrites}, c.ExplainedBy...)
	if c.Stage == Snapshots || c == Plain {
		names = append(names, twinNames(session.InSnapshots)...)
	}
	return names
}
