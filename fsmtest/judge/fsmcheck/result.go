package fsmcheck

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Result is the outcome of a search or a replay. It is a violation if it has Violations, otherwise undecided if it has
// Undecided, and otherwise a pass.
type Result struct {
	// Machine is the dynamic type of the machine.
	Machine    string
	Violations []*Violation
	// Warnings are findings that fail no test.
	Warnings []*Violation
	// Undecided has the reasons, and Caveats what was skipped or guessed. Both are clauses without a full stop.
	Undecided, Caveats []string
	// MinorCaveats has those that a module's verdict has too, or that only concern speed.
	// RaceCaveats has those about the race detector.
	MinorCaveats, RaceCaveats []string
	// Notes are such clauses too, about facts that need no report.
	Notes []string
	Kinds []Kind
	// Reached says for each of Program.Blocks whether an entry of a judged log has run it. It is nil after an Upgrade.
	Reached []bool
	// NotGenerated says why a search with a generator has judged no generated entry, or is "".
	NotGenerated string
	// Properties names the properties that were judged.
	Properties []string
	Stats      Stats
	// HasOnlyOldLogs is set after an upgrade from a version that writes no snapshots.
	HasOnlyOldLogs bool
}

// Kind counts the entries of one kind of command in the judged logs.
type Kind struct {
	Name               string
	Applied, Succeeded uint64
}

// Stats count the work of a search.
type Stats struct {
	// Given is the number of recorded or saved logs, and Reached the number of those for which the search had time.
	Given, Reached int
	// Judged counts the logs, of any source, that met their checks. Lost counts those that ended in a crash, a hang
	// or a denial of the sandbox.
	Judged, Lost int
	// Entries counts the entries of the judged logs, and Succeeded those that the machine seems to have accepted.
	Entries, Succeeded uint64
	// Walked counts the entries that walks have tried, in search of logs to judge.
	Walked uint64
	// Kills and FailedWrites count the faults whose outcome was judged, and Raced the logs under the race detector.
	Kills, FailedWrites, Raced int

	Elapsed time.Duration
}

// Violation is one defect, with the shortest log that was found to show it. Its texts may have any bytes of the
// machine's, so they need escaping.
type Violation struct {
	Problem fsmlog.Problem
	// Key is the same for each occurrence of the defect. It has no keys of maps.
	Key string
	// Findings has its names, one for each field that differs. Directives for all of them accept it.
	Findings []accept.Finding
	// NeedsFailOn is set if it is a violation only because --fail-on names its Problem.
	NeedsFailOn bool
	// IsUpgradeDifference is set if it is a violation with Upgrade.FailOnDifferences, and a warning without.
	IsUpgradeDifference bool
	// IsCrash is set for a panic, an exit or a hang that an Upgrade has found.
	IsCrash bool
	// Generated has the numbers of the steps whose entries are generated.
	Generated []int
	// Headline is one sentence without a full stop, such as "Apply depends on the clock, which lease.go:12 reads".
	Headline string
	// Line is the user's line that reads a source of nondeterminism, or "".
	Line string
	// Frames has the user's innermost lines at a panic.
	Frames []string
	// Steps tell the log in words, with the calls of Snapshot and Restore in their places.
	Steps []session.Step
	// Differences show what differs, as in `values["a"]: absent in the original, "b" after Restore`.
	Differences []string
	// Advice has whole sentences, and lines of code that begin with two spaces.
	Advice []string
	// Log repeats the defect in a replay. ShrunkFrom is the number of commands with which it was found.
	Log        fsmlog.Log
	ShrunkFrom int

	// Field is set if only memory has shown the defect. Such violations follow the others.
	Field *Field

	// causes names the places in which two versions differ with that log.
	causes []string
}

// Field is a row in the table of the fields that differ with no consequence found.
type Field struct {
	// Name is its declaration. Before and After are two values that it has had at Path.
	Name, Path, Before, After string
	// OtherPaths has its further places, without keys. One type may hold both a cache and data.
	OtherPaths []string
	// Suspected is set if it has differed before a violation.
	Suspected bool
}
