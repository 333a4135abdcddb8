package accept

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Check is the kind of a finding.
type Check string

// For these checks, the subject is the field that differs, Replies, or the method that fails.
const (
	Clock      Check = "clock"
	Random     Check = "random numbers"
	MapOrder   Check = "map order"
	TimeZone   Check = "time zone"
	AppendedAt Check = "AppendedAt"
	// Repetition is a difference without a known source.
	Repetition Check = "repetition"
	LateWrite  Check = "late write"
	Batches    Check = "batches"
	// Snapshot is a change of the machine by a snapshot, and Persist a snapshot that holds later entries.
	Snapshot Check = "Snapshot"
	Persist  Check = "Persist"
	// Restore is a difference or a failure after Restore, on a new machine or one that lags.
	Restore Check = "Restore"
	Restart Check = "restart"
)

// These checks make rare calls, and many of their findings only warn. So their failures have their names too, and a
// directive for one hides nothing in other checks.
const (
	// EmptySnapshot is one before the first command, and Backup a Restore into a later state.
	EmptySnapshot Check = "empty snapshot"
	Backup        Check = "backup"
	// After a read has failed, Restore has returned an error in FailedRestore, and nil in ReadError.
	FailedRestore Check = "failed Restore"
	ReadError     Check = "read error"
	// NewProcess is a dependence on package initialization or on a sync.Pool.
	NewProcess Check = "new process"
	// Crash follows a kill of the process, and DiskError a write that has failed.
	Crash     Check = "crash"
	DiskError Check = "disk error"
)

var rareChecks = []Check{EmptySnapshot, Backup, FailedRestore, ReadError, NewProcess, Crash, DiskError}

// NamesFailures reports whether the subject of c may also be a method that fails in it.
func (c Check) NamesFailures() bool { return slices.Contains(rareChecks, c) }

// For these checks, the subject is a function of the user's.
const (
	// Panic is one in Apply or ApplyBatch.
	Panic Check = "panic"
	// Overtaken is a runtime error at an entry that would have succeeded earlier. A harmless Panic does not cover it.
	Overtaken Check = "overtaken entry"
	// Failure is any other error, panic or hang of a method, in whichever check.
	Failure  Check = "failure"
	Property Check = "property"
	// LiveState is a result that later entries change.
	LiveState Check = "live state"
	// RemovedFolder removes a live folder in the replay after a restart.
	RemovedFolder Check = "removed folder"
)

// These checks are for an ordinary package.
const (
	// RuntimeError is a panic of Go's runtime. Its subject is the user's innermost function.
	RuntimeError Check = "runtime error"
	// Result is one that cannot be sent. Its subject is the method.
	Result Check = "result"
	// NativeOnly is a property that has failed natively, but not in the module.
	NativeOnly Check = "native only"
	// Timer is one that outlives its call. Its subject is the function that starts it. Only the build finds it.
	Timer Check = "timer"
)

// ordinaryChecks are those that an ordinary package can have.
var ordinaryChecks = []Check{RuntimeError, Result, Upgrade, Restore, Failure, Property, NativeOnly, Timer}

// IsOrdinary reports whether an ordinary package can have findings of the check.
func (c Check) IsOrdinary() bool { return slices.Contains(ordinaryChecks, c) }

// ChangedEntry is a change to a raft.Log that raft still owns. Its subject is the field.
const ChangedEntry Check = "changed entry"

// Race is a finding of the race detector. Its subject is a getter, or a pair such as "Persist with Apply".
const Race Check = "race"

// Divergence is a field in which the folders of real nodes differ. Only cluster drill raft finds it.
const Divergence Check = "divergence"

// These checks compare two versions. A warning has its own, so that its directive hides no violation.
const (
	// Upgrade is a field or Replies that differ after an old snapshot. NewState is a field that the old version lacks.
	Upgrade  Check = "upgrade"
	NewState Check = "new state"
	// LostData is a string of the old state that the new one lacks. LostValue is any value that may have been converted.
	LostData  Check = "lost data"
	LostValue Check = "lost value"
	// OldData is a function that fails after an old log or snapshot.
	OldData Check = "old data"
	// Outcome is a kind of command that only one version refuses. UnusualEntry is such a kind, a field or a function
	// whose change needs an entry that no old server may have sent.
	Outcome      Check = "outcome"
	UnusualEntry Check = "unusual entry"
	// ChangedReply is a change in Replies between the versions.
	ChangedReply Check = "changed reply"
	// OldDisk is a field, Replies or a function that differs after a start on the old version's folder.
	// InterruptedUpgrade needs a kill there.
	OldDisk            Check = "old disk"
	InterruptedUpgrade Check = "interrupted upgrade"
	// Rollback is a field that differs, or a method that fails, when the old version restores a new snapshot.
	Rollback Check = "rollback"
)

