package fsmlog

// Problem is the class of a violation. The values are the names that --fail-on and the JSON of cluster fuzz use.
type Problem string

const (
	Nondeterminism Problem = "nondeterminism"
	Snapshots      Problem = "snapshots"
	Invariant      Problem = "invariant"
	AtRest         Problem = "at-rest"
	Traps          Problem = "traps"
	Upgrades       Problem = "upgrade"
	Rollbacks      Problem = "rollback"
	Crashes        Problem = "crashes"
	DiskErrors     Problem = "disk-errors"
	Races          Problem = "races"
)

// UpgradeDifferences is a name only for --fail-on. Its findings have the Problem Upgrades.
const UpgradeDifferences Problem = "upgrade-differences"
