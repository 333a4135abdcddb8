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
	// Undecided has the reasons why the search cannot pass, as clauses without a full stop.
	Undecided []string
	// Caveats has such clauses about what was skipped or guessed.
	Caveats []string
	// MinorCaveats has those of Caveats that are left out when this result joins the verdict on a module: that verdict
	// says the same, or they only concern speed.
	MinorCaveats []string
	// RaceCaveats has the caveats about the race detector.
	RaceCaveats []string
	// Notes are clauses about facts that need no report, such as the slowest call.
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
	Name      string
	Applied   uint64
	Succeeded uint64
}

// Stats count the work of a search.
type Stats struct {
	// Given is the number of recorded or saved logs.
	Given int
	// GivenBegun is the number of given logs for which the search had time.
	GivenBegun int
	// Judged counts the logs, of any source, whose checks have finished.
	Judged int
	// Lost counts the logs that could not be judged, because of a crash, a hang or a denial of the sandbox.
	Lost int
	// Entries counts the commands of the judged logs.
	Entries uint64
	// Succeeded counts the commands among those that the machine seems to have accepted.
	Succeeded uint64
	// Walked counts the generated entries that were applied without checks, in search of logs to judge.
	Walked uint64
	// Kills counts the injected kills whose outcome was judged.
	Kills int
	// FailedWrites counts the injected failures of writes whose outcome was judged.
	FailedWrites int
	// Raced counts the logs that have run under the race detector.
	Raced int

	Elapsed time.Duration
}

// Violation is one defect, with the shortest log that was found to show it. Its texts may have any bytes of the
// machine's, so they need escaping.
type Violation struct {
	Problem fsmlog.Problem
	// Key is the same for each occurrence of the defect. It has no keys of maps.
	Key string
	// Findings has the names by which //lockstep:accept directives accept the defect, one for each field that differs.
	// All of them are needed.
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
	// Steps describe the log in words, with the calls of Snapshot and Restore in their places.
	Steps []session.Step
	// Differences show what differs, as in `values["a"]: absent in the original, "b" after Restore`.
	Differences []string
	// Advice has whole sentences, and lines of code that begin with two spaces.
	Advice []string
	// Log repeats the defect in a replay.
	Log fsmlog.Log
	// ShrunkFrom is the number of commands in the log before it was shrunk.
	ShrunkFrom int

	// Field is set for a field difference, which only memory has shown. Such violations follow the others.
	Field *Field

	// causes is set only in an upgrade. It has the names of the defects behind the reported mismatches (mismatch.cause
	// and mismatch.alias), by which a later mismatch is recognized as the same defect.
	causes []string
}

// Field is a row in the table of fields: a field that has differed in memory, with no consequence found.
type Field struct {
	// Name is the field's declaration, such as "Hall.frozen".
	Name string
	// Path is one place at which the field has differed.
	Path string
	// Before is the value at Path in the check's first run.
	Before string
	// After is the value at Path in its second run.
	After string
	// OtherPaths has the further places at which the field has differed, without keys. One type may hold both a cache
	// and data.
	OtherPaths []string
	// Suspected is set if the field has differed before a violation.
	Suspected bool
}