var upgradeChecks = []Check{Upgrade, NewState, LostData, LostValue, OldData, Outcome, UnusualEntry, ChangedReply,
	OldDisk, InterruptedUpgrade, Rollback}

var comparisons = []Check{Clock, Random, MapOrder, TimeZone, AppendedAt, Repetition, LateWrite, Batches, Snapshot,
	Persist, Restore, Restart}

var checks = slices.Concat(comparisons,
	[]Check{Panic, Overtaken, Failure, Property, LiveState, RemovedFolder, ChangedEntry, Race, Divergence},
	rareChecks, upgradeChecks, []Check{RuntimeError, Result, NativeOnly, Timer})

// NeedsUpgrade reports whether only a comparison of two versions has findings of the check.
func (c Check) NeedsUpgrade() bool { return slices.Contains(upgradeChecks, c) }

// Replies is the subject of a difference in the results of Apply.
const Replies = "replies"

// Finding is the name of a defect.
type Finding struct {
	Check   Check
	Subject string
	// Shapes is set only for a difference in memory. Subject then is its declaration: "Gate.scans",
	// "Gate.stats.hits" in a struct without a name, or "Gate.cache/lru.Cache.size" inside a library.
	Shapes Shapes `json:",omitempty"`
	// HidesDatabase is set if its directive would cover a whole database. Such a directive works, but is never offered.
	HidesDatabase bool `json:"-"`
}

// In returns the finding of a check at a path such as `.leases["a"].Until`. Its subject is "leases.Until".
func In(check Check, path string) Finding {
	var subject strings.Builder
	for path != "" {
		before, rest, _ := strings.Cut(path, "[")
		subject.WriteString(before)
		path = afterKey(rest)
	}

	// A directive is one line, and two slashes begin its reason.
	text := strings.ReplaceAll(subject.String(), "//", "/")
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) })
	return Finding{Check: check, Subject: strings.TrimPrefix(strings.Join(words, " "), ".")}
}

// afterKey returns what follows the bracket that ends the key with which text begins.
func afterKey(text string) string {
	for depth := 1; text != "" && depth > 0; text = text[1:] {
		switch text[0] {
		case '[':
			depth++
		case ']':
			depth--
		case '"':
			if quoted, err := strconv.QuotedPrefix(text); err == nil {
				text = text[len(quoted)-1:]
			}
		}
	}
	return text
}

// String returns the finding as a directive names it.
func (f Finding) String() string {
	if f.Shapes == 0 {
		return string(f.Check) + ": " + f.Subject
	}
	return string(f.Check) + ": " + f.Shapes.String() + " " + f.Subject
}

// Line returns the directive that accepts f, with a placeholder for the reason.
func (f Finding) Line() string { return "//lockstep:accept " + f.String() + " // " + Placeholder }

// Covers reports whether other is f, or lies in a field of f's subject. If either has shapes, they must have the same
// subject, and share a shape.
func (f Finding) Covers(other Finding) bool {
	if f.Shapes|other.Shapes != 0 {
		return f.Check == other.Check && f.Subject == other.Subject && f.Shapes&other.Shapes != 0
	}
	rest, ok := strings.CutPrefix(other.Subject, f.Subject)
	return ok && f.Check == other.Check && (rest == "" || rest[0] == '.')
}

// Union appends those of more that list lacks, and joins the shapes of one subject. It does not change list.
func Union(list []Finding, more ...Finding) []Finding {
	list = slices.Clone(list)
	for _, f := range more {
		i := slices.IndexFunc(list, func(g Finding) bool {
			return g.Check == f.Check && g.Subject == f.Subject && (g.Shapes == 0) == (f.Shapes == 0)
		})
		if i < 0 {
			list = append(list, f)
		} else {
			list[i].Shapes |= f.Shapes
			list[i].HidesDatabase = list[i].HidesDatabase || f.HidesDatabase
		}
	}
	return list
}
